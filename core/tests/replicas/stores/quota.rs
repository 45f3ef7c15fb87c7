//! Admission under quotas. Only seat 3 has one, unless a test says otherwise.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{CallId, Entry, Generation, KeyId, KeyVersion, Lease, RequestId, Value};

use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, get, key, key_at};

const QUOTA: u64 = 100_000;

fn begin(mut world: World) -> World {
    world.quotas.insert(3, QUOTA);
    world.begin()
}

fn value(length: usize) -> Value {
    Value::new(&"x".repeat(length)).unwrap()
}

fn entry(n: u8, length: usize) -> Entry {
    let request = RequestId([n; 16]);
    Entry { value: value(length), leases: vec![Lease::own_latch(request)], request }
}

fn put(id: KeyId, entry: Entry) -> Op {
    Op::Put { id, entry, within: None, turn: None }
}

fn erase(n: u8) -> Op {
    Op::End { lease: Lease::own_latch(RequestId([n; 16])) }
}

fn result(world: &World, call: CallId) -> &'static str {
    match world.outcome(call) {
        Some(Outcome::Value { won: true, .. } | Outcome::Ended {}) => "done",
        Some(Outcome::Value { .. }) => "found",
        Some(Outcome::Absent { .. }) => "absent",
        Some(Outcome::Failed { error }) => error.code(),
        _ => "waiting",
    }
}

/// No time passes.
fn run(world: &mut World, at: u8, op: Op) -> &'static str {
    let call = world.call(at, op, None);
    result(world, call)
}

/// Has less than 10,000 bytes free, and node 4 as an observer.
fn filled(world: World) -> World {
    let mut world = begin(world);
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    assert_eq!(run(&mut world, 1, put(key("large"), entry(1, 90_000).into_mutable())), "done");
    world.pass(2);
    world
}

fn excess() -> Op {
    put(key_at(1), entry(2, 10_000))
}

fn swap(revision: u64, length: Option<usize>, is_retry: bool) -> Op {
    let (expected, request) =
        (KeyVersion { generation: Generation(0), revision }, RequestId([100 + revision as u8; 16]));
    Op::Swap { id: key("large"), expected, value: length.map(value), request, is_retry }
}

#[test]
fn every_node_refuses_at_once_and_an_erase_makes_room_at_once() {
    let mut world = filled(World::default());
    // The observer then has to follow the key to its next generation, which is no retry.
    assert_eq!(run(&mut world, 1, put(key_at(1), entry(3, 1))), "done");
    assert_eq!(run(&mut world, 1, erase(3)), "done");
    world.pass(1);
    let before = world.usage(1);
    assert_eq!([1, 2, 3, 4].map(|at| run(&mut world, at, excess())), ["StoreFull"; 4]);
    assert_eq!([1, 2, 3].map(|at| world.usage(at)), [before; 3]);
    assert_eq!(run(&mut world, 2, erase(1)), "done");
    assert_eq!(run(&mut world, 4, excess()), "done");
}

#[test]
fn a_store_above_its_quota_opens_and_takes_writes_that_add_nothing() {
    let mut world = filled(World::default());
    let (size, _) = world.usage(3);
    world.quotas.insert(3, 4_000);
    world.start(3);
    world.link_all(&[1, 2, 3]);
    world.pass(2);
    assert_eq!([1, 2, 3].map(|at| world.usage(at)), [(size, 4_000); 3]);
    assert_eq!(run(&mut world, 3, put(key("large"), entry(2, 99_000))), "found");
    assert_eq!(run(&mut world, 3, swap(0, Some(90_001), false)), "StoreFull");
    for (revision, length) in (0..).zip([Some(90_000), Some(50_000), None]) {
        assert_eq!(run(&mut world, 3, swap(revision, length, false)), "done");
    }
}

#[test]
fn a_tiny_quota_of_an_older_seat_refuses_nothing() {
    let mut world = World::default();
    world.quotas.insert(3, 512);
    let mut world = world.begin();
    world.pass(2);
    assert_eq!(run(&mut world, 1, put(key("up"), entry(1, 1_000))), "done");
    world.kill(3);
    world.pass(2);
    assert_eq!(run(&mut world, 1, put(key("down"), entry(2, 1_000))), "done");
}

#[test]
fn an_absent_seat_keeps_its_quota_through_a_rolling_restart_and_can_raise_it() {
    let mut world = filled(World::default());
    world.kill(3);
    for seat in [1, 2] {
        world.start(seat);
        world.link(1, 2);
        world.pass(2);
    }
    assert_eq!(run(&mut world, 1, excess()), "StoreFull");
    world.quotas.insert(3, 2 * QUOTA);
    world.start(3);
    world.link(2, 3);
    world.pass(2);
    assert_eq!(run(&mut world, 1, excess()), "done");
}

#[test]
fn concurrent_writes_at_all_seats_exceed_the_quota_by_at_most_one_value_each() {
    let mut world = begin(World::default());
    world.distant = Some((3, 20));
    world.slow_disk = Some(2);
    let calls: Vec<_> =
        (0..240).map(|n| world.call(1 + n % 3, put(key(&n.to_string()), entry(n, 2_000)), None)).collect();
    world.pass(5);
    assert!(calls.iter().all(|call| ["done", "StoreFull"].contains(&result(&world, *call))));
    assert!((QUOTA - 2_400..QUOTA + 3 * 2_400).contains(&world.usage(3).0), "{:?}", world.usage(3));
}

#[test]
fn a_seat_that_is_catching_up_counts_what_it_has_missed() {
    let mut world = begin(World::default());
    world.kill(3);
    assert_eq!(run(&mut world, 1, put(key("large"), entry(1, 90_000))), "done");
    world.start(3);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Fetch { .. }));
    world.link_all(&[1, 2, 3]);
    assert!(world.usage(3).0 < 10_000);
    assert_eq!(run(&mut world, 3, excess()), "StoreFull");
}

#[test]
fn a_retry_finds_its_win_at_a_full_seat_that_has_missed_it() {
    needs!(ReadBeforeRefusing, |world| {
        let mut world = begin(world);
        world.arrives = Some(|_, to, _| to != 2);
        assert_eq!(run(&mut world, 1, excess()), "done");
        world.arrives = None;
        assert_eq!(run(&mut world, 2, put(key("large"), entry(1, 90_000))), "done");
        run(&mut world, 2, excess()) == "done"
    });
}

#[test]
fn a_repeated_frame_of_a_refused_put_has_no_effect() {
    needs!(FullMeansNoEffect, |world| {
        let mut world = filled(world);
        let sent = sent_by(&mut world, 4, |world| assert_eq!(run(world, 4, excess()), "StoreFull"));
        assert_eq!(run(&mut world, 1, erase(1)), "done");
        world.frame(4, 1, write_frame(&sent));
        run(&mut world, 1, get(&key_at(1))) == "absent"
    });
}

#[test]
fn a_write_with_a_copy_elsewhere_has_an_unknown_outcome() {
    needs!(FullMeansNoEffect, |world| run(&mut filled(world), 2, swap(0, Some(200_000), true)) == "NoQuorum");
    needs!(FullMeansNoEffect, |world| {
        let mut world = filled(world);
        world.arrives = Some(|from, to, _| (from, to) != (4, 1));
        let call = world.call(4, excess(), None);
        world.unlink(4, 1);
        world.pass(2);
        result(&world, call) == "Timeout"
    });
}

#[test]
fn a_hedged_put_is_refused_once_both_seats_have_refused_it() {
    let mut world = filled(World::default());
    world.distant = Some((1, 40));
    let call = world.call(4, excess(), None);
    world.frame(1, 4, write_frame(&[Message::Isolated {}]));
    world.pass(2);
    assert!(world.hedged() > 0);
    assert_eq!(result(&world, call), "StoreFull");
}
