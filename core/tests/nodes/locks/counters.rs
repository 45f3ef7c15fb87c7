//! The end of a lock's counter, and the tokens that follow it.

use std::time::Duration;

use futures::TryStreamExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::replica::new_store_at;
use paxoskv_core::storage::Batch;
use paxoskv_core::{Cluster, Generation, Rule, Rules, SavedKey, Settings, Storage, Timer};

use paxoskv_support::virtual_time::World;

fn compacting(keep_names: usize) -> (World, [Cluster; 3]) {
    let mut world = World::with_delay(Duration::from_millis(1));
    world.settings = Settings { keep_names, keep_names_for: Duration::from_secs(2), ..Settings::default() };
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    (world, seats)
}

fn share_once(world: &mut World, node: &Cluster, name: &str) -> Generation {
    let guard = world.run(node.lock(name).shared()).unwrap();
    let token = guard.token();
    world.run(guard.release()).unwrap();
    token
}

#[test]
fn tokens_rise_while_counters_come_and_go() {
    let (mut world, seats) = compacting(0);
    let mut tokens = Vec::new();
    for pause in (0..20).map(|n| Duration::from_millis(n * 300)) {
        tokens.extend(seats.iter().map(|seat| share_once(&mut world, seat, "a")));
        world.pass(pause);
    }
    assert!(tokens.is_sorted_by(|a, b| a < b), "{tokens:?}");
}

#[test]
fn a_counter_above_the_floor_stays() {
    let (mut world, seats) = compacting(20);
    (0..30).for_each(|n| drop(world.run(seats[0].lock(n.to_string())).unwrap()));
    while world.run(seats[0].status()).unwrap().epoch.0 == 0 {
        world.pass(Duration::from_millis(100));
    }
    let last = seats.each_ref().map(|seat| share_once(&mut world, seat, "a"))[2];
    world.pass(Duration::from_secs(10));
    assert!(world.run(seats[0].lock("a")).unwrap().token() > last);
}

#[test]
fn a_counter_outlasts_its_holders() {
    let (mut world, seats) = compacting(0);
    let _reader = world.run(seats[1].lock("a").shared()).unwrap();
    world.pass(Duration::from_secs(30));
    assert!(world.run(seats[2].lock("a").try_now()).unwrap().is_none());
}

/// Users' keys outnumber the names at first, and one seat stays down.
#[test]
fn records_reach_a_plateau_under_new_names() {
    let (mut world, [first, second, third]) = compacting(20);
    (0..100).for_each(|n| drop(world.run(second.put(&n, &n)).unwrap()));
    world.run(async move { first.leave().await });
    let peaks = [0, 1, 2].map(|round| {
        let records = (0..400).map(|n| {
            share_once(&mut world, &third, &format!("{round}/{n}"));
            world.pass(Duration::from_millis(100));
            second.counters().keys
        });
        records.max().unwrap()
    });
    assert!(peaks[2] <= peaks[1] * 11 / 10, "{peaks:?}");
}

#[test]
fn a_busy_lock_reuses_its_keys() {
    let (mut world, seats) = compacting(10_000);
    let [before, after] = [(); 2].map(|()| {
        for n in 0..50 {
            share_once(&mut world, &seats[n % 3], "a");
        }
        seats[0].counters().keys
    });
    assert!(after <= before + 2, "{before} records, and then {after}");
}

#[test]
fn a_restore_without_a_clock_continues_above_the_tickets() {
    let (mut world, seats) = compacting(10_000);
    let last = (0..5).map(|_| share_once(&mut world, &seats[0], "a")).last().unwrap();
    let _held = world.run(seats[1].lock("a").shared()).unwrap();
    let keys: Vec<SavedKey> = world.run(seats[0].backup().try_collect()).unwrap();
    assert!(keys.iter().any(|key| key.generation > last.next()), "{keys:?}");
    assert!(keys.iter().all(|key| key.entry.is_none()), "a backup has no counters");

    let (mut world, mut store) = (World::new(), MemoryStorage::new());
    let (puts, disk) = (new_store_at("test", [9; 32], Duration::ZERO, keys).collect(), store.clone());
    world.run(async move {
        let opening = store.open().await.unwrap().opening;
        store.apply(Batch { opening, puts, removes: Vec::new() }).await.unwrap();
    });
    let restored = world.spawn(world.node("seat 1").seat(1).storage(disk).entropy([1; 32]).build());
    assert!(world.run(restored.lock("a").limit(2)).unwrap().token() > last.next());
}

const RETENTION: Duration = Duration::from_secs(10);
const ROUND_TRIP: Duration = Duration::from_millis(50);

/// A cluster that has too few vacant keys for a compaction, and whose lock has just been shared.
fn quiet() -> (World, [Cluster; 3], Generation) {
    let mut world = World::with_delay(ROUND_TRIP / 2);
    world.settings = Settings { keep_names_for: RETENTION, ..Settings::default() };
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let token = (0..3).map(|_| share_once(&mut world, &seats[0], "a")).last().unwrap();
    (world, seats, token)
}

/// Returns the token, and whether the request has been faster than one that goes through the line.
fn lock_once(world: &mut World, node: &Cluster) -> (Generation, bool) {
    let start = world.timer.now();
    let guard = world.run(node.lock("a")).unwrap();
    let result = (guard.token(), world.timer.now() - start < 3 * ROUND_TRIP);
    world.run(guard.release()).unwrap();
    result
}

#[test]
fn an_idle_counter_ends_in_a_quiet_cluster() {
    let (mut world, seats, _) = quiet();
    let (before, is_fast) = lock_once(&mut world, &seats[1]);
    assert!(!is_fast);
    world.pass(RETENTION + Duration::from_secs(15));
    let (token, is_fast) = lock_once(&mut world, &seats[1]);
    assert!(is_fast && token > before, "{token} after {before}");
}

#[test]
fn only_an_exclusive_request_makes_a_counter_cause_a_compaction() {
    let (mut world, seats, _) = quiet();
    world.pass(RETENTION * 4);
    assert_eq!(world.run(seats[0].status()).unwrap().epoch.0, 0);
    lock_once(&mut world, &seats[1]);
    world.pass(Duration::from_secs(15));
    assert!(lock_once(&mut world, &seats[1]).1);
}

#[test]
fn a_counter_ends_although_exclusive_requests_never_pause() {
    let (mut world, seats, mut last) = quiet();
    let (observer, end) = (world.observer(), world.timer.now() + RETENTION + Duration::from_secs(5));
    let mut is_fast = false;
    while world.timer.now() < end {
        for node in [&observer, &seats[1]] {
            let before = last;
            (last, is_fast) = lock_once(&mut world, node);
            assert!(last > before, "{last} after {before}");
        }
    }
    assert!(is_fast);
}

#[test]
fn a_lock_that_is_still_shared_causes_no_compaction() {
    let (mut world, seats, _) = quiet();
    for _ in 0..6 {
        lock_once(&mut world, &seats[1]);
        world.pass(RETENTION / 2);
        share_once(&mut world, &seats[2], "a");
    }
    assert_eq!(world.run(seats[0].status()).unwrap().epoch.0, 0);
}

#[test]
fn a_lasting_reader_keeps_its_counter_through_one_compaction() {
    let (mut world, seats, _) = quiet();
    let reader = world.run(seats[1].lock("a").shared()).unwrap();
    let first = world.begin(seats[0].lock("a").timeout(RETENTION));
    world.pass(RETENTION * 4);
    let writer = world.begin(seats[2].lock("a"));
    world.pass(RETENTION * 2);
    assert!(first.take().is_err() && !writer.is_done(), "the lock has two holders");
    assert_eq!(world.run(seats[0].status()).unwrap().epoch.0, 1);
    drop(reader);
    world.pass(Duration::from_secs(1));
    assert!(writer.take().is_ok());
}

#[test]
fn each_rule_of_counters_is_needed() {
    let needs: [(Rule, fn()); 4] = [
        (Rule::CountersEndBelowFloor, a_counter_ends_although_exclusive_requests_never_pause),
        (Rule::CountersOutlastTheirLines, a_lasting_reader_keeps_its_counter_through_one_compaction),
        (Rule::CountersEndBelowFloor, a_counter_above_the_floor_stays),
        (Rule::CountersOutlastTheirLines, a_counter_outlasts_its_holders),
    ];
    assert_eq!(needs.map(|(rule, test)| Rules::without(rule).fail(test)), [true; 4]);
}
