//! Benchmarks of PaxosKV and other systems: see `cargo xtask bench --help`. `suite` is the default run. It calls
//! `parts`, which put `load` on `systems`, and saves a `record` of each, from which `report` generates the page.

mod args;
mod load;
mod part;
mod parts;
mod record;
mod report;
mod results;
mod servers;
mod suite;
mod systems;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use clap::ValueEnum;
use tokio::signal::unix::{SignalKind, signal};
use xtask::run::{cargo, target};

use args::{Cli, Command, Mutable, Options};
use load::Work;
use parts::CONTENDERS;
use report::{Section, ageing, mutable};
use servers::{Site, Usage};

/// The binary's allocator, so that nodes in this process use it too.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    let cli = Cli::checked(std::env::args_os()).unwrap_or_else(|error| error.exit());
    // Dropping the benchmark's future kills the processes that it started.
    let done = tokio::select! {
        done = run(cli) => done,
        ended = interrupted() => ended,
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(cli: Cli) -> Result<()> {
    let site = || site(&cli.options);
    match cli.command {
        Some(Command::Soak { keys }) => parts::soak(&site()?, keys).await,
        Some(Command::Names { keys }) => parts::names(&site()?, keys).await,
        #[cfg(feature = "others")]
        Some(Command::Hold { system, key, addresses }) => parts::hold(system, &key, &addresses).await,
        Some(Command::Mutable(part)) => {
            let (site, before) = (site()?, Usage::read()?);
            let section = measure_section(&site, part, &cli.options).await?;
            report::print_section(&section, Usage::read()?.others_since(&before))
        }
        Some(Command::Maintenance { keys }) => {
            let (site, before) = (site()?, Usage::read()?);
            let impacts =
                parts::maintenance(&site, &keys.map_or(parts::STORE_SIZES.into(), |keys| vec![keys])).await?;
            report::print_section(&ageing::maintenance(&impacts), Usage::read()?.others_since(&before))
        }
        Some(Command::Clients { clients, errand }) => {
            let (site, before) = (site()?, Usage::read()?);
            let churn = parts::clients(&site, clients, errand).await?;
            report::print_section(&ageing::clients(&churn), Usage::read()?.others_since(&before))
        }
        Some(Command::Page) => report::write_page(),
        Some(Command::Part { part, directory }) => suite::run_part(part, &directory, &cli.options).await,
        None => suite::run(&site()?, &cli.options).await,
    }
}

/// Builds the binary unless `--program` names one, and creates the data directories.
fn site(options: &Options) -> Result<Site> {
    let program = if let Some(program) = &options.program {
        ensure!(program.is_file(), "--program: {} is not a file", program.display());
        std::path::absolute(program)?
    } else {
        // No benchmark uses libp2p, which takes long to compile.
        cargo(&["build", "--profile=measure", "--locked", "--package=paxoskv-cli", "--no-default-features"])
            .map_err(anyhow::Error::msg)?;
        target().join("measure/paxoskv")
    };
    Site::new(program, &target().join("bench"))
}

async fn measure_section(site: &Site, part: Mutable, options: &Options) -> Result<Section> {
    Ok(match part {
        Mutable::Contention { work, only } => {
            ensure!(
                only.iter().all(|name| CONTENDERS.contains(name)),
                "this benchmark does not measure what --only names"
            );
            let mut names = CONTENDERS.to_vec();
            names.retain(|name| only.is_empty() || only.contains(name));
            let works = if work.is_some() { work.as_slice() } else { Work::value_variants() };
            let rounds = options.rounds_or(Duration::from_secs(1));
            report::contention(&parts::contention(site, &names, works, rounds).await)
        }
        Mutable::Revisions { swaps } => mutable::revisions(&parts::revisions(site, swaps).await?),
        Mutable::Sessions { sessions, duration } => {
            mutable::sessions(&parts::sessions(site, sessions.into(), Duration::from_secs(duration)).await?)
        }
    })
}

async fn interrupted() -> Result<()> {
    let (mut interrupt, mut end) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let mut hangup = signal(SignalKind::hangup())?;
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = end.recv() => {}
        _ = hangup.recv() => {}
    }
    bail!("interrupted")
}
