//! Scans of the keys that are attached to a session.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{CallId, Epoch, Incarnation, NextRoster, NodeId, SessionId};

use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::World;

fn scan(world: &mut World) -> CallId {
    let session = SessionId { incarnation: Incarnation { node: NodeId([9; 16]), boot: 0 }, n: 0 };
    world.call(1, Op::Attached { session, after: None }, None)
}

fn is_listed(world: &World, call: CallId) -> bool {
    matches!(world.outcome(call), Some(Outcome::Attached { .. }))
}

#[test]
fn a_reply_of_the_previous_epoch_completes_no_quorum() {
    needs!(ScansOfOneEpoch, |world| {
        let mut world = world.begin();
        world.arrives = Some(|_, _, message| !matches!(message, Message::Scanned { .. }));
        let mut call = CallId(0);
        let delayed = sent_by(&mut world, 2, |world| call = scan(world));
        assert!(matches!(*delayed, [Message::Scanned { epoch: Epoch(0), .. }]));
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
        world.frame(2, 1, write_frame(&delayed));
        let has_waited = world.outcome(call).is_none();
        world.arrives = None;
        world.pass(3);
        has_waited && is_listed(&world, call)
    });
}

/// The batch shows that no other process has opened the store and voted since.
#[test]
fn replies_wait_for_the_disk() {
    fn waits_for(world: World, seat: u8) -> bool {
        let mut world = world.begin();
        world.kill(3);
        world.slow_disk = Some(seat);
        let call = scan(&mut world);
        let has_waited = world.outcome(call).is_none();
        world.pass(1);
        has_waited && is_listed(&world, call)
    }
    needs!(PersistBeforeAnswer, |world| waits_for(world, 1));
    needs!(PersistBeforeAnswer, |world| waits_for(world, 2));
}
