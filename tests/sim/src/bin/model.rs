//! Checks the specification, then explores the small worlds of real nodes for as long as there is time.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use paxoskv_core::Rules;
use paxoskv_sim::model::{Search, Small, all_worlds, explore};
use paxoskv_sim::spec::{Spec, bounds};

/// Checks the specification within all its bounds, then explores small worlds of real nodes.
#[derive(Parser)]
struct Args {
    /// The time that the worlds share.
    #[arg(long, default_value_t = 10.0)]
    minutes: f64,
    /// Explore so many states of a world at most: they are kept in memory.
    #[arg(long, default_value_t = 20_000_000)]
    states: usize,
    /// Only bounds and worlds with this in their names.
    #[arg(long, default_value = "")]
    only: String,
}

fn main() -> ExitCode {
    let args = Args::parse();
    for bounds in bounds::NORMAL.iter().chain(bounds::LONG).filter(|bounds| bounds.name.contains(&args.only))
    {
        let started = Instant::now();
        let report = Spec { bounds, without: None }.check();
        println!("specification, {} ({:.1?}): {report}", bounds.name, started.elapsed());
        if !report.is_ok() {
            return ExitCode::FAILURE;
        }
    }
    let worlds: Vec<_> = all_worlds().filter(|plan| plan.name.contains(&args.only)).collect();
    let part = Duration::from_secs_f64(args.minutes * 60.0 / worlds.len().max(1) as f64);
    for plan in worlds {
        let started = Instant::now();
        let found = explore(Small::new(Rules::default(), plan), Search::Depth, args.states, part);
        println!("{}: {found}, {:.1?}", plan.name, started.elapsed());
        if let Some((what, steps)) = found.wrong {
            println!("{what}\n  {}", steps.join("\n  "));
            return ExitCode::FAILURE;
        }
    }
    ExitCode::SUCCESS
}
