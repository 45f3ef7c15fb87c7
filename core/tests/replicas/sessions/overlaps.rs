//! Heartbeats while the stores change: an owner that the next voters may suspect no longer relies on its sessions.

use paxoskv_core::wire::{Message, write_frame};
use paxoskv_core::{Epoch, NextRoster};

use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::World;

const OWNER: u8 = 9;

fn start_owner(world: &mut World, seats: [u8; 2]) {
    world.start(OWNER);
    seats.into_iter().for_each(|seat| world.link(OWNER, seat));
    world.open_session(OWNER);
    world.pass(1);
    assert!(world.is_answered(OWNER));
}

#[test]
fn a_removed_store_helps_an_owner_only_briefly() {
    needs!(OverlapsAreBrief, |world| {
        let mut world = world.begin();
        start_owner(&mut world, [1, 3]);
        let removed = world.holder(1, 3);
        let next = NextRoster::without(&world.status(1), removed);
        // Seat 3 never learns of the change.
        world.arrives = Some(|from, to, message| match (from, to) {
            (3, 1 | 2) | (1 | 2, 3) => false,
            (OWNER, 3) | (3, OWNER) => {
                matches!(
                    message,
                    Message::Heartbeat { .. }
                        | Message::HeartbeatAck { .. }
                        | Message::Ping { .. }
                        | Message::Pong { .. }
                )
            }
            (1, 2) => !matches!(message, Message::RelayedHeartbeat { .. }),
            _ => true,
        });
        assert!(world.change_roster(1, &next));
        world.pass_milliseconds(200);
        !world.is_answered(OWNER)
    });
}

#[test]
fn sealed_seats_are_no_quorum_while_the_others_can_still_vote() {
    needs!(SealedSeatsNeedBothQuorums, |mut world| {
        world.size = Some(5);
        (1..=5).for_each(|seat| world.start(seat));
        world.link_all(&[1, 2, 3, 4, 5]);
        world.pass(3);
        start_owner(&mut world, [1, 2]);
        // Seats 3, 4 and 5 vote for the change, but hear nothing else.
        world.arrives = Some(|from, to, message| {
            !(3..=5).contains(&to)
                || from == 1 && matches!(message, Message::Prepare { .. } | Message::Accept { .. })
        });
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
        world.pass_milliseconds(200);
        !world.is_answered(OWNER)
    });
}

#[test]
fn a_sealed_seat_grants_no_extension_that_it_has_learned_since() {
    let mut world = World::new();
    let next = NextRoster::without(&world.status(1), world.holder(1, 3));
    world.propose_roster(1, &next);
    world.pass_milliseconds(100);
    let frame = write_frame(&[Message::Heartbeat { number: 3 << 56, relay: Vec::new() }]);
    let sent = sent_by(&mut world, 1, |world| (0..2).for_each(|_| world.frame(2, 1, frame.clone())));
    assert!(world.stored(1, "$grace").is_some());
    // The voters of the new epoch have inherited nothing from that entry.
    let for_old_epoch = sent.iter().filter_map(|sent| match sent {
        Message::HeartbeatAck { terms, .. } if terms.epoch == Epoch(0) => Some(terms.suspend_after),
        _ => None,
    });
    assert_eq!(for_old_epoch.max(), Some(500));
}
