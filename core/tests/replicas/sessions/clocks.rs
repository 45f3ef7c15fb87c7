//! Durations in a cluster whose wall clocks differ.

use std::time::Duration;

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Error, Lease};

use crate::rules::needs;
use paxoskv_support::stepped::{World, key, put};

const HOUR: Duration = Duration::from_secs(3600);
const OBSERVER: u8 = 4;

fn with_ahead(mut world: World, seats: &[u8]) -> World {
    world.ahead.extend(seats.iter().map(|seat| (*seat, HOUR)));
    world.begin()
}

/// The time from which a node counts a duration. No time passes.
fn clock(world: &mut World, at: u8) -> u64 {
    let call = world.call(at, Op::Clock {}, None);
    let Some(Outcome::Clock { unix_ms }) = world.outcome(call) else { panic!("no time") };
    *unix_ms
}

/// Whether a key that a node puts for five seconds lasts that long, once all seats are linked.
fn lasts_as_requested(mut world: World, at: u8) -> bool {
    let deadline = Lease::Deadline { unix_ms: clock(&mut world, at) + 5_000, nonce: [1; 16] };
    world.call(at, put(&key("key"), "value", vec![deadline]), None);
    world.link_all(&[1, 2, 3]);
    world.pass_milliseconds(4_900);
    let has_lasted = world.knows(2, &key("key"));
    world.pass(2);
    has_lasted && !world.knows(2, &key("key"))
}

#[test]
fn one_slow_clock_does_not_shorten_a_duration() {
    needs!(DurationsCountFromQuorum, |world| lasts_as_requested(with_ahead(world, &[2, 3]), 1));
    needs!(DurationsCountFromQuorum, |world| {
        let mut world = with_ahead(world, &[2, 3]);
        world.start(OBSERVER);
        world.link(OBSERVER, 1);
        lasts_as_requested(world, OBSERVER)
    });
}

#[test]
fn a_slow_seat_that_has_just_started_asks_its_only_peer() {
    needs!(DurationsCountFromQuorum, |world| {
        let mut world = with_ahead(world, &[2, 3]);
        world.start(1);
        world.link(1, 2);
        lasts_as_requested(world, 1)
    });
}

#[test]
fn one_fast_clock_does_not_lengthen_a_duration() {
    for at in [1, 2] {
        assert!(lasts_as_requested(with_ahead(World::default(), &[1]), at));
    }
}

#[test]
fn one_fast_clock_does_not_end_a_deadline() {
    needs!(SuspicionOfQuorum, |world| lasts_as_requested(with_ahead(world, &[1]), 2));
}

#[test]
fn readings_survive_a_step_of_the_local_clock_and_a_sleep() {
    let mut stepped_back = with_ahead(World::default(), &[1, 2, 3]);
    stepped_back.ahead.remove(&1);
    assert!(lasts_as_requested(stepped_back, 1));
    let mut slept = with_ahead(World::default(), &[2, 3]);
    (1..=3).for_each(|seat| *slept.ahead.entry(seat).or_default() += 2 * HOUR);
    assert!(lasts_as_requested(slept, 1));
}

#[test]
fn a_long_wait_for_a_reading_does_not_lengthen_a_duration() {
    let mut world = World::new();
    world.arrives = Some(|_, _, message| !matches!(message, Message::ClockQuery { .. }));
    world.start(1);
    world.link_all(&[1, 2, 3]);
    world.pass(10);
    world.arrives = None;
    let first = world.call(1, Op::Clock {}, Some(5));
    while world.outcome(first).is_none() {
        world.pass_milliseconds(20);
    }
    assert!(lasts_as_requested(world, 1));
}

#[test]
fn a_seat_without_a_quorum_does_not_use_its_own_clock() {
    let mut world = World::new();
    world.start(1);
    let [brief, patient] = [Some(1), None].map(|seconds| world.call(1, Op::Clock {}, seconds));
    world.pass(2);
    assert!(matches!(world.outcome(brief), Some(Outcome::Failed { error: Error::NoQuorum { .. } })));
    world.link(1, 2);
    assert!(matches!(world.outcome(patient), Some(Outcome::Clock { .. })));
}

#[test]
fn skew_is_reported_while_it_lasts_and_latency_is_not() {
    let mut world = with_ahead(World::default(), &[3]);
    assert!(world.nodes.values().all(|node| node.counters().clock_skew.abs_diff(HOUR).as_secs() == 0));
    world.ahead.clear();
    world.distant = Some((3, 200));
    world.pass(3);
    assert!(world.nodes.values().all(|node| node.counters().clock_skew.is_zero()));
    assert_eq!(clock(&mut world, 3), clock(&mut world, 1));
}
