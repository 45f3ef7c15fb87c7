//! Revisions survive restarts, reconfiguration, backups and the loss of a quorum.

use paxoskv_core::replica::Contents;
use paxoskv_core::wire::Message;
use paxoskv_core::{Generation, NextRoster, Rule, Rules};

use super::{SwapSteps, retry, swap, with_key};
use crate::rules::needs;
use paxoskv_support::stepped::{World, key_at, peek};

#[test]
fn a_backup_has_a_revision_that_is_chosen_but_not_learned() {
    needs!(RevisionVotesAreUndecided, |world| {
        let mut world = with_key(world);
        world.swap_and_fail();
        world.saved(3)[0].entry.as_ref().unwrap().revision() == 1
    });
}

#[test]
fn a_state_transfer_carries_the_vote_for_a_revision_below_the_floor() {
    needs!(RevisionVotesAreUndecided, |world| {
        let mut world = with_key(world);
        let compacted = NextRoster { floor: Generation(9), ..NextRoster::resized(&world.status(1), 3) };
        assert!(world.change_roster(1, &compacted));
        // Seat 1, the only one that stays, misses revision 1. Seat 3 alone learns revision 2, and fails.
        world.kill(1);
        world.arrives =
            Some(|_, _, message| !matches!(message, Message::DecidedRevision { revision: 2, .. }));
        assert!(world.wins(3, swap(0, 1)) && world.wins(3, swap(1, 2)));
        world.kill(3);
        world.arrives = Some(|_, _, message| !matches!(message, Message::Fence { .. }));
        world.start(1);
        world.link(1, 2);
        let alone = NextRoster::resized(&world.status(2), 1);
        world.propose_roster(2, &alone);
        world.kill(2);
        assert!(world.wins(1, retry(0, 1)));
        world.read(1) == Some(2)
    });
}

#[test]
fn a_seat_catches_up_with_a_revision() {
    needs!(CatchUpWithRevisions, |world| {
        let mut world = with_key(world);
        world.arrives = Some(|_, to, _| to != 3);
        assert!(world.wins(1, swap(0, 1)));
        world.arrives = None;
        world.pass(2);
        let call = world.call(3, peek(&key_at(1)), None);
        world.revision_of(call) == Some(1)
    });
}

#[test]
fn a_restore_from_stores_takes_the_latest_revision() {
    let mut world = with_key(World::default());
    world.arrives = Some(|_, to, _| to != 3);
    assert!(world.wins(1, swap(0, 1)));
    // First it is only a vote on seat 2's disk, and then it is learned.
    for _ in 0..2 {
        for [first, second] in [[2, 3], [3, 2]] {
            let mut contents = Contents::read(world.records(first)).unwrap();
            contents.add(Contents::read(world.records(second)).unwrap()).unwrap();
            assert_eq!(contents.keys().next().unwrap().entry.unwrap().revision(), 1);
        }
        world.pass(1);
    }
}

#[test]
fn a_restore_from_stores_needs_to_compare_revisions() {
    assert!(
        Rules::without(Rule::RestoreLatestRevision).fail(a_restore_from_stores_takes_the_latest_revision)
    );
}

#[test]
fn a_state_transfer_carries_the_receipts_of_replaced_revisions() {
    needs!(CatchUpWithReceipts, |world| {
        let mut world = with_key(world);
        world.kill(1);
        assert!(world.wins(3, swap(0, 1)) && world.wins(3, swap(1, 2)));
        world.pass(1);
        world.kill(3);
        world.start(1);
        world.link(1, 2);
        let alone = NextRoster::resized(&world.status(2), 1);
        world.propose_roster(2, &alone);
        world.kill(2);
        world.wins(1, retry(0, 1))
    });
}
