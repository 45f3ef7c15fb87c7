//! Updates, and the swaps that stand for several of them.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{Entry, Generation, RequestId, SwapId, Value};

use super::{erasable, is_decision, swap, version, with_key};
use crate::rules::{needs, sent_by};
use crate::stepped::{World, get, key_at, peek};

fn update(revision: u64, value: u8, skipped: u16, is_retry: bool) -> Op {
    let (request, value) = (RequestId([value; 16]), Value::new(&value).unwrap());
    Op::Update { id: key_at(1), expected: version(revision), value, request, is_retry, skipped }
}

#[test]
fn a_combined_swap_does_not_overwrite_a_chosen_revision() {
    needs!(RegistersByFirstRevision, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, to, _| to != 1);
        assert!(world.wins(2, swap(0, 1)));
        world.arrives = None;
        !world.wins(1, update(0, 2, 2, false))
    });
}

#[test]
fn a_skipped_revision_cannot_be_swapped() {
    let mut world = with_key(World::default());
    assert!(world.wins(2, update(0, 1, 2, false)));
    assert_eq!([1, 2, 3].map(|seat| world.format(seat)), [7; 3]);
    assert_eq!([1, 2, 3].map(|revision| world.wins(3, swap(revision, 2))), [false, false, true]);
}

#[test]
fn a_retried_update_learns_that_it_has_won() {
    needs!(HintsFollowALoss, |world| {
        let mut world = with_key(world);
        assert!(world.wins(1, update(0, 1, 2, false)) && world.wins(1, swap(3, 2)));
        let retry = world.finish(3, update(0, 1, 2, true));
        world.has_won(retry) && world.revision_of(retry) == Some(3)
    });
}

#[test]
fn an_update_finds_the_key_vacant_before_its_seat_has_learned_the_erase() {
    let mut world = with_key(World::default());
    world.arrives = Some(|_, _, message: &Message| !is_decision(message));
    assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
    let call = world.finish(1, update(0, 1, 0, false));
    assert!(matches!(world.outcome(call), Some(Outcome::Absent { .. })));
}

#[test]
fn a_hedged_update_of_an_erased_entry_finds_the_key_vacant() {
    for is_overwritten in [false, true] {
        let mut world = with_key(World::default());
        assert!(!is_overwritten || world.wins(1, swap(0, 2)));
        assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
        world.kill(1);
        let call = world.finish(3, update(0, 1, 0, true));
        assert!(matches!(world.outcome(call), Some(Outcome::Absent { .. })));
    }
}

#[test]
fn an_update_that_won_before_an_erase_is_not_told_that_it_lost() {
    needs!(VotersHaveNoAlibi, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
        let call = world.finish(3, update(0, 1, 0, true));
        matches!(world.outcome(call), Some(Outcome::Failed { .. }))
    });
}

#[test]
fn a_write_finds_the_key_vacant_although_its_seat_has_missed_the_erase_and_another_has_failed() {
    for at in [1, 3] {
        for (is_learned, op) in
            [(true, update(0, 1, 0, false)), (false, update(0, 1, 0, false)), (true, swap(0, 1))]
        {
            let mut world = with_key(World::default());
            world.unlink(2, at);
            if !is_learned {
                world.arrives = Some(|_, _, message| !is_decision(message));
            }
            assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
            world.kill(2);
            world.arrives = None;
            // The home seat votes for a plain swap at once, and the failed seat might have too.
            let is_uncertain = at == 1 && matches!(op, Op::Swap { .. });
            let call = world.finish(at, op);
            match (is_uncertain, world.outcome(call)) {
                (true, Some(Outcome::Failed { error })) => assert_eq!(error.code(), "LeaseEnded"),
                (false, Some(Outcome::Absent { .. })) => {}
                other => panic!("{other:?} {at} {is_learned}"),
            }
        }
    }
}

#[test]
fn round_zero_is_used_up_although_the_home_seat_has_not_voted() {
    needs!(DeferredVotesUseRoundZero, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Accept { .. }));
        let (first, late) =
            world.capture(1, update(0, 1, 0, false), |message| matches!(message, Message::Accept { .. }));
        world.cancel(1, first);
        world.pass(2);
        world.frame(1, 2, write_frame(&[late]));
        world.arrives = Some(|_, to, message| {
            to != 2 || is_decision(message) || matches!(message, Message::Chosen { .. })
        });
        assert!(world.wins(1, update(0, 2, 0, false)));
        let [one, two] = [1, 2].map(|seat| world.call(seat, peek(&key_at(1)), None));
        world.outcome(one) == world.outcome(two)
    });
}

#[test]
fn an_update_that_won_by_shared_votes_is_not_told_that_it_lost() {
    needs!(VotersHaveNoAlibi, |world| {
        let mut world = with_key(world);
        world.nodes.get_mut(&1).unwrap().assume_distant();
        world.arrives = Some(|_, to, message| to != 2 && !matches!(message, Message::Accepted { .. }));
        assert!(world.wins(3, update(0, 1, 0, false)));
        world.kill(3);
        world.arrives = None;
        assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
        let call = world.finish(2, update(0, 1, 0, true));
        matches!(world.outcome(call), Some(Outcome::Failed { .. }))
    });
}

fn set(lane: u8, is_second: bool, revision: u64, spare: u16) -> Op {
    let (first, value) = (SwapId::first([lane; 16]), Value::new(&lane).unwrap());
    let request = if is_second { first.next() } else { first }.into();
    Op::Set {
        id: key_at(1),
        expected: version(revision),
        value,
        request,
        is_retry: false,
        skipped: spare,
        spare,
    }
}

#[test]
fn a_retried_set_gets_no_offer() {
    needs!(OnlyFirstTriesCarry, |world| {
        let mut world = with_key(world);
        assert!(world.wins(1, swap(0, 1)));
        let mut sets = [2, 3, 4].map(|lane| set(lane, false, 0, 0));
        if let Op::Set { is_retry, .. } = &mut sets[1] {
            *is_retry = true;
        }
        let [_, retry, _] = sets.map(|set| world.call(1, set, None));
        assert!(world.wins(1, set(2, true, 1, 0)));
        !matches!(world.outcome(retry), Some(Outcome::Offer { .. }))
    });
}

#[test]
fn spare_revisions_go_to_the_sets_that_waited_at_the_offer() {
    needs!(PassengersPrecedeTheSwap, |world| {
        let mut world = with_key(world);
        assert!(world.wins(1, swap(0, 1)));
        let [_, carrier, cancelled, passenger] =
            [2, 3, 4, 5].map(|lane| world.call(1, set(lane, false, 0, 0), None));
        assert!(world.wins(1, set(2, true, 1, 0)));
        assert!(matches!(world.outcome(carrier), Some(Outcome::Offer { spare: 2, .. })));
        world.cancel(1, cancelled);
        let late = world.call(1, set(6, false, 0, 0), None);
        let carrier = world.finish(1, set(3, true, 2, 2));
        assert!(world.has_won(passenger) && world.has_won(carrier));
        assert_eq!([passenger, carrier].map(|call| world.revision_of(call)), [Some(3), Some(5)]);
        !world.has_won(late)
    });
}

#[test]
fn a_put_that_an_abandoned_seat_may_still_win_is_not_told_that_it_lost() {
    needs!(StrayPutsMayWin, |world| {
        let mut world = with_key(world);
        world.start(4);
        (1..=3).for_each(|seat| world.link(4, seat));
        world.pass(1);
        let is_request = |message: &Message| matches!(message, Message::Request { .. });
        world.arrives = Some(|_, _, message| !matches!(message, Message::Request { .. }));
        let entry = Entry { request: RequestId([1; 16]), leases: Vec::new(), ..erasable() };
        let (call, mut request) =
            world.capture(4, Op::Put { id: key_at(1), entry, within: None, turn: None }, is_request);
        while let Message::Request { number, op: Op::Put { within: Some(named), .. }, .. } = request {
            assert!(named.0 < 3);
            let outcome = Outcome::Moved { generation: Generation(named.0 + 1) };
            let moved = write_frame(&[Message::Response { number, outcome }]);
            request = sent_by(&mut world, 4, |world| world.frame(1, 4, moved))
                .into_iter()
                .find(is_request)
                .unwrap();
        }
        world.arrives = None;
        world.unlink(4, 1);
        world.pass(1);
        matches!(world.outcome(call), Some(Outcome::Failed { .. }))
    });
}

#[test]
fn a_get_reports_no_vacancy_from_before_it_began() {
    needs!(VacancyFollowsTheGet, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, to, _| to != 3);
        let late = sent_by(&mut world, 1, |world| _ = world.call(3, get(&key_at(1)), None));
        assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
        let entry = Entry { request: RequestId([1; 16]), leases: Vec::new(), ..erasable() };
        assert!(world.wins(1, Op::Put { id: key_at(1), entry, within: None, turn: None }));
        let call = world.call(3, get(&key_at(1)), None);
        world.arrives = None;
        world.frame(1, 3, write_frame(&late));
        world.has_value(call)
    });
}
