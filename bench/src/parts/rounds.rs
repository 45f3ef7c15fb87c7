//! Interleaved rounds, which spread the machine's noise over all systems.

use std::time::Duration;

use crate::load::{Op, Turn, Workload};
use crate::results::Results;
use crate::systems::{Name, System};

/// How many rounds there are, and how long each turn is measured.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rounds {
    pub(crate) count: usize,
    pub(crate) time: Duration,
    /// The warm-up time of a JVM.
    pub(crate) warm_up: Duration,
}

/// Loads each system before it is measured: ZooKeeper for `time`, because of its JIT compiler, and others for a fifth.
pub(crate) async fn warm_up(systems: &[&dyn System], op: Op, time: Duration) {
    eprintln!("warming up: {op}");
    let workload = Workload::new(op, 128);
    // Both placements use the same servers, so one long warm-up is enough.
    let jvm =
        systems.iter().rposition(|system| matches!(system.name(), Name::Zookeeper | Name::ZookeeperLeader));
    for (n, system) in systems.iter().enumerate().filter(|(_, system)| system.can(&workload)) {
        let time = if jvm == Some(n) { time } else { time / 5 };
        // A failure here recurs in the measurement, which reports it.
        system.run(Turn { workload, time, round: 0 }).await.ok();
    }
}

/// Measures each system with each workload once a round.
pub(crate) async fn take_turns(systems: &[&dyn System], workloads: &[Workload], rounds: Rounds) -> Results {
    let mut results = Results::default();
    for round in 0..rounds.count {
        for workload in workloads {
            eprintln!("round {} of {}: {workload}", round + 1, rounds.count);
            // The order rotates in each round.
            let order = systems.iter().cycle().skip(round % systems.len().max(1)).take(systems.len());
            for system in order.filter(|system| system.can(workload)) {
                let figures = system.run(Turn { workload: *workload, time: rounds.time, round }).await;
                let per_second = figures.as_ref().map_or(0.0, |figures| figures.per_second);
                eprintln!("  {:36}{per_second:>12.0}/s", system.name().title());
                if let Some(fault) = results.add(*workload, system.name(), figures) {
                    eprintln!("  {fault}");
                }
            }
        }
    }
    results
}
