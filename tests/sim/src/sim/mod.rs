//! Whole clusters, simulated: the real [`Replica`](paxoskv_core::replica::Replica) on a simulated clock, network and
//! disk.
//!
//! One seed is one schedule: how many seats, which faults, what the clients do, how long every frame and every write
//! takes. Frames are lost, repeated, delayed and reordered; links break in one direction or both; nodes crash and
//! lose what was not persisted, freeze, are taken over, lose their disks, and come back; clocks jump. Every step is
//! watched by the [`oracle`]; in the end the faults stop, all that is pending has to complete, and each key's history
//! has to be linearizable.
//!
//! | module | subject |
//! |---|---|
//! | [`plan`] | what a seed makes of a run: its kind, faults and limits |
//! | [`disk`] | a disk and its decoded rows |
//! | `world` | hosts, links, faults, clients, and the queue of events |
//! | [`api`] | whole nodes, used through the public API, under transient and lasting faults |
//! | [`rooms`] | the seating of devices that join, leave, reload and sleep |
//! | [`stall`] | latency and throughput of whole nodes while a minority of seats is faulty |
//! | `steady` | memory and stores of whole nodes under a load that never pauses |
//! | `times`, `cache` | the comparison with a new cluster that ends each schedule |
//! | `quiet` | the check that an idle cluster stops working |
//! | [`rates`] | how latency, shares and hedging are judged |
//! | [`paths`] | which rare paths were taken |
//! | [`oracle`] | what must never happen |
//! | `trace` | what is recorded for the [replay](crate::replay) |

pub mod api;
mod cache;
pub mod disk;
pub mod oracle;
pub mod paths;
pub mod plan;
mod quiet;
pub mod rates;
pub mod rooms;
pub mod stall;
mod steady;
mod times;
pub(crate) mod trace;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};

use paxoskv_core::{Rule, Rules};

use plan::Plan;
use trace::Trace;
use world::World;

/// Counts the heap of each thread. Schedules of [steady load](plan::STEADY) need it as the global allocator.
pub type Allocator = alloc_metrics::MetricAlloc<mimalloc::MiMalloc>;

/// The result of a run that violated no invariant.
#[derive(Clone, Debug)]
pub struct Report {
    /// The same every time for one seed.
    pub digest: u64,
    /// Inputs that nodes have handled.
    pub steps: u64,
    /// Operations that returned an answer.
    pub answered: usize,
    /// Operations in all.
    pub operations: usize,
    /// Virtual seconds.
    pub seconds: u64,
    /// The rare paths that it took.
    pub paths: paths::Taken,
    /// Its latencies and shares, for a [`rates::Sample`].
    pub measurements: rates::Measurements,
}

/// Runs one seed with the rules given.
///
/// # Errors
/// The invariant that was violated, or the message of a panic, with the seed.
pub fn run(seed: u64, rules: Rules) -> Result<Report, String> {
    run_traced(seed, rules, false)
}

/// Runs one seed; with `trace`, prints the inputs of nodes and the answers of calls.
///
/// # Errors
/// As [`run`].
pub fn run_traced(seed: u64, rules: Rules, trace: bool) -> Result<Report, String> {
    let plan = plan_of_replicas(seed);
    let result = catch_unwind(|| match plan.clone() {
        Some(plan) => {
            let mut world = World::new(plan, rules);
            world.trace = trace;
            world.run()
        }
        None if seed >= plan::STEADY => rules.on_thread(|| steady::run(seed, trace)),
        None => rules.on_thread(|| api::run(seed, trace)),
    });
    let result = result.unwrap_or_else(|panic| {
        let message = panic.downcast_ref::<String>().map(String::as_str);
        Err(format!("panic: {}", message.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message")))
    });
    let plan = || plan.as_ref().map(|plan| format!("\nplan: {plan:?}")).unwrap_or_default();
    result.map_err(|what| format!("seed {seed}: {what}{}", plan()))
}

/// `None` for a run of whole nodes.
fn plan_of_replicas(seed: u64) -> Option<Plan> {
    (!(plan::API..plan::SWAPS).contains(&seed) && seed < plan::STEADY).then(|| Plan::new(seed))
}

/// Runs one seed of one cluster's replicas, and returns what was seen until it ended or failed.
pub(crate) fn record(seed: u64, rules: Rules) -> Option<Trace> {
    let mut world = World::new(plan_of_replicas(seed).filter(|plan| !plan.double_seat)?, rules);
    world.recording = Some(Trace::default());
    catch_unwind(AssertUnwindSafe(|| world.run())).ok();
    let mut trace = world.recording?;
    (trace.rosters, trace.stores) = (world.oracle.rosters(&world.disks), world.disks.len());
    Some(trace)
}

/// All rules but the one of that name.
///
/// # Errors
/// If there is no rule of that name.
pub fn broken(name: &str) -> Result<Rules, String> {
    let rule = Rule::ALL.iter().find(|rule| rule.name() == name).copied();
    let names = || Rule::ALL.iter().map(|rule| rule.name()).collect::<Vec<_>>().join(", ");
    rule.map(Rules::without).ok_or_else(|| format!("no rule {name:?}; there are: {}", names()))
}
