//! Measures one application on PaxosKV and on hiqlite. It links neither, and needs Linux.
//!
//! Progress goes to standard error, and one JSON document with every round's figures to standard output.

mod clean_build;
mod cluster;
mod figures;
mod freeze;
mod memory;
mod proc;
mod process;
mod report;
mod steady;
mod system;

use std::time::Duration;

use anyhow::Result;
use clap::{Args, Parser, value_parser};

use cluster::Cluster;
use freeze::Frozen;
use report::Report;
use system::System;

/// Compare PaxosKV with hiqlite, each embedded in three processes
#[derive(Parser)]
enum Command {
    /// Measure writes, locks, a frozen instance and memory
    Run(Options),
    /// Measure a clean release build of each application
    Build,
}

#[derive(Args)]
struct Options {
    /// Rounds of writes, locks and a frozen follower
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Rounds of memory and a frozen leader, which take longer and vary less
    #[arg(long, default_value_t = 1)]
    long_rounds: usize,
    /// Seconds for each load
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Keys to put before measuring memory
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u64).range(1..=100_000_000))]
    keys: u64,
    /// Also measure hiqlite's best cases: all clients at the leader, and its cache
    #[arg(long)]
    best_cases: bool,
    /// Systems to measure
    #[arg(long, value_delimiter = ',', default_value = "paxoskv,hiqlite-sync,hiqlite-default")]
    systems: Vec<System>,
}

fn main() -> Result<()> {
    let mut report = Report::new();
    match Command::parse() {
        Command::Run(options) => {
            (1..=options.rounds).try_for_each(|round| short_round(&options, round, &mut report))?;
            (1..=options.long_rounds).try_for_each(|round| long_round(&options, round, &mut report))?;
        }
        Command::Build => {
            for system in [System::Paxoskv, System::HiqliteDefault] {
                report.add("build", system, 1, Ok(clean_build::measure(system.package())?));
            }
        }
    }
    println!("{}", serde_json::to_string_pretty(&report)?);
    Ok(())
}

/// Starts a new cluster of each system. Each round begins with another system.
///
/// A cluster that does not form is recorded and replaced once. If that fails too, the system misses the round.
fn clusters(options: &Options, round: usize, report: &mut Report) -> Result<Vec<(System, Cluster)>> {
    let systems = options.systems.iter().cycle().skip(round - 1).take(options.systems.len());
    let starting =
        systems.map(|&system| Ok((system, Cluster::start(system)?))).collect::<Result<Vec<_>>>()?;
    let mut formed = Vec::new();
    for (system, cluster) in starting {
        let cluster = cluster.formed().or_else(|error| {
            report.add("start", system, round, Err(error));
            Cluster::start(system)?.formed()
        });
        match cluster {
            Ok(cluster) => formed.push((system, cluster)),
            Err(error) => report.add("start", system, round, Err(error)),
        }
    }
    Ok(formed)
}

/// The systems take turns at each load, while the others are idle.
fn short_round(options: &Options, round: usize, report: &mut Report) -> Result<()> {
    let duration = Duration::from_secs(options.seconds);
    let clusters = clusters(options, round, report)?;
    for load in steady::LOADS.iter().chain(steady::BEST_CASES.iter().filter(|_| options.best_cases)) {
        for (system, cluster) in &clusters {
            report.add(load.name, *system, round, steady::measure(cluster, load, duration));
        }
    }
    for (system, cluster) in clusters {
        report.add("freeze-follower", system, round, freeze::measure(&cluster, Frozen::Follower, duration));
    }
    Ok(())
}

fn long_round(options: &Options, round: usize, report: &mut Report) -> Result<()> {
    let duration = Duration::from_secs(options.seconds);
    for (system, cluster) in clusters(options, round, report)? {
        report.add("memory", system, round, memory::measure(&cluster, options.keys));
        if system != System::Paxoskv {
            report.add("freeze-leader", system, round, freeze::measure(&cluster, Frozen::Leader, duration));
        }
    }
    Ok(())
}
