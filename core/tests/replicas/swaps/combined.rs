//! Updates, and the swaps that stand for several of them.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{Entry, Generation, RequestId, SwapId, Value};

use super::{SwapSteps, erasable, is_decision, swap, version, with_key};
use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, get, key_at};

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
    assert_eq!([1, 2, 3].map(|seat| world.format(seat)), [8; 3]);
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
fn an_update_that_won_before_an_erase_is_not_told_that_it_lost() {
    let mut world = with_key(World::default());
    world.swap_and_fail();
    assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
    let call = world.finish(3, update(0, 1, 0, true));
    assert!(matches!(world.outcome(call), Some(Outcome::Failed { .. })));
}

#[test]
fn an_update_that_won_by_shared_votes_is_not_told_that_it_lost() {
    let mut world = with_key(World::default());
    world.nodes.get_mut(&1).unwrap().assume_distant();
    world.arrives = Some(|_, to, message| to != 2 && !matches!(message, Message::Accepted { .. }));
    assert!(world.wins(3, update(0, 1, 0, false)));
    world.kill(3);
    world.arrives = None;
    assert!(world.wins(2, Op::End { lease: erasable().leases.remove(0) }));
    let call = world.finish(2, update(0, 1, 0, true));
    assert!(matches!(world.outcome(call), Some(Outcome::Failed { .. })));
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
