//! Thousands of schedules of whole clusters: nothing that must not happen does, and in the end all is well.

#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use paxoskv_core::{Rule, Rules};
use paxoskv_sim::by_tier;
use paxoskv_sim::sim::paths::Taken;
use paxoskv_sim::sim::stall::{self, Client, Scenario};
use paxoskv_sim::sim::{self, plan};

#[global_allocator]
static ALLOCATOR: sim::Allocator = sim::Allocator::new(mimalloc::MiMalloc);

#[test]
fn no_schedule_breaks_a_promise() {
    let (next, answered, operations) = (AtomicU64::new(0), AtomicU64::new(0), AtomicU64::new(0));
    // Few schedules have both locks and compactions, and in few of those do they coincide.
    let rare = (plan::FORGETTING..).filter(|seed| plan::Plan::new(*seed).lockers).take(400);
    let seeds: Vec<u64> = (plan::QUICK..by_tier(6_000, 60_000)).map(plan::nth).chain(rare).collect();
    let schedules = seeds.len();
    let paths = Mutex::new(Taken::default());
    let jobs = std::thread::available_parallelism().map_or(2, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                loop {
                    let n = next.fetch_add(1, Ordering::Relaxed);
                    let Some(&seed) = seeds.get(n as usize) else { return };
                    let report = sim::run(seed, Rules::default()).unwrap_or_else(|what| panic!("{what}"));
                    *paths.lock().unwrap() |= report.paths;
                    answered.fetch_add(report.answered as u64, Ordering::Relaxed);
                    operations.fetch_add(report.operations as u64, Ordering::Relaxed);
                }
            });
        }
    });
    // A simulation in which nothing gets done would find nothing.
    let (answered, operations) = (answered.into_inner(), operations.into_inner());
    println!("{schedules} schedules, {operations} operations, {answered} answered");
    assert!(answered * 2 > operations, "only {answered} of {operations} operations were answered");
    let missing: Vec<&str> = paths.into_inner().unwrap().missing().collect();
    assert_eq!(missing, [""; 0], "no schedule came to these");
}

#[test]
fn a_seed_is_the_same_run_every_time() {
    for seed in (0..60).map(plan::nth) {
        let [one, two] = [(); 2].map(|()| sim::run(seed, Rules::default()).map(|report| report.digest));
        assert_eq!(one, two, "seed {seed}");
    }
}

/// In this schedule, a pause times out while replies take a second.
#[test]
fn a_seat_takes_part_in_pauses_once_the_cluster_is_fast_again() {
    sim::run(plan::HOT_KEYS + 2_217, Rules::default()).unwrap();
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

fn assert_within_bounds(scenarios: &[Scenario]) {
    let failures: Vec<String> = scenarios.iter().filter_map(|scenario| stall::run(scenario).err()).collect();
    assert!(failures.is_empty(), "{} of {} fail:\n{}", failures.len(), scenarios.len(), failures.join("\n"));
}

#[test]
fn faulty_seats_stall_no_other_seat() {
    assert_within_bounds(&Scenario::with_faults(Client::Embedded, by_tier(1, 10)));
}

#[test]
fn faulty_seats_stall_no_observer() {
    assert_within_bounds(&Scenario::with_faults(Client::Observer, by_tier(1, 10)));
}

#[test]
fn faulty_seats_stall_no_one_shot_command() {
    assert_within_bounds(&Scenario::with_faults(Client::OneShot, by_tier(1, 10)));
}

#[test]
fn a_healthy_cluster_rarely_hedges() {
    assert_within_bounds(
        &[Client::Embedded, Client::Observer, Client::OneShot].map(Scenario::healthy).concat(),
    );
}

/// `PAXOSKV_TEST_ROOM` replays one seed.
#[test]
fn rooms_follow_their_members() {
    let seeds = match std::env::var("PAXOSKV_TEST_ROOM") {
        Ok(seed) => seed.parse().map(|seed| seed..seed + 1).unwrap(),
        Err(_) => 0..by_tier(120, 5_000),
    };
    let rosters: u64 =
        seeds.clone().map(|seed| sim::rooms::run(seed).unwrap_or_else(|what| panic!("{what}"))).sum();
    println!("rooms {seeds:?} went through {rosters} rosters");
}
