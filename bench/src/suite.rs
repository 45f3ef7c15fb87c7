//! The default run, which generates the page.
//!
//! Each part runs in a process of its own and saves its results. A crash or a hang therefore costs only that part, and
//! no part inherits another's memory or connections.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use tokio::time::timeout;
use xtask::tools::{IP, NFT, NODE, REDIS, ZOOKEEPER};

use crate::args::{Options, Part};
use crate::load::Work;
use crate::parts::{self, CONTENDERS, Rounds, comparison};
use crate::report::{self, Record, mutable, published};
use crate::servers::{Site, Usage, tied};
use crate::systems::Name;

/// The default of `--seconds` in this run.
const TURN: Duration = Duration::from_secs(5);

/// Measures the selected parts, and writes the page if every part has results.
pub(crate) async fn run(site: &Site, options: &Options) -> Result<()> {
    let rounds = options.rounds_or(TURN);
    // Parts in a network namespace cannot install anything. A system that is still missing fails only its own rows.
    let installed = [
        xtask::tools::setup::tools(&[ZOOKEEPER, REDIS, IP, NFT, NODE]),
        xtask::tools::etcd::install().map(drop),
    ];
    for error in installed.into_iter().filter_map(Result::err) {
        eprintln!("warning: {error}");
    }
    let parts = if options.parts.is_empty() { Part::value_variants() } else { &options.parts };
    let (start, mut failed) = (Instant::now(), Vec::new());
    for part in parts {
        eprintln!("\n== {part}, after {} s", start.elapsed().as_secs());
        if let Err(error) = supervise(site, *part, rounds, options.stored).await {
            eprintln!("FAILED: {error:#}");
            Record { faults: vec![format!("{error:#}")], ..Record::default() }.save(*part)?;
            failed.push(part.to_string());
        }
    }
    eprintln!("\n== finished after {} s", start.elapsed().as_secs());
    if Part::value_variants().iter().all(|part| Record::load(*part).is_ok()) {
        report::write_page()?;
    } else {
        eprintln!("the page is unchanged, because some parts have no saved results");
    }
    ensure!(failed.is_empty(), "some parts failed; repeat them with --parts {}", failed.join(","));
    Ok(())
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
        Part::Servers => (20, 60),
        Part::Contention => (45, 120),
        Part::Regions => (8, 240),
        Part::Stall => (8, 90),
        Part::Faults => (12, 360 * rounds.count as u64),
        Part::Connected => (6, 180),
        Part::Large => (2, 30 + stored / 10_000),
        _ => (4, 60),
    };
    let turn = rounds.time + Duration::from_secs(2);
    turn * turns * rounds.count as u32 + 3 * rounds.warm_up + Duration::from_secs(setup_seconds)
}

/// Measures one part in this process, with its data in `directory`. Prints and saves the results.
pub(crate) async fn run_part(part: Part, directory: &Path, options: &Options) -> Result<()> {
    let site = &Site::new(options.program.clone().context("--program is required")?, directory)?;
    let (rounds, stored) = (options.rounds_or(TURN), options.stored);
    let compare = |groups| comparison::compare(site, groups, rounds);
    let before = Usage::read()?;
    let mut record = match part {
        Part::Servers => published::servers(&compare(comparison::SERVERS).await),
        Part::Connections => published::connections(&compare(comparison::CONNECTIONS).await),
        Part::Listings => published::listings(&compare(comparison::LISTINGS).await),
        Part::Connected => published::connected(&parts::connected(site, rounds.count).await?),
        Part::Libraries => published::libraries(&compare(comparison::LIBRARIES).await),
        Part::Large => published::large(&parts::large(site, stored, rounds).await?),
        Part::Stall => published::stall(parts::stall(site, rounds).await),
        Part::Faults => published::faults(&parts::faults(site, rounds).await?),
        Part::Regions => published::regions(&parts::regions(site, rounds).await?),
        Part::Failover => {
            let names = [Name::Ws, Name::Etcd, Name::Zookeeper];
            published::failover(&parts::failover(site, &names, rounds.count).await)
        }
        Part::Contention => {
            let run = parts::contention(site, CONTENDERS, Work::value_variants(), rounds).await;
            report::contention(&run).record("contention")
        }
        Part::Sessions => {
            mutable::sessions(&parts::sessions(site, 10_000, 4 * rounds.time).await?).record("sessions")
        }
    };
    record.conditions = Some(report::part_conditions(part, rounds, Usage::read()?.others_since(&before))?);
    record.blocks.values().for_each(|block| println!("\n{block}"));
    record.save(part)
}
