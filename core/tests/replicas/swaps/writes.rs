//! A swap takes effect at most once, and its caller learns whether it did.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{Generation, SwapId};

use super::{SwapSteps, erasable, is_decision, retry, swap, with_entry, with_key};
use crate::rules::{greet, needs, sent_by};
use paxoskv_support::stepped::{World, key_at};

fn retry_after_a_later_swap_wins(world: World) -> bool {
    let mut world = with_key(world);
    world.arrives =
        Some(|_, to, message| to != 3 && !matches!(message, Message::DecidedRevision { revision: 1, .. }));
    assert!(world.wins(1, swap(0, 1)) && world.wins(1, swap(1, 2)));
    world.kill(1);
    world.arrives = None;
    assert!(!world.wins(3, retry(0, 7)));
    world.wins(3, retry(0, 1))
}

#[test]
fn a_retry_finds_its_receipt() {
    needs!(KeepReceipts, retry_after_a_later_swap_wins);
    needs!(LearnBeforeNextVote, retry_after_a_later_swap_wins);
}

#[test]
fn a_retry_that_overtakes_the_first_try_has_the_same_result() {
    needs!(ReceiptsAfterNext, |world| {
        let mut world = with_key(world);
        world.wins(2, retry(0, 1)) == world.wins(1, swap(0, 1))
    });
}

#[test]
fn a_retry_is_not_told_that_it_lost_while_the_first_try_can_still_win() {
    let mut world = with_key(World::default());
    let call = world.finish(2, retry(1, 2));
    assert!(matches!(world.outcome(call), Some(Outcome::Failed { error }) if error.code() == "Timeout"));
}

#[test]
fn a_retry_is_not_applied_again() {
    needs!(BindToRevision, |world| {
        let mut world = with_key(world);
        assert!(world.wins(1, swap(0, 1)) && world.wins(1, retry(0, 1)));
        world.read(2) == Some(1)
    });
}

fn lost_response_is_repeated(world: World, repeats_frame: bool) -> bool {
    let mut world = with_key(world);
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.arrives = Some(|_, to, _| to != 4);
    let (call, request) = world.capture(4, swap(0, 1), |message| matches!(message, Message::Request { .. }));
    assert!(world.wins(1, swap(1, 2)));
    world.arrives = None;
    if repeats_frame {
        world.frame(4, 1, write_frame(&[request]));
    }
    world.pass(3);
    world.has_won(call)
}

#[test]
fn an_observer_learns_of_its_win_although_the_response_is_lost() {
    needs!(RetriesAreMarked, |world| lost_response_is_repeated(world, false));
    needs!(RetriesAreMarked, |world| lost_response_is_repeated(world, true));
}

#[test]
fn a_swap_after_the_end_of_a_lease_does_not_win() {
    needs!(SwapMustBeInForce, |world| {
        let mut world = with_key(world);
        let call = world.swap_after_end();
        world.pass(2);
        matches!(world.outcome(call), Some(Outcome::Absent { .. }))
    });
}

#[test]
fn the_flagged_vote_of_an_older_seat_is_no_win() {
    needs!(SwapMustBeInForce, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, _, _| false);
        let (call, accept) =
            world.capture(1, swap(0, 1), |message| matches!(message, Message::Accept { .. }));
        let Message::Accept { query, .. } = accept else { unreachable!() };
        world.frame(2, 1, write_frame(&[Message::Accepted { query, flagged: true }]));
        world.outcome(call).is_none()
    });
}

#[test]
fn round_zero_does_not_overwrite_a_chosen_revision() {
    needs!(HomeOncePerRevision, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Accepted { .. }));
        let chosen = world.call(1, swap(0, 1), None);
        world.cancel(1, chosen);
        world.pass_milliseconds(800);
        world.arrives = None;
        !world.wins(1, swap(0, 2))
    });
}

#[test]
fn a_late_decision_does_not_count_for_the_next_revision() {
    needs!(DecidedByRevision, |world| {
        let mut world = with_key(world);
        let (_, decided) = world.capture(1, swap(0, 1), is_decision);
        world.arrives = Some(|_, _, _| false);
        let unchosen = world.call(1, swap(1, 2), None);
        world.frame(2, 1, write_frame(&[decided]));
        !world.has_won(unchosen)
    });
}

#[test]
fn a_swap_wins_at_a_seat_that_has_missed_its_version() {
    needs!(ReadWhenBehind, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        world.wins(3, swap(1, 2))
    });
}

#[test]
fn a_write_once_entry_is_not_swapped() {
    needs!(WriteOnceStays, |world| !with_entry(world, erasable()).wins(1, swap(0, 1)));
}

#[test]
fn a_swap_at_the_home_seat_takes_one_round_trip() {
    let mut world = with_key(World::default());
    let before = world.sent.0;
    assert!(world.wins(1, swap(0, 1)));
    assert_eq!(world.sent.0 - before, 6, "Accept, Accepted and DecidedRevision for each other seat");
}

#[test]
fn a_seat_that_cannot_fetch_the_previous_revision_causes_no_storm() {
    let mut world = with_key(World::default());
    world.arrives = Some(|_, to, _| to != 3);
    assert!(world.wins(1, swap(0, 1)));
    world.kill(2);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Chosen { .. }));
    let before = world.sent.0;
    let call = world.call(1, swap(1, 2), None);
    assert!(world.sent.0 - before < 10);
    world.arrives = None;
    world.pass(3);
    assert!(world.has_won(call));
}

fn with_id(mut op: Op, id: SwapId) -> Op {
    if let Op::Swap { request, .. } = &mut op {
        *request = id.into();
    }
    op
}

#[test]
fn an_abandoned_swap_that_wins_late_keeps_the_receipt_of_the_next() {
    needs!(ReceiptsOnlyRise, |world| {
        let (mut world, abandoned) = (with_key(world), SwapId::first([5; 16]));
        assert!(world.wins(1, with_id(swap(0, 1), abandoned.next())));
        assert!(world.wins(1, with_id(swap(1, 2), abandoned)));
        world.wins(3, with_id(retry(0, 1), abandoned.next()))
    });
}

#[test]
fn a_repeated_frame_does_not_run_a_mutable_put_that_may_have_been_refused() {
    let mut world = World::new();
    greet(&mut world, 2, |hello| hello.claim = None);
    let op =
        Op::Put { id: key_at(1), entry: erasable().into_mutable(), within: Some(Generation(0)), turn: None };
    let frame = write_frame(&[Message::Request { number: 1, op, patience: None }]);
    world.frame(4, 2, frame.clone());
    let sent = sent_by(&mut world, 2, |world| world.frame(4, 2, frame));
    assert!(matches!(*sent, [Message::Response { outcome: Outcome::Moved { .. }, .. }]), "{sent:?}");
}

#[test]
fn swaps_of_one_key_start_no_early_pulls() {
    let mut world = with_key(World::default());
    world.log = Some(Vec::new());
    let mut id = SwapId::first([1; 16]);
    for revision in 0..1_000 {
        let mut op = swap(revision, 1);
        if let Op::Swap { request, .. } = &mut op {
            (*request, id) = (id.into(), id.next());
        }
        let call = world.call(1, op, None);
        assert!(world.has_won(call));
    }
    assert!(!world.log.iter().flatten().any(|(_, message)| matches!(message, Message::Pull { .. })));
}
