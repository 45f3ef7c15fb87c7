//! A write or a request that belongs to something else must not be counted for what happens now.

use paxoskv_core::paxos::QueryId;
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{Epoch, Generation, Lease, NextRoster, Opening, Register};

use crate::rules::needs;
use paxoskv_support::stepped::{World, key, key_at, put};

/// Lets seat 1's slow disk confirm writes until it has begun the one that says it votes in this epoch.
fn until_writing_vote(world: &mut World, epoch: u64) {
    let is_writing = (0..100).any(|_| {
        world.pass_milliseconds(20);
        world.voted_in(1) == Some(Epoch(epoch))
    });
    assert!(is_writing);
}

/// If the removed seats left earlier, a crash of seat 1 would leave nobody to take over from.
#[test]
fn removed_seats_stay_until_the_vote_in_the_latest_epoch_is_durable() {
    needs!(OwnStateByEpoch, |world| {
        let mut world = world.begin();
        world.slow_disk = Some(1);
        for (size, epoch) in [(3, 1), (1, 2)] {
            let next = NextRoster::resized(&world.status(2), size);
            let change = world.propose_roster(2, &next);
            assert!(world.has_value(change));
            until_writing_vote(&mut world, epoch);
        }
        let stayed = world.refused.is_empty();
        world.pass(2);
        assert_eq!(world.refused, [2, 3]);
        stayed
    });
}

/// Removes the store in seat 3. One of its messages arrives at the other seats once they vote under the new roster.
fn after_late_message_of_removed_store(world: World, late: fn(QueryId) -> Message) -> World {
    let mut world = world.begin();
    // They keep the removed store linked until each knows that the other votes.
    world.arrives = Some(|_, _, message| !matches!(message, Message::State { votes: true, .. }));
    let next = NextRoster::without(&world.status(1), world.holder(1, 3));
    assert!(world.change_roster(1, &next));
    for seat in [1, 2] {
        assert!(world.are_linked(3, seat));
        world.frame(3, seat, write_frame(&[late(QueryId { opening: Opening(2), number: 1 })]));
    }
    world.arrives = None;
    world
}

#[test]
fn a_removed_store_cannot_pause_the_cluster() {
    needs!(CurrentHolderOnly, |world| {
        let mut world = after_late_message_of_removed_store(world, |query| Message::Pause { query, step: 1 });
        let put = world.call(1, put(&key_at(1), "value", Vec::new()), None);
        world.has_value(put)
    });
}

#[test]
fn a_removed_store_cannot_fence_off_its_successor() {
    needs!(CurrentHolderOnly, |world| {
        let mut world = after_late_message_of_removed_store(world, |query| Message::Fence { query });
        world.kill(3);
        world.forget(3);
        world.start(3);
        world.link_all(&[1, 2, 3]);
        world.pass(3);
        let put = world.call(3, put(&key_at(3), "value", Vec::new()), None);
        world.pass(10);
        world.has_value(put)
    });
}

#[test]
fn a_closed_session_ends_although_a_clients_request_to_end_it_times_out() {
    needs!(OwnEndsAreSeparate, |world| {
        let mut world = world.begin();
        world.open_session(1);
        let session = world.session.unwrap();
        let held = world.call(1, put(&key("lock"), "holder", vec![session.lease()]), None);
        assert!(world.has_value(held));

        world.kill(2);
        world.kill(3);
        let steal = world.call(1, Op::End { lease: session.lease() }, Some(1));
        world.close_session(1, session);
        world.pass(2);
        assert!(matches!(world.outcome(steal), Some(Outcome::Failed { .. })));

        world.start(2);
        world.link(1, 2);
        world.pass(10);
        !world.knows(1, &key("lock"))
    });
}

/// Only a faulty peer can name this generation. It has no successor to move on to.
#[test]
fn an_ended_entry_in_the_last_generation_does_not_hang_the_node() {
    let mut world = World::new();
    let latch = Lease::Latch { nonce: [1; 16] };
    world.call(1, Op::End { lease: latch.clone() }, None);
    let Op::Put { id, entry, .. } = put(&key("last"), "value", vec![latch]) else { unreachable!() };
    let register = Register { id, generation: Generation(u64::MAX) };
    let messages = [
        Message::Chosen { register, entry },
        Message::Request { number: 1, op: Op::Get { id: key("last") }, patience: Some(100) },
    ];
    world.arrives = Some(|_, _, message| !matches!(message, Message::Read { .. }));
    world.frame(2, 1, write_frame(&messages));
    assert!(world.status(1).quorum);
}

/// That peer has the `Hello` of the old epoch, and would ignore this seat's queries until the next one.
#[test]
fn a_new_epoch_is_announced_to_a_peer_whose_hello_is_late() {
    let mut world = World::new();
    world.kill(3);
    let next = NextRoster::resized(&world.status(1), 3);
    assert!(world.change_roster(1, &next));
    world.start(3);
    world.arrives = Some(|from, to, _| (from, to) != (2, 3));
    world.link(2, 3);
    world.log = Some(Vec::new());
    world.link(1, 3);
    let is_new =
        |sent: &&(u8, Message)| matches!(sent, (3, Message::Hello { hello }) if hello.epoch == Epoch(1));
    assert_eq!(world.log.iter().flatten().filter(is_new).count(), 2, "one for each link");
}
