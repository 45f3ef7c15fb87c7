//! Writes whose entry is erased before their seat has learned the outcome.

use std::time::Duration;

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{CallId, Entry, Error, Generation, Lease, NextRoster, Register, RequestId};

use super::{SwapSteps, erasable, is_decision, retry, swap, version, with_key};
use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, key_at, peek};

fn end() -> Op {
    Op::End { lease: erasable().leases.remove(0) }
}

fn is_about_key(message: &Message) -> bool {
    matches!(message, Message::Accept { register, .. } | Message::Decided { register, .. } if register.id == key_at(1))
        || matches!(message, Message::DecidedRevision { .. } | Message::Chosen { .. } | Message::Voted { .. })
}

/// Seat 3 forwards a swap, which seats 1 and 2 choose. Only seat 1 learns that, and returns the value.
fn swap_unnoticed(world: &mut World) -> CallId {
    world.arrives = Some(|_, to, message| !is_decision(message) && (to != 3 || !is_about_key(message)));
    let call = world.call(3, swap(0, 1), None);
    let peek = world.call(1, peek(&key_at(1)), None);
    assert_eq!((world.revision_of(peek), world.outcome(call)), (Some(1), None));
    call
}

/// Seat 1 proposes a swap that reaches no other seat.
fn swap_unheard() -> (World, CallId) {
    let mut world = with_key(World::default());
    world.arrives = Some(|_, _, message| match message {
        Message::Accept { register, .. } | Message::PrepareRevision { register, .. } => {
            register.id != key_at(1)
        }
        _ => true,
    });
    let call = world.call(1, swap(0, 1), None);
    (world, call)
}

fn is_told_of_loss(world: &World, call: CallId) -> bool {
    matches!(world.outcome(call), Some(Outcome::Absent { .. }))
}

#[test]
fn a_swap_that_another_seat_has_learned_wins_although_its_entry_has_ended() {
    let mut world = with_key(World::default());
    let call = swap_unnoticed(&mut world);
    world.arrives = None;
    assert!(world.wins(2, end()));
    assert!(world.has_won(call) && world.revision_of(call) == Some(1));
    assert_eq!(world.read(3), None);
}

#[test]
fn a_swap_that_no_seat_has_learned_finds_the_key_vacant() {
    assert_unlearned_swap_loses(with_key(World::default()));
}

fn assert_unlearned_swap_loses(mut world: World) {
    world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
    let call = world.call(1, swap(0, 1), None);
    world.arrives = None;
    assert!(world.wins(2, end()));
    assert!(is_told_of_loss(&world, call));
}

#[test]
fn a_compaction_does_not_hide_a_loss() {
    let (mut world, call) = swap_unheard();
    let same_seats = NextRoster::resized(&world.status(2), 3);
    assert!(world.change_roster(2, &same_seats));
    assert_eq!(world.outcome(call), None);
    assert!(world.wins(2, end()));
    assert!(is_told_of_loss(&world, call));
}

#[test]
fn a_quorum_without_the_receipt_shows_no_loss() {
    needs!(InquiriesAskAllSeats, |world| {
        let mut world = with_key(world);
        let call = swap_unnoticed(&mut world);
        world.arrives = Some(|from, _, _| from != 1);
        assert!(world.wins(2, end()));
        world.pass(3);
        matches!(world.outcome(call), Some(Outcome::Failed { error }) if error.code() == "LeaseEnded")
    });
}

/// Seats 3 and 2 end the entry. Seat 1 has no working link to seat 3, and misses that.
fn end_unnoticed() -> World {
    let mut world = with_key(World::default());
    world.arrives = Some(|from, to, message| from + to != 4 && (to != 1 || message.register().is_none()));
    assert!(world.wins(3, end()));
    let peek = world.call(1, peek(&key_at(1)), None);
    assert_eq!(world.revision_of(peek), Some(0));
    world
}

#[test]
fn a_quorum_that_abstains_shows_a_loss() {
    let mut world = end_unnoticed();
    world.arrives = Some(|from, to, _| from + to != 4);
    let call = world.finish(1, swap(0, 1));
    assert!(is_told_of_loss(&world, call));
}

#[test]
fn a_quorum_that_abstains_shows_the_loss_of_a_retry() {
    let mut world = end_unnoticed();
    world.arrives = Some(|from, to, _| from != 1 && to != 1);
    world.call(1, swap(0, 1), None);
    let call = world.finish(2, retry(0, 1));
    assert!(is_told_of_loss(&world, call));
}

#[test]
fn a_store_that_has_dropped_a_vote_does_not_abstain() {
    needs!(VotersDoNotAbstain, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        assert!(world.wins(2, end()));
        let call = world.finish(3, retry(0, 1));
        !is_told_of_loss(&world, call)
    });
}

#[test]
fn a_home_seat_that_has_shared_its_vote_does_not_abstain() {
    needs!(CountedVotesAreVotes, |world| {
        let mut world = with_key(world);
        world.nodes.get_mut(&1).unwrap().assume_distant();
        // Seat 3 forwards a swap, and chooses it with its own vote and that of seat 1. Seat 1 gets no vote.
        world.arrives = Some(|_, to, message| {
            to != 2 && (to != 1 || matches!(message, Message::Forward { .. })) && !is_decision(message)
        });
        assert!(world.wins(3, swap(0, 1)));
        world.kill(3);
        world.arrives = Some(|_, _, message| match message {
            Message::Accept { register, .. } => register.id != key_at(1),
            _ => true,
        });
        let call = world.call(1, retry(0, 1), None);
        assert!(world.wins(2, end()));
        world.pass(3);
        matches!(world.outcome(call), Some(Outcome::Failed { error }) if error.code() == "LeaseEnded")
    });
}

#[test]
fn an_abstention_is_no_part_of_a_later_quorum() {
    needs!(RepliesAreOfOneRoster, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, to, message| to != 1 && !is_decision(message));
        assert!(world.wins(3, swap(0, 1)));
        world.arrives = Some(|from, to, message| match message {
            Message::ReadReply { .. } => false,
            _ => from != 3 && to != 3,
        });
        assert!(world.wins(2, end()));
        let call = world.call(1, retry(0, 1), None);
        let alone = NextRoster::resized(&world.status(1), 1);
        assert!(world.outcome(call).is_none() && world.change_roster(1, &alone));
        matches!(world.outcome(call), Some(Outcome::Failed { error }) if error.code() == "LeaseEnded")
    });
}

#[test]
fn a_store_does_not_abstain_for_an_earlier_epoch() {
    needs!(AbstentionsEndWithEpoch, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, to, message| to != 1 && !is_decision(message));
        assert!(world.wins(3, swap(0, 1)));
        world.kill(3);
        world.arrives = None;
        assert!(world.wins(2, end()));
        // Seat 1 has not voted, and is a quorum by itself afterwards.
        let alone = NextRoster::resized(&world.status(1), 1);
        assert!(world.change_roster(1, &alone));
        let call = world.finish(1, retry(0, 1));
        !is_told_of_loss(&world, call)
    });
}

#[test]
fn a_seat_that_has_restarted_cannot_rule_out_a_win() {
    needs!(InquiriesEndWithTerm, |world| {
        let mut world = with_key(world);
        let call = swap_unnoticed(&mut world);
        world.arrives = Some(|_, _, message| !matches!(message, Message::PrepareRevision { .. }));
        world.kill(1);
        world.start(1);
        world.link_all(&[1, 2, 3]);
        assert!(world.wins(2, end()));
        world.outcome(call).is_some() && !is_told_of_loss(&world, call)
    });
}

#[test]
fn a_seat_that_has_only_linked_again_can_rule_out_a_win() {
    let (mut world, call) = swap_unheard();
    world.unlink(1, 3);
    world.link(1, 3);
    assert!(world.wins(2, end()));
    assert!(is_told_of_loss(&world, call));
}

#[test]
fn retry_of_a_winner_is_not_told_of_a_loss_after_the_end() {
    needs!(UnknownAfterEnd, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        assert!(world.wins(2, end()));
        let call = world.finish(3, retry(0, 1));
        let is_unknown = world.outcome(call) == Some(&Outcome::Failed { error: Error::LeaseEnded });
        assert!(is_unknown || is_told_of_loss(&world, call));
        is_unknown
    });
}

#[test]
fn late_vote_does_not_reveal_a_swap_that_has_lost() {
    needs!(InquiriesCloseTheRegister, |world| {
        let mut world = with_key(world);
        // Seat 1 proposes the swap of seat 3. After that, it receives only the inquiry.
        world.arrives = Some(|_, to, message| match message {
            Message::Read { asked, .. } if to == 1 => !asked.is_empty(),
            _ if to == 1 => matches!(message, Message::Forward { .. }),
            _ => to != 3 || !is_about_key(message),
        });
        let mut call = None;
        let sent = sent_by(&mut world, 2, |world| call = Some(world.call(3, swap(0, 1), None)));
        let vote = sent.into_iter().find(|message| matches!(message, Message::Accepted { .. })).unwrap();
        assert!(world.wins(2, end()));
        assert!(is_told_of_loss(&world, call.unwrap()));
        world.frame(2, 1, write_frame(&[vote]));
        let peek = world.call(1, peek(&key_at(1)), None);
        world.revision_of(peek) != Some(1)
    });
}

#[test]
fn a_swap_that_began_after_an_erase_does_not_win_through_another_ballot() {
    needs!(NoVotesAfterAnEnd, |world| {
        let mut world = with_key(world);
        // Seats 3 and 2 choose the end, and only seat 3 learns that. Seat 2 has promised a ballot before.
        world.arrives = Some(|from, to, message| match message {
            Message::Prepare { .. } | Message::Accept { .. } => (from, to) == (3, 2),
            message => matches!(message, Message::Promise { .. } | Message::Accepted { .. }),
        });
        let (_, prepare) =
            world.capture(2, retry(0, 9), |message| matches!(message, Message::PrepareRevision { .. }));
        world.frame(2, 3, write_frame(&[Message::Isolated {}]));
        assert!(world.wins(3, end()));
        let call = world.call(1, swap(0, 1), None);
        world.arrives = Some(|from, to, _| from != 3 && to != 3);
        world.frame(2, 1, write_frame(&[prepare]));
        world.arrives = None;
        world.pass(3);
        is_told_of_loss(&world, call)
    });
}

#[test]
fn a_put_whose_entry_was_erased_has_won() {
    let mut world = World::default().begin();
    world.arrives = Some(|_, to, message| to != 3 || !is_about_key(message));
    let entry = erasable().into_mutable();
    let call = world.call(3, Op::Put { id: key_at(1), entry, within: None, turn: None }, None);
    assert_eq!((world.read(2), world.outcome(call)), (Some(0), None));
    assert!(world.wins(2, end()));
    assert_eq!(world.outcome(call), Some(&Outcome::Erased { generation: Generation(0) }));
}

#[test]
fn a_put_that_may_have_won_does_not_go_on_to_the_next_generation() {
    let mut world = World::default().begin();
    world.arrives = Some(|_, to, message| to != 3 || !is_about_key(message));
    let (mut entry, parent) = (erasable().into_mutable(), Lease::own_latch(RequestId([7; 16])));
    entry.leases.push(parent.clone());
    let call = world.call(3, Op::Put { id: key_at(1), entry, within: None, turn: None }, None);
    world.arrives = Some(|_, to, _| to != 3);
    assert!(world.wins(2, Op::End { lease: parent }));
    world.arrives = None;
    let register = Register { id: key_at(1), generation: Generation(0) };
    let stale = write_frame(&[Message::Stale { register, generation: Generation(1) }]);
    let sent = sent_by(&mut world, 3, |world| world.frame(1, 3, stale));
    let is_proposal =
        |message: &Message| matches!(message, Message::Forward { register, .. } if register.id == key_at(1));
    assert!(!sent.iter().any(is_proposal));
    assert_eq!(world.outcome(call), Some(&Outcome::Failed { error: Error::LeaseEnded }));
}

#[test]
fn erased_put_is_not_chosen_again() {
    needs!(PutsInquireFirst, |world| {
        let mut world = world.begin();
        world.arrives = Some(|_, to, message| to != 3 || !is_about_key(message));
        let entry = erasable().into_mutable();
        world.call(3, Op::Put { id: key_at(1), entry, within: None, turn: None }, None);
        assert_eq!(world.read(2), Some(0));
        // Only seat 2 learns the end. Seat 3 finds out no more than that the generation is over.
        world.arrives = Some(|_, to, message| to != 3 && !is_decision(message));
        assert!(world.wins(2, end()));
        world.arrives = None;
        let register = |generation| Register { id: key_at(1), generation: Generation(generation) };
        let stale = write_frame(&[Message::Stale { register: register(0), generation: Generation(1) }]);
        let sent = sent_by(&mut world, 1, |world| world.frame(2, 3, stale));
        !sent.iter().any(
            |message| matches!(message, Message::Decided { register: chosen, .. } if *chosen == register(1)),
        )
    });
}

#[test]
fn the_horizon_of_compacted_keys_does_not_hide_a_loss() {
    let mut world = World::default();
    (world.settings.keep_names, world.settings.keep_names_for) = (1, Duration::from_secs(2));
    let mut world = with_key(world);
    let (id, request) = (key_at(2), RequestId([7; 16]));
    let entry = Entry { request, leases: vec![Lease::own_latch(request)], ..erasable() }.into_mutable();
    assert!(world.wins(2, Op::Put { id: id.clone(), entry, within: None, turn: None }));
    let erase = |is_retry| Op::Swap {
        id: id.clone(),
        expected: version(0),
        value: None,
        request: RequestId([8; 16]),
        is_retry,
    };
    assert!(world.wins(2, erase(false)));
    world.pass(20);
    let late = world.finish(2, erase(true));
    assert_eq!(world.outcome(late), Some(&Outcome::Forgotten {}));
    assert_unlearned_swap_loses(world);
}

#[test]
fn a_put_whose_latch_a_compaction_has_ended_has_not_won() {
    needs!(RetiredLatchesShowNoWin, |mut world| {
        (world.settings.keep_names, world.settings.keep_names_for) = (10, Duration::from_secs(2));
        let mut world = world.begin();
        world.arrives = Some(|_, _, message| match message {
            Message::Forward { register, .. } | Message::Prepare { register, .. } => register.id != key_at(1),
            _ => true,
        });
        let name = |n: u32| RequestId([&b"pkv-issuer-1"[..], &n.to_be_bytes()].concat().try_into().unwrap());
        let entry = Entry { request: name(2), leases: vec![Lease::own_latch(name(2))], ..erasable() };
        let call = world.call(
            3,
            Op::Put { id: key_at(1), entry: entry.into_mutable(), within: None, turn: None },
            None,
        );
        for n in [1, 2_000] {
            assert!(world.wins(1, Op::End { lease: Lease::own_latch(name(n)) }));
        }
        world.pass(200);
        world.outcome(call) == Some(&Outcome::Failed { error: Error::LeaseEnded })
    });
}
