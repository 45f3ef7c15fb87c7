//! Runs the simulation: one seed, or as many as there is time for.

use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use clap::Parser;
use paxoskv_core::Rules;
use paxoskv_sim::sim::paths::Taken;
use paxoskv_sim::sim::rates::Sample;
use paxoskv_sim::sim::{self, plan};

#[global_allocator]
static ALLOCATOR: sim::Allocator = sim::Allocator::new(mimalloc::MiMalloc);

/// The number of schedules between two lines of progress.
const PROGRESS: u64 = 20_000;

/// Simulates whole clusters with faults, and checks what clients see.
#[derive(Parser)]
struct Args {
    /// Run this seed alone; the last line is a digest of the run, the same every time.
    #[arg(long)]
    seed: Option<u64>,
    /// Run schedules of all kinds, from the number `--from` on, for this long.
    #[arg(long, default_value_t = 1.0)]
    minutes: f64,
    /// Stop before the schedule of this number.
    #[arg(long, default_value_t = u64::MAX, hide_default_value = true)]
    to: u64,
    /// The number of threads.
    #[arg(long, default_value_t = 2)]
    jobs: u64,
    /// The number of the first schedule.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// Run schedules of one kind alone: those that begin with the seed 2 to the power of this (see `sim::plan`).
    #[arg(long)]
    kind: Option<u32>,
    /// Print the inputs of nodes and the answers of calls.
    #[arg(long, requires = "seed")]
    trace: bool,
    /// Continue after a schedule has failed.
    #[arg(long)]
    keep_going: bool,
    /// Print each schedule's digest. A change that only restructures the core leaves them all as they are.
    #[arg(long, conflicts_with = "seed")]
    digests: bool,
    /// Disable this rule, as a mutation test does.
    #[arg(long)]
    broken: Option<String>,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let rules = match args.broken.as_deref().map(sim::broken).transpose() {
        Ok(rules) => rules.unwrap_or_default(),
        Err(why) => {
            eprintln!("error: {why}");
            return ExitCode::from(2);
        }
    };
    match args.seed {
        Some(seed) => one(seed, rules, args.trace),
        None => many(&args, rules),
    }
}

fn one(seed: u64, rules: Rules, trace: bool) -> ExitCode {
    match sim::run_traced(seed, rules, trace) {
        Ok(report) => {
            println!("{report:?}");
            let mut sample = Sample::default();
            sample.add(seed, &report.measurements);
            println!("{sample}digest {:016x}", report.digest);
            if sample.failures().is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(what) => {
            println!("{what}");
            ExitCode::FAILURE
        }
    }
}

fn many(args: &Args, rules: Rules) -> ExitCode {
    let (paths, sample) = (Mutex::new(Taken::default()), Mutex::new(Sample::default()));
    let (next, operations, failed) = (AtomicU64::new(args.from), AtomicU64::new(0), AtomicU64::new(0));
    let seed = |n| args.kind.map_or_else(|| plan::nth(n), |kind| (1 << kind) + n);
    let end = Instant::now() + Duration::from_secs_f64(args.minutes * 60.0);
    std::thread::scope(|scope| {
        for _ in 0..args.jobs {
            scope.spawn(|| {
                while Instant::now() < end && (args.keep_going || failed.load(Ordering::Relaxed) == 0) {
                    let n = next.fetch_add(1, Ordering::Relaxed);
                    if n >= args.to {
                        return;
                    }
                    if n > args.from && n.is_multiple_of(PROGRESS) {
                        eprintln!("at schedule {n}");
                    }
                    match sim::run(seed(n), rules) {
                        Ok(report) => {
                            if args.digests {
                                println!("digest {:016x} of schedule {n}", report.digest);
                            }
                            operations.fetch_add(report.operations as u64, Ordering::Relaxed);
                            *paths.lock().unwrap_or_else(PoisonError::into_inner) |= report.paths;
                            let mut sample = sample.lock().unwrap_or_else(PoisonError::into_inner);
                            sample.add(seed(n), &report.measurements);
                        }
                        Err(what) => {
                            println!("schedule {n}, {what}");
                            failed.fetch_add(1, Ordering::Relaxed);
                        }
                    }
                }
            });
        }
    });
    let failed = failed.into_inner();
    let done = args.from..next.into_inner().min(args.to);
    let lasting = done.clone().filter(|n| plan::has_lasting_faults(seed(*n))).count();
    println!(
        "{} schedules, {lasting} with lasting faults, {} operations, {failed} failures",
        done.count(),
        operations.into_inner()
    );
    for path in paths.into_inner().unwrap_or_else(PoisonError::into_inner).missing() {
        println!("no schedule reached this path: {path}");
    }
    let sample = sample.into_inner().unwrap_or_else(PoisonError::into_inner);
    print!("{sample}");
    if failed > 0 || !sample.failures().is_empty() { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}
