//! Measures PaxosKV beside others: `cargo xtask bench --help`.
//!
//! | module | what |
//! |---|---|
//! | `args` | the command line |
//! | `plan` | what is measured, in which order |
//! | `parts` | the measurements |
//! | `systems` | what is measured |
//! | `load` | callers |
//! | `servers` | processes |
//! | `results` | what was measured |
//! | `report` | tables, plots, and the page that has them |

mod args;
mod load;
mod parts;
mod plan;
mod report;
mod results;
mod servers;
mod systems;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, bail};
use tokio::signal::unix::{SignalKind, signal};

use args::{Cli, Command, Mutable, Options};
use report::{Section, mutable};
use servers::{Site, Usage};

/// The program's. What is measured in this process has the same.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    let cli = Cli::checked(std::env::args_os()).unwrap_or_else(|error| error.exit());
    // Whatever ends first, all processes that were started end when the other future is dropped.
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
    match cli.command {
        Some(Command::Echo { port }) => systems::serve_echo(port).await,
        Some(Command::Changes { keys }) => parts::changes(&plan::site()?, keys).await,
        Some(Command::Soak { keys }) => parts::soak(&plan::site()?, keys).await,
        Some(Command::Names { keys }) => parts::names(&plan::site()?, keys).await,
        #[cfg(feature = "others")]
        Some(Command::Hold { system, key, addresses }) => parts::hold(system, &key, &addresses).await,
        Some(Command::Mutable(part)) => {
            let (site, before) = (plan::site()?, Usage::read()?);
            let section = measure_section(&site, part, &cli.options).await?;
            report::write_section(&section, &cli.options, Usage::read()?.others_since(&before))
        }
        part => {
            let part = part.unwrap_or(Command::All);
            let before = Usage::read()?;
            let measured = plan::measure(&part, &cli.options).await?;
            let others = Usage::read()?.others_since(&before);
            report::write(&part, &cli.options, &measured, others)
        }
    }
}

async fn measure_section(site: &Site, part: Mutable, options: &Options) -> Result<Section> {
    Ok(match part {
        Mutable::Swaps => mutable::swaps(&plan::swaps(site, options).await?),
        Mutable::Counter { clients, duration } => {
            let time = Duration::from_secs(duration);
            mutable::counter(&parts::counter(site, clients.into(), time).await?, time)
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
