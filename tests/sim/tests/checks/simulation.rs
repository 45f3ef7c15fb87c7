//! Schedules of whole clusters. Invariants hold in each, and latencies are judged as rates.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::executor::block_on;
use paxoskv_core::{Rule, Rules};
use paxoskv_sim::sim::paths::Taken;
use paxoskv_sim::sim::rates::{Metric, Sample};
use paxoskv_sim::sim::stall::{self, Client, Scenario};
use paxoskv_sim::sim::{self, plan};
use paxoskv_support::dice::{Stream, Streams, TaskDice, seeds_of_commit};

#[test]
fn schedules_keep_every_guarantee() {
    // No run in the first range is of the steady kind.
    let usual = (plan::QUICK..900).map(plan::nth).chain([plan::STEADY]);
    check_schedules(usual.chain(with_locks_and_compactions(0).take(100)).collect());
}

#[test]
#[ignore = "long"]
fn more_schedules_keep_every_guarantee() {
    let runs = seeds_of_commit(20_000);
    let rare = with_locks_and_compactions(runs.start).take(400);
    let missing: Vec<&str> = check_schedules(runs.map(plan::nth).chain(rare).collect()).missing().collect();
    assert_eq!(missing, [""; 0], "no schedule reached these paths");
}

/// Few schedules have both, and in few of those do they coincide.
fn with_locks_and_compactions(first: u64) -> impl Iterator<Item = u64> {
    (plan::FORGETTING + first..).filter(|seed| plan::Plan::new(*seed).lockers)
}

/// Returns the rare paths that the schedules have reached.
fn check_schedules(seeds: Vec<u64>) -> Taken {
    let (next, answered, operations) = (AtomicU64::new(0), AtomicU64::new(0), AtomicU64::new(0));
    let (paths, sample) = (Mutex::new(Taken::default()), Mutex::new(Sample::default()));
    let jobs = std::thread::available_parallelism().map_or(2, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let n = next.fetch_add(1, Ordering::Relaxed);
                    let Some(&seed) = seeds.get(n as usize) else { return };
                    let report = sim::run(seed, Rules::default()).unwrap_or_else(|what| panic!("{what}"));
                    *paths.lock().unwrap() |= report.paths;
                    sample.lock().unwrap().add(seed, &report.measurements);
                    answered.fetch_add(report.answered as u64, Ordering::Relaxed);
                    operations.fetch_add(report.operations as u64, Ordering::Relaxed);
                }
            });
        }
    });
    let (answered, operations) = (answered.into_inner(), operations.into_inner());
    let title = format!("{} schedules, {operations} operations, {answered} answered", seeds.len());
    sample.into_inner().unwrap().assert_passes(&title, &[Metric::Recovery, Metric::Shares]);
    // A simulation in which nothing gets done would find nothing.
    assert!(answered * 2 > operations, "only {answered} of {operations} operations were answered");
    paths.into_inner().unwrap()
}

#[test]
#[ignore = "long"]
fn seeds_are_deterministic() {
    for seed in (0..60).map(plan::nth) {
        let [one, two] = [(); 2].map(|()| sim::run(seed, Rules::default()).map(|report| report.digest));
        assert_eq!(one, two, "seed {seed}");
    }
}

#[test]
fn streams_differ_by_seed_and_actor() {
    let actors =
        [Stream::FaultPlan, Stream::Link(1, 2), Stream::Link(2, 1), Stream::Disk(1), Stream::Client(1)];
    let draws = (0..100).flat_map(|seed| actors.map(|actor| Streams::new(seed).of(actor).bytes::<8>()));
    assert_eq!(draws.collect::<BTreeSet<_>>().len(), 100 * actors.len());
}

#[test]
fn a_busy_task_does_not_change_the_draws_of_others() {
    let run = |busy_draws| {
        let dice = TaskDice::new(0);
        let draw = async |count| Vec::from_iter((0..count).map(|_| dice.current().bytes::<8>()));
        let (busy, other) = (dice.fork(draw(busy_draws)), dice.fork(draw(3)));
        block_on(busy);
        (block_on(other), block_on(draw(3)))
    };
    assert_eq!(run(1), run(10));
}

#[test]
fn a_quarter_of_the_schedules_have_lasting_faults() {
    assert!((0..6_000).map(plan::nth).filter(|seed| plan::has_lasting_faults(*seed)).count() >= 1_500);
}

#[test]
fn steady_load_reveals_records_that_stay() {
    let growth = sim::run(plan::STEADY + 2, Rules::without(Rule::CompactionsRetire)).unwrap_err();
    assert!(["$roster", "ended leases", "memory"].iter().all(|what| growth.contains(what)), "{growth}");
}

const CLIENTS: [Client; 3] = [Client::Embedded, Client::Observer, Client::OneShot];

fn measure(scenarios: Vec<Scenario>) -> Sample {
    let mut sample = Sample::default();
    let seeds = seeds_of_commit(scenarios.len() as u64);
    for (mut scenario, seed) in scenarios.into_iter().zip(seeds) {
        scenario.seed = seed;
        let measurements = stall::run(&scenario).unwrap();
        sample.add(scenario.seed, &measurements);
        // Each scenario is a different configuration, so a rate alone would excuse one that is always slow.
        let passes_with_other_seed = |n| {
            let mut other = scenario.clone();
            other.seed += n;
            stall::run(&other).unwrap().are_within_limits()
        };
        assert!(
            measurements.are_within_limits() || (1..5).any(passes_with_other_seed),
            "over the limit with five seeds: {scenario:?}\n{measurements:?}"
        );
    }
    sample
}

fn check_stalls(client: Client) {
    let title = format!("faulty seats, {client:?} clients");
    measure(Scenario::with_faults(client, 10))
        .assert_passes(&title, &[Metric::StallLatency, Metric::StallThroughput]);
}

#[test]
#[ignore = "long"]
fn no_minority_stalls_another_seat() {
    check_stalls(Client::Embedded);
}

#[test]
#[ignore = "long"]
fn no_minority_stalls_an_observer() {
    check_stalls(Client::Observer);
}

#[test]
#[ignore = "long"]
fn no_minority_stalls_a_one_shot_command() {
    check_stalls(Client::OneShot);
}

#[test]
#[ignore = "long"]
fn a_healthy_cluster_rarely_hedges() {
    measure(CLIENTS.map(Scenario::healthy).concat()).assert_passes("healthy clusters", &[Metric::Hedging]);
}

/// `PAXOSKV_TEST_ROOM` replays one seed.
#[test]
fn rooms_follow_their_members() {
    match std::env::var("PAXOSKV_TEST_ROOM") {
        Ok(seed) => check_rooms(seed.parse().map(|seed| seed..seed + 1).unwrap(), &[]),
        Err(_) => check_rooms(0..30, &[Metric::Departure]),
    }
}

#[test]
#[ignore = "long"]
fn more_rooms_follow_their_members() {
    check_rooms(seeds_of_commit(2_000), &[Metric::Departure]);
}

fn check_rooms(seeds: Range<u64>, expected: &[Metric]) {
    let (mut sample, mut all_rosters) = (Sample::default(), 0);
    for seed in seeds.clone() {
        let (rosters, measurements) = sim::rooms::run(seed).unwrap_or_else(|what| panic!("{what}"));
        sample.add(seed, &measurements);
        all_rosters += rosters;
    }
    sample.assert_passes(&format!("rooms {seeds:?}, {all_rosters} rosters"), expected);
}
