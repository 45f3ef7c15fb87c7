//! Seat 3 is distant, forwards its swaps to seat 1, and counts the votes itself.

use paxoskv_core::wire::{Message, Op, write_frame};
use paxoskv_core::{Generation, NextRoster, Register, Roster, Seat};

use super::{SwapSteps, erasable, is_decision, swap, with_key};
use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, key, key_at, put};

fn with_distant_seat(world: World) -> World {
    let mut world = with_key(world);
    world.nodes.get_mut(&1).unwrap().assume_distant();
    world.arrives = Some(|_, _, message| !is_decision(message));
    world
}

fn is_vote(message: &Message) -> bool {
    matches!(message, Message::Voted { .. })
}

#[test]
fn a_shared_vote_counts_once_it_is_durable() {
    needs!(SharedVotesAreDurable, |world| {
        let mut world = with_distant_seat(world);
        world.hung_disks = vec![1, 3];
        let call = world.call(3, swap(0, 1), None);
        let has_waited = world.outcome(call).is_none();
        world.hung_disks = vec![1];
        world.pass_milliseconds(40);
        has_waited && world.has_won(call)
    });
}

#[test]
fn a_late_vote_does_not_count_for_the_next_revision() {
    needs!(SharedVotesByProposal, |world| {
        let mut world = with_distant_seat(world);
        let mut late = sent_by(&mut world, 2, |world| assert!(world.wins(3, swap(0, 1))));
        late.retain(is_vote);
        (world.hung_disks, world.slow_disk) = (vec![1, 2], Some(3));
        let call = world.call(3, swap(1, 2), None);
        world.frame(2, 3, write_frame(&late));
        world.pass_milliseconds(40);
        world.frame(2, 3, write_frame(&late));
        world.outcome(call).is_none()
    });
}

#[test]
fn flagged_votes_are_no_win() {
    needs!(SharedVotesHaveFlags, |world| {
        let mut world = with_distant_seat(world);
        assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
        let is_new = |id: &_| *id != key_at(1) && Roster::empty(3).home(id).get() == 1;
        let id = (0..).map(|n| key(&format!("{n}"))).find(is_new).unwrap();
        !world.wins(3, put(&id, "late", erasable().leases))
    });
}

#[test]
fn an_adopted_entry_is_not_shared_as_a_vote() {
    needs!(AdoptedVotesAreNotShared, |world| {
        let mut world = with_distant_seat(world);
        world.arrives = Some(|from, _, message| match message.register() {
            Some(register) => register.id != key_at(1),
            None => from != 3 || !matches!(message, Message::State { .. }),
        });
        world.call(1, swap(0, 1), None);
        let next = NextRoster::resized(&world.status(1), 3);
        assert!(world.change_roster(1, &next));
        let register = Register { id: key_at(1), generation: Generation(0) };
        let late = write_frame(&[Message::ShareVote { register, to: Seat::new(3).unwrap() }]);
        !sent_by(&mut world, 2, |world| world.frame(1, 2, late)).iter().any(is_vote)
    });
}
