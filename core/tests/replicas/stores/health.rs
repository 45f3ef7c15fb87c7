//! Disks that hang, and disks that lose durable writes.

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Entry, Generation, KeyVersion, Lease, RequestId, Value};

use paxoskv_support::stepped::{World, key, put};

fn differing(world: &World) -> [u64; 3] {
    [1, 2, 3].map(|seat| world.nodes[&seat].counters().differing)
}

fn write(world: &mut World, at: u8, op: Op) {
    let call = world.call(at, op, None);
    assert!(matches!(world.outcome(call), Some(Outcome::Value { won: true, .. } | Outcome::Ended {})));
}

/// Seats 1 and 2 decide `first`. Seat 2 loses that, and decides `second` with seat 3.
fn split(world: &mut World, first: Vec<Op>, second: Vec<Op>) {
    world.kill(3);
    let before = world.disks[&2].clone();
    first.into_iter().for_each(|op| write(world, 1, op));
    world.pass(2);
    [1, 2].into_iter().for_each(|seat| world.kill(seat));
    world.disks.insert(2, before);
    [2, 3].into_iter().for_each(|seat| world.start(seat));
    world.link(2, 3);
    world.pass(2);
    second.into_iter().for_each(|op| write(world, 3, op));
    world.start(1);
    world.link_all(&[1, 2, 3]);
}

fn puts(name: &str, count: usize, value: &str) -> Vec<Op> {
    (0..count).map(|n| put(&key(&format!("{name} {n}")), value, vec![])).collect()
}

fn put_mutable(name: &str, n: u8) -> Op {
    let request = RequestId([n; 16]);
    let entry = Entry { value: Value::new(&0).unwrap(), leases: vec![Lease::own_latch(request)], request };
    Op::Put { id: key(name), entry: entry.into_mutable(), within: None, turn: None }
}

#[test]
fn second_values_are_found_behind_several_pages_and_under_steady_writes() {
    let mut world = World::new();
    puts("large", 10, &"x".repeat(100_000)).into_iter().for_each(|op| write(&mut world, 1, op));
    world.pass(5);
    split(&mut world, puts("key", 20, "first"), puts("key", 20, "second"));
    for op in puts("later", 200, "x") {
        world.call(3, op, None);
        world.pass_milliseconds(20);
    }
    assert_eq!(differing(&world), [20; 3]);
    world.kill(1);
    world.pass(70);
    assert_eq!(world.nodes[&3].counters().differing, 20, "stopping a seat repairs nothing");
}

#[test]
fn a_busy_key_that_differs_is_reported_until_it_is_erased() {
    let mut world = World::new();
    write(&mut world, 1, put_mutable("other", 9));
    world.pass(1);
    split(&mut world, vec![put_mutable("key", 1)], vec![put_mutable("key", 2)]);
    world.unlink(1, 3);
    for n in 0..100_u8 {
        let expected = KeyVersion { generation: Generation(0), revision: n.into() };
        let (value, request) = (Value::new(&n).ok(), RequestId([100 + n; 16]));
        world.call(3, Op::Swap { id: key("key"), expected, value, request, is_retry: false }, None);
        world.pass_milliseconds(40);
    }
    assert_eq!(differing(&world)[1], 1);
    world.link(1, 3);
    write(&mut world, 3, Op::End { lease: Lease::own_latch(RequestId([2; 16])) });
    world.pass(70);
    assert_eq!(differing(&world), [0; 3]);
}

#[test]
fn an_entry_that_will_never_be_pulled_again_is_a_difference() {
    let mut world = World::new();
    write(&mut world, 1, put(&key("lost"), "value", vec![]));
    // Until the cursors are written, a restart would pull the entry again.
    world.pass(7);
    world.kill(2);
    world.disks.get_mut(&2).unwrap().retain(|key, _| !key.ends_with(b"lost"));
    world.start(2);
    world.link_all(&[1, 2, 3]);
    world.pass(2);
    assert_eq!(differing(&world), [0, 1, 0]);
}

#[test]
fn lag_is_no_difference_and_an_idle_cluster_stops_comparing() {
    let mut world = World::new();
    world.arrives = Some(|_, to, message| to != 3 || message.register().is_none());
    puts("key", 5, "value").into_iter().for_each(|op| _ = world.call(1, op, None));
    world.pass(5);
    assert_eq!(differing(&world), [0; 3]);
    world.arrives = None;
    world.pass(5);
    world.log = Some(Vec::new());
    world.pass(5);
    assert!(!world.log.iter().flatten().any(|(_, message)| matches!(message, Message::Compare { .. })));
    assert_eq!(differing(&world), [0; 3]);
}

#[test]
fn stalled_disks_do_not_count_towards_the_quorum() {
    let mut world = World::new();
    for (name, hung, has_quorum) in [("a", vec![3], true), ("b", vec![2, 3], false), ("c", vec![], true)] {
        world.hung_disks.clone_from(&hung);
        let call = world.call(1, put(&key(name), "value", vec![]), None);
        world.pass(8);
        assert_eq!(world.has_value(call), has_quorum);
        for seat in 1..=3 {
            assert_eq!(world.status(seat).quorum, has_quorum, "seat {seat} with {hung:?}");
            assert_eq!(world.nodes[&seat].counters().is_stalled, hung.contains(&seat));
        }
    }
}

#[test]
fn a_paused_process_does_not_blame_its_disk() {
    let mut world = World::new();
    world.hung_disks = vec![1];
    world.call(1, put(&key("key"), "value", vec![]), None);
    world.pause(60_000, 1);
    assert!(!world.nodes[&1].counters().is_stalled);
}
