//! The default run, which generates the page.
//!
//! Each part runs in a process of its own and saves its results. A crash or a hang therefore costs only that part, and
//! no part inherits another's memory or connections.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use tokio::time::timeout;
use xtask::tools::{BROWSERS, IP, NFT, NODE, OPENSSL, REDIS, ZOOKEEPER, etcd, setup};

use crate::args::Options;
use crate::load::Work;
use crate::part::Part;
use crate::parts::{self, CONTENDERS, Errand, Rounds, STORE_SIZES, comparison};
use crate::record::Measured;
use crate::report;
use crate::servers::{Site, Usage, tied};
use crate::systems::Name;

/// Measures the selected parts, and writes the page.
pub(crate) async fn run(site: &Site, options: &Options) -> Result<()> {
    let parts = if options.parts.is_empty() { Part::value_variants() } else { &options.parts };
    install(parts);
    let (start, mut failed) = (Instant::now(), Vec::new());
    for part in parts.iter().copied() {
        eprintln!("\n== {part}, after {} s", start.elapsed().as_secs());
        if let Err(error) = supervise(site, part, rounds_of(part, options), options.stored).await {
            eprintln!("FAILED: {error:#}");
            let failure = Measured::Failed(format!("{error:#}"));
            report::record(part, failure, rounds_of(part, options), 0.0)?.save(part)?;
            failed.push(part.to_string());
        }
    }
    eprintln!("\n== finished after {} s", start.elapsed().as_secs());
    report::write_page()?;
    ensure!(failed.is_empty(), "some parts failed; repeat them with --parts {}", failed.join(","));
    Ok(())
}

/// Parts in a network namespace cannot install anything. A system that is still missing fails only its own rows.
fn install(parts: &[Part]) {
    let mut installed = vec![setup::tools(&[ZOOKEEPER, REDIS, IP, NFT, NODE]), etcd::install().map(drop)];
    if parts.iter().any(|part| part.needs_browsers()) {
        installed.extend([setup::tools(BROWSERS), setup::tools(&[OPENSSL]), xtask::package::build()]);
    }
    for error in installed.into_iter().filter_map(Result::err) {
        eprintln!("warning: {error}");
    }
}

fn rounds_of(part: Part, options: &Options) -> Rounds {
    options.rounds_or(part.turn().unwrap_or(Duration::from_secs(1)))
}

async fn supervise(site: &Site, part: Part, rounds: Rounds, stored: u64) -> Result<()> {
    site.wait_for_disk().await?;
    let directory = tempfile::tempdir_in(site.disk())?;
    let program = std::env::current_exe()?;
    let is_isolated = matches!(part, Part::Regions | Part::Faults);
    let mut command =
        tokio::process::Command::from(if is_isolated { tied("unshare") } else { tied(&program) });
    if is_isolated {
        command.arg("--net").arg(program);
    }
    command.args(["part", &part.to_string()]).arg(directory.path()).arg("--program").arg(&site.program);
    command.args(flags(rounds, stored)).kill_on_drop(true);
    let limit = time_limit(part, rounds, stored);
    let status = timeout(limit, command.status()).await;
    let status = status.with_context(|| format!("not finished after {} s", limit.as_secs()))??;
    ensure!(status.success(), "{status}{}", if is_isolated { " (this part needs root)" } else { "" });
    Ok(())
}

fn flags(rounds: Rounds, stored: u64) -> [String; 4] {
    [
        format!("--rounds={}", rounds.count),
        format!("--seconds={}", rounds.time.as_secs_f64()),
        format!("--warm-up={}", rounds.warm_up.as_secs_f64()),
        format!("--stored={stored}"),
    ]
}

/// An upper bound that only a hung part reaches.
fn time_limit(part: Part, rounds: Rounds, stored: u64) -> Duration {
    let (turns, setup_seconds) = match part {
        Part::Servers => (26, 180),
        Part::Contention => (45, 120),
        Part::Regions => (8, 240),
        Part::Stall => (8, 90),
        Part::Faults => (12, 360 * rounds.count as u64),
        Part::Connected => (6, 240),
        Part::HandOvers => (10, 120),
        Part::Failover => (0, 60 + 40 * rounds.count as u64),
        // These compile, or run until a number of requests is done.
        Part::Hiqlite => (30, 3600),
        Part::Builds
        | Part::Maintenance
        | Part::Clients
        | Part::NewNames
        | Part::Devices
        | Part::IdleTabs => (0, 3600),
        Part::Large => (2, 30 + stored / 10_000),
        _ => (4, 60),
    };
    let turn = rounds.time + Duration::from_secs(2);
    turn * turns * rounds.count as u32 + 3 * rounds.warm_up + Duration::from_secs(setup_seconds)
}

/// Measures one part in this process, with its data in `directory`. Prints and saves the results.
pub(crate) async fn run_part(part: Part, directory: &Path, options: &Options) -> Result<()> {
    let site = &Site::new(options.program.clone().context("--program is required")?, directory)?;
    let (rounds, before) = (rounds_of(part, options), Usage::read()?);
    let measured = measure(part, site, rounds, options.stored).await?;
    report::blocks(&measured).texts.values().for_each(|text| println!("\n{text}"));
    report::record(part, measured, rounds, Usage::read()?.others_since(&before))?.save(part)
}

async fn measure(part: Part, site: &Site, rounds: Rounds, stored: u64) -> Result<Measured> {
    let compare = |groups| comparison::compare(site, groups, rounds);
    Ok(match part {
        Part::Servers => Measured::Servers(compare(comparison::SERVERS).await),
        Part::Listings => Measured::Listings(compare(comparison::LISTINGS).await),
        Part::Connected => Measured::Connected(parts::connected(site, rounds.count).await?),
        Part::Libraries => Measured::Libraries(compare(comparison::LIBRARIES).await),
        Part::Large => Measured::Large(parts::large(site, stored, rounds).await?),
        Part::Stall => Measured::Stall(parts::stall(site, rounds).await),
        Part::Faults => Measured::Faults(parts::faults(site, rounds).await?),
        Part::Regions => Measured::Regions(parts::regions(site, rounds).await?),
        Part::Failover => Measured::Failover(
            parts::failover(site, &[Name::Ws, Name::Etcd, Name::Zookeeper], rounds.count).await,
        ),
        Part::Contention => {
            Measured::Contention(parts::contention(site, CONTENDERS, Work::value_variants(), rounds).await)
        }
        Part::HandOvers => Measured::HandOvers(parts::hand_overs(site, rounds).await),
        Part::Sessions => Measured::Sessions(parts::sessions(site, 10_000, 4 * rounds.time).await?),
        Part::Hiqlite => Measured::Hiqlite(parts::embedded(rounds)?),
        Part::Builds => Measured::Builds(parts::builds()?),
        Part::Maintenance => Measured::Maintenance(parts::maintenance(site, &STORE_SIZES).await?),
        Part::Clients => Measured::Clients(parts::clients(site, 100_000, Errand::Mixed).await?),
        Part::NewNames => Measured::NewNames(parts::new_names(site, 20_000).await?),
        Part::Devices => Measured::Devices(parts::devices(&site.program, rounds.count)?),
        Part::IdleTabs => Measured::IdleTabs(parts::idle_tabs()?),
    })
}
