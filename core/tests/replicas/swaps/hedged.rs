//! An observer, node 4, hedges a swap of a version that the key has not reached.

use paxoskv_core::CallId;
use paxoskv_core::wire::{Message, Outcome, write_frame};

use super::{SwapSteps, swap, with_key};
use crate::rules::needs;
use paxoskv_support::stepped::World;

/// Also returns the first request, which has not reached seat 1.
fn start(world: World) -> (World, CallId, Message) {
    let mut world = with_key(world);
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(2);
    world.arrives = Some(|from, to, _| (from, to) != (4, 1));
    let (call, first) = world.capture(4, swap(1, 9), |message| matches!(message, Message::Request { .. }));
    (world, call, first)
}

fn hedge(world: &mut World) {
    world.frame(1, 4, write_frame(&[Message::Isolated {}]));
    assert_eq!(world.hedged(), 1);
    world.pass_milliseconds(100);
}

fn is_unknown(world: &World, call: CallId) -> bool {
    matches!(world.outcome(call), Some(Outcome::Failed { error }) if error.code() == "Timeout")
}

#[test]
fn its_outcome_is_unknown_while_a_copy_can_win() {
    needs!(UnknownBeforeVersion, |world| {
        let (mut world, call, first) = start(world);
        hedge(&mut world);
        let has_lost = matches!(world.outcome(call), Some(Outcome::Value { won: false, .. }));
        assert!(has_lost || is_unknown(&world, call));
        world.arrives = None;
        assert!(world.wins(2, swap(0, 1)));
        world.frame(4, 1, write_frame(&[first]));
        world.pass(2);
        assert_eq!(world.read(2), Some(2), "the copy has won");
        !has_lost
    });
}
