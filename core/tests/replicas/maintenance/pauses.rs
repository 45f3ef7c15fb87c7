//! When a seat takes part in the pause of a backup or a compaction.

use paxoskv_core::Opening;
use paxoskv_core::paxos::QueryId;
use paxoskv_core::wire::{Message, write_frame};
use paxoskv_support::stepped::{World, key_at, put};

/// Seat 2 requests a pause that it never continues. Returns whether seat 1 acknowledges it.
fn starts_pause(world: &mut World, number: u64) -> bool {
    let query = QueryId { opening: Opening(1), number };
    world.log = Some(Vec::new());
    world.frame(2, 1, write_frame(&[Message::Pause { query, step: 1 }]));
    world.pass_milliseconds(100);
    world.log.take().unwrap().iter().any(|sent| matches!(sent, (1, Message::Paused { .. })))
}

#[test]
fn refusal_after_a_timeout_follows_the_current_pace() {
    let mut world = World::new();
    // A round trip takes a second, so a pause times out after ten.
    world.distant = Some((1, 500));
    world.pass(5);
    assert!(starts_pause(&mut world, 1_000));
    let write = world.call(1, put(&key_at(1), "value", vec![]), None);
    world.pass(9);
    assert!(!world.has_value(write), "the timeout should follow the slow pace");
    world.pass(3);
    assert!(world.has_value(write), "the pause should have timed out");
    assert!(!starts_pause(&mut world, 1_001));

    // At the slow pace, the refusal would last another eight seconds.
    world.distant = None;
    world.pass(5);
    assert!(starts_pause(&mut world, 1_002));
}
