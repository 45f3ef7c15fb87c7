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

#[test]
fn it_loses_and_a_late_copy_cannot_win() {
    needs!(RecallHedgedSwaps, |world| {
        let (mut world, call, first) = start(world);
        world.arrives = None;
        hedge(&mut world);
        assert!(world.wins(2, swap(0, 1)));
        world.frame(4, 1, write_frame(&[first]));
        world.revision_of(call) == Some(0) && world.read(2) == Some(1)
    });
}

#[test]
fn a_copy_that_was_not_cancelled_cannot_win_after_the_loss() {
    let (mut world, call, first) = start(World::default());
    world.arrives = Some(|from, _, _| from != 1);
    world.frame(4, 1, write_frame(&[first]));
    world.arrives = Some(|_, _, message| !matches!(message, Message::Cancel { .. }));
    hedge(&mut world);
    world.pass(1);
    assert_eq!(world.revision_of(call), Some(0));
    assert!(world.wins(2, swap(0, 1)));
    world.pass(2);
    assert_eq!(world.read(2), Some(1));
}

#[test]
fn its_outcome_is_unknown_if_the_first_seat_stays_silent() {
    let (mut world, call, _) = start(World::default());
    hedge(&mut world);
    world.pass(10);
    assert!(matches!(world.outcome(call), Some(Outcome::Failed { error }) if error.code() == "Timeout"));
}
