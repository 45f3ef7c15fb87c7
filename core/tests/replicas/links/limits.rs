//! Size limits that differ, or were lowered, cost no link.

use paxoskv_core::transport::CloseReason;
use paxoskv_core::wire::{Message, Outcome, write_frame};
use paxoskv_core::{CallId, Error, NextRoster, Settings};
use paxoskv_support::stepped::{World, get, key, peek, put, watch};

const CLIENT: u8 = 9;

/// Its frames are smaller than those that other nodes fill.
fn low() -> Settings {
    Settings { max_key: 64, max_value: 1_024, max_frame: 5_200, ..Settings::default() }
}

/// Starts or restarts nodes with the low limits.
fn start_low(world: &mut World, names: &[u8]) {
    let usual = std::mem::replace(&mut world.settings, low());
    for name in names {
        world.start(*name);
    }
    world.settings = usual;
}

fn put_large(world: &mut World, at: u8) -> CallId {
    let call = world.call(at, put(&key("large"), &"v".repeat(100_000), vec![]), None);
    world.pass(3);
    call
}

fn is_large(world: &World, call: CallId) -> bool {
    matches!(world.outcome(call), Some(Outcome::Value { entry, .. }) if entry.value.cbor().len() > 100_000)
}

fn is_refused(world: &World, call: CallId) -> bool {
    matches!(world.outcome(call), Some(Outcome::Failed { error: Error::TooLarge { limit: 1_024, .. } }))
}

fn has_large(world: &mut World, seat: u8) -> bool {
    let call = world.call(seat, peek(&key("large")), None);
    is_large(world, call)
}

fn assert_no_faulty_link(world: &World) {
    let is_faulty = world.closed.iter().any(|(_, reason)| matches!(reason, CloseReason::Faulty(_)));
    assert!(!is_faulty, "{:?}", world.closed);
}

/// A cluster that stores a large value, and whose seats have all been restarted with the low limits.
fn lowered() -> World {
    let mut world = World::new();
    put_large(&mut world, 1);
    start_low(&mut world, &[1, 2, 3]);
    world.link_all(&[1, 2, 3]);
    world.pass(3);
    world
}

#[test]
fn a_seat_with_lower_limits_votes_for_a_large_value() {
    let mut world = World::new();
    world.kill(2);
    start_low(&mut world, &[3]);
    world.link(1, 3);
    world.pass(3);
    let call = put_large(&mut world, 1);
    assert!(is_large(&world, call) && has_large(&mut world, 3));
    assert_no_faulty_link(&world);
}

#[test]
fn a_seat_with_lower_limits_catches_up_on_a_large_value_and_a_long_key() {
    let mut world = World::new();
    world.kill(3);
    put_large(&mut world, 1);
    let long = key(&"k".repeat(4_000));
    world.call(1, put(&long, "v", vec![]), None);
    world.pass(3);
    start_low(&mut world, &[3]);
    world.link_all(&[1, 2, 3]);
    world.pass(5);
    assert!(has_large(&mut world, 3) && world.knows(3, &long));
    assert_no_faulty_link(&world);
}

#[test]
fn a_new_store_inherits_a_value_above_the_limits_of_all_seats() {
    let mut world = lowered();
    let next = NextRoster::without(&world.status(1), world.holder(1, 3));
    world.kill(3);
    world.forget(3);
    assert!(world.change_roster(1, &next));
    start_low(&mut world, &[3]);
    world.link_all(&[1, 2, 3]);
    world.pass(10);
    assert!(has_large(&mut world, 3));
    assert_no_faulty_link(&world);
}

#[test]
fn a_client_with_lower_limits_reads_and_watches_a_large_value() {
    let mut world = lowered();
    start_low(&mut world, &[CLIENT]);
    world.link(CLIENT, 1);
    let calls = [get(&key("large")), watch(&key("large"))].map(|op| world.call(CLIENT, op, None));
    world.pass(3);
    assert!(calls.iter().all(|call| is_large(&world, *call)));
    assert_no_faulty_link(&world);
}

#[test]
fn a_new_write_above_the_lowered_limits_is_refused() {
    let mut world = lowered();
    world.start(CLIENT);
    world.link(CLIENT, 1);
    for at in [1, CLIENT] {
        let call = put_large(&mut world, at);
        assert!(is_refused(&world, call), "{:?}", world.outcome(call));
    }
    assert_no_faulty_link(&world);
}

#[test]
fn a_filled_frame_is_accepted_under_a_smaller_frame_limit() {
    let mut world = lowered();
    world.frame(2, 1, write_frame(&vec![Message::Receiving {}; 4_000]));
    assert_no_faulty_link(&world);
}
