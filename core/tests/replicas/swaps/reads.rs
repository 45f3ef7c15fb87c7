//! Reads and watches of a key that changes.

use paxoskv_core::wire::{Message, Op, Outcome, write_frame};

use super::{SwapSteps, erasable, is_decision, replace, retry, swap, version, with_key};
use crate::rules::{holds, needs, sent_by};
use paxoskv_support::stepped::{World, get, key_at};

#[test]
fn a_read_finds_a_revision_that_is_chosen_but_not_learned() {
    needs!(VotesFlagReads, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        world.read(3) == Some(1)
    });
}

#[test]
fn a_revision_that_was_read_does_not_vanish() {
    needs!(FinishMinorityRevision, |world| {
        let mut world = with_key(world);
        world.arrives =
            Some(|from, to, message| to != 3 && !(from == 1 && matches!(message, Message::Accept { .. })));
        world.call(1, swap(0, 1), None);
        assert_eq!(world.read(2), Some(1));
        world.kill(1);
        world.arrives = None;
        world.read(3) == Some(1)
    });
}

#[test]
fn a_busy_key_does_not_starve_a_slow_reader() {
    holds(|world| {
        let mut world = with_key(world);
        (world.slow_disk, world.slow) = (Some(2), Some((3, 1_000)));
        let read = world.call(3, get(&key_at(1)), None);
        (0..30).for_each(|n| assert!(world.wins(1, swap(n.into(), n + 1))));
        world.has_value(read)
    });
}

#[test]
fn a_winner_that_has_to_read_does_not_wait_for_the_next_revision() {
    let mut world = with_key(World::default());
    // Seat 3 misses the vote, so it does not know that its entry was in force.
    world.arrives = Some(|_, to, message| match message {
        Message::Accept { .. } => to != 3,
        message => !matches!(message, Message::Read { .. }),
    });
    let (won, query) = world.capture(3, swap(0, 1), |message| matches!(message, Message::Read { .. }));
    assert!(world.outcome(won).is_none());
    world.arrives = Some(|_, _, message| matches!(message, Message::ReadReply { .. }));
    world.call(1, swap(1, 2), None);
    world.frame(3, 1, write_frame(&[query]));
    assert!(world.has_won(won));
    assert_eq!(world.revision_of(won), Some(1));
}

#[test]
fn a_read_does_not_return_a_revision_that_was_never_in_force() {
    needs!(LeasesByRevision, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, _, _| false);
        let (read, query) =
            world.capture(3, get(&key_at(1)), |message| matches!(message, Message::Read { .. }));
        world.swap_after_end();
        world.frame(3, 1, write_frame(&[query]));
        world.pass(2);
        world.outcome(read).is_some() && world.revision_of(read) != Some(1)
    });
}

#[test]
fn a_watcher_is_notified_of_a_swap() {
    needs!(WatchRevisions, |world| {
        let mut world = with_key(world);
        let watch = world.call(2, Op::WatchRevision { id: key_at(1), after: version(0) }, None);
        assert!(world.wins(1, swap(0, 1)));
        world.revision_of(watch) == Some(1)
    });
}

#[test]
fn a_revision_of_a_slow_seat_is_finished_at_once() {
    holds(|world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, _, message| !is_decision(message));
        world.call(1, swap(0, 1), None);
        world.arrives = Some(|from, _, _| from != 1);
        world.frame(1, 2, write_frame(&[Message::Isolated {}]));
        let next = world.call(2, swap(1, 2), None);
        world.has_won(next)
    });
}

/// Seat 2 starts both phases for revision 1. The others vote after 300 ms, and it has their votes after 400 ms.
fn with_distant_ballot(world: World) -> World {
    start_distant_ballot(with_key(world), retry(0, 1))
}

fn start_distant_ballot(mut world: World, op: Op) -> World {
    world.start(4);
    world.link(4, 2);
    world.distant = Some((2, 100));
    world.call(2, op, None);
    world
}

/// The revision that an observer's request finds in that time, unless it wins.
fn found_within(world: &mut World, op: Op, milliseconds: u64) -> Option<u64> {
    let Outcome::Value { entry, won: false, .. } = outcome_within(world, op, milliseconds)? else {
        return None;
    };
    Some(entry.revision())
}

/// Delivers an observer's request to seat 2.
fn outcome_within(world: &mut World, op: Op, milliseconds: u64) -> Option<Outcome> {
    world.frame(4, 2, write_frame(&[Message::Request { number: 1_000, op, patience: None }]));
    let sent = sent_by(world, 2, |world| world.pass_milliseconds(milliseconds));
    sent.into_iter().find_map(|message| match message {
        Message::Response { outcome, .. } => Some(outcome),
        _ => None,
    })
}

/// A swap that was sent twice may also fail, because its generation is over.
#[track_caller]
fn assert_finds_no_value(world: &mut World, op: Op) {
    let is_get = matches!(op, Op::Get { .. });
    match outcome_within(world, op, 3_000) {
        Some(Outcome::Absent { .. }) => {}
        Some(Outcome::Failed { .. }) if !is_get => {}
        outcome => panic!("{outcome:?}"),
    }
}

#[test]
fn votes_do_not_answer_a_later_get() {
    let mut world = with_distant_ballot(World::default());
    world.pass_milliseconds(300);
    assert!(world.wins(1, swap(1, 2)));
    assert_eq!(found_within(&mut world, get(&key_at(1)), 1_000), Some(2));
}

#[test]
fn votes_do_not_make_a_copy_of_the_winner_lose() {
    let outcome = outcome_within(&mut with_distant_ballot(World::default()), retry(0, 1), 3_000);
    assert!(matches!(outcome, Some(Outcome::Value { won: true, .. })), "{outcome:?}");
}

#[test]
fn votes_do_not_make_the_retry_of_an_earlier_winner_lose() {
    let mut world = with_key(World::default());
    assert!(world.wins(1, swap(0, 1)) && world.wins(1, swap(1, 2)));
    let outcome = outcome_within(&mut start_distant_ballot(world, retry(2, 3)), retry(0, 1), 3_000);
    assert!(matches!(outcome, Some(Outcome::Value { won: true, .. })), "{outcome:?}");
}

#[test]
fn votes_for_a_tombstone_are_no_value() {
    for op in [get(&key_at(1)), retry(0, 9)] {
        let mut world = start_distant_ballot(with_key(World::default()), replace(0, None, true));
        assert_finds_no_value(&mut world, op);
    }
}

#[test]
fn flagged_votes_are_no_value() {
    for op in [get(&key_at(1)), retry(0, 9)] {
        let mut world = with_key(World::default());
        world.arrives = Some(|_, to, message| to != 2 && !is_decision(message));
        assert!(world.wins(3, Op::End { lease: erasable().leases.remove(0) }));
        world.kill(3);
        world.arrives = None;
        assert_finds_no_value(&mut start_distant_ballot(world, retry(0, 1)), op);
    }
}

#[test]
fn a_ballot_answers_the_swap_that_loses_to_it() {
    assert_eq!(found_within(&mut with_distant_ballot(World::default()), retry(0, 9), 400), Some(1));
}

#[test]
fn votes_do_not_answer_a_later_swap() {
    needs!(VotesFollowTheRequest, |world| {
        let mut world = with_distant_ballot(world);
        world.pass_milliseconds(300);
        assert!(world.wins(1, swap(1, 2)));
        found_within(&mut world, retry(0, 9), 1_000) == Some(2)
    });
}
