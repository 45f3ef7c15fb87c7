//! Receipts and the rows of ended sessions expire.

use std::time::Duration;

use paxoskv_core::replica::{Replica, stored_key};
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{Generation, NextRoster, Register, RequestId, SessionId};

use super::{SwapSteps, replace, retry, swap, with_key};
use crate::rules::{needs, sent_by};
use paxoskv_support::stepped::{World, get};

const RETENTION: u64 = 2;

fn with_retention(mut world: World) -> World {
    world.settings.keep_names_for = Duration::from_secs(RETENTION);
    with_key(world)
}

/// Steps around the expiry of receipts.
trait RetentionSteps {
    fn rows_in(&self, seat: u8, bucket: &str) -> usize;
    fn swap_twice_and_wait(&mut self);
    fn has_forgotten(&mut self, at: u8, op: Op) -> bool;
}

impl RetentionSteps for World {
    fn rows_in(&self, seat: u8, bucket: &str) -> usize {
        let ids = self.records(seat).into_iter().filter_map(|record| stored_key(&record.key));
        ids.filter(|id| id.bucket() == bucket).count()
    }

    fn swap_twice_and_wait(&mut self) {
        assert!(self.wins(2, swap(0, 1)) && self.wins(2, swap(1, 2)));
        self.pass(3 * RETENTION);
    }

    fn has_forgotten(&mut self, at: u8, op: Op) -> bool {
        let call = self.finish(at, op);
        self.outcome(call) == Some(&Outcome::Forgotten {})
    }
}

#[test]
fn a_late_retry_is_not_told_that_it_lost() {
    needs!(ReceiptsLeaveAHorizon, |world| {
        let mut world = with_retention(world);
        world.swap_twice_and_wait();
        (1..=3).for_each(|seat| world.start(seat));
        world.link_all(&[1, 2, 3]);
        world.has_forgotten(3, retry(0, 1))
    });
}

#[test]
fn first_tries_and_timely_retries_keep_their_exact_outcomes() {
    let mut world = with_retention(World::default());
    world.swap_twice_and_wait();
    assert_eq!(world.rows_in(1, "$ended"), 1);
    assert!(world.wins(1, retry(1, 2)), "the latest revision names its writer");
    assert!(world.wins(1, swap(2, 3)) && world.wins(1, swap(3, 4)));
    world.pass_milliseconds(RETENTION * 1_000 - 100);
    assert!(world.wins(3, retry(2, 3)));
    for loser in [retry(2, 5), swap(0, 6)] {
        let call = world.finish(3, loser);
        assert!(world.has_value(call) && !world.has_won(call));
    }
}

#[test]
fn a_seat_that_was_down_inherits_the_horizon() {
    needs!(CatchUpWithHorizons, |world| {
        let mut world = with_retention(world);
        world.kill(1);
        [2, 3].into_iter().for_each(|seat| world.start(seat));
        world.link(2, 3);
        world.swap_twice_and_wait();
        world.kill(3);
        world.start(1);
        world.link(1, 2);
        let alone = NextRoster::resized(&world.status(2), 1);
        world.propose_roster(2, &alone);
        world.kill(2);
        assert_eq!(world.format(1), 8);
        world.has_forgotten(1, retry(0, 1))
    });
}

#[test]
fn the_late_retry_of_an_erase_is_not_told_that_it_lost_after_a_compaction() {
    needs!(CompactedKeysShareAHorizon, |mut world| {
        world.settings.keep_names = 1;
        let mut world = with_retention(world);
        assert!(world.wins(1, replace(0, None, false)));
        world.pass(10 * RETENTION);
        assert_eq!(world.rows_in(2, ""), 0);
        world.has_forgotten(2, replace(0, None, true))
    });
}

#[test]
fn receipts_expire_at_seats_that_never_run_for_the_retention_time() {
    let mut world = World::default();
    world.settings.keep_names_for = Duration::from_secs(5);
    let mut world = with_key(world);
    for n in 0..10 {
        assert!(world.wins(1, swap(n.into(), n + 1)));
        (1..=3).for_each(|seat| world.start(seat));
        world.link_all(&[1, 2, 3]);
        world.pass(2);
    }
    assert!(world.has_forgotten(1, retry(0, 1)));
}

#[test]
fn receipts_expire_sooner_in_a_store_above_its_quota() {
    let mut world = with_key(World::default());
    world.make = Some(|setup, loaded| {
        let mut seat = Replica::new(setup, loaded).unwrap();
        seat.set_quota(100);
        seat
    });
    world.swap_twice_and_wait();
    (2..=3).for_each(|seat| world.start(seat));
    world.link_all(&[1, 2, 3]);
    world.pass(245);
    assert_eq!(world.rows_in(1, "$ended"), 1);
}

#[test]
fn a_seat_keeps_the_row_of_a_session_until_it_knows_of_the_end() {
    needs!(RowsOutlastTheirLease, |world| {
        let mut world = with_retention(world);
        let session: SessionId = "09090909090909090909090909090909.0.5".parse().unwrap();
        let entry = session.state_entry(Duration::from_secs(60), None, RequestId([1; 16]));
        assert!(world.wins(1, Op::Put { id: session.state_key(), entry, within: None, turn: None }));
        world.arrives = Some(|_, to, message| {
            let is_end = message.register().is_some_and(|register| register.id.bucket() == "$end");
            to != 3 || !is_end && !matches!(message, Message::RevisedPage { .. })
        });
        assert!(world.wins(1, Op::End { lease: session.lease() }));
        world.finish(1, get(&session.state_key()));
        world.pass(3 * RETENTION);
        let rows = [1, 2, 3].map(|seat| world.rows_in(seat, "$session"));
        let registers = vec![Register { id: session.state_key(), generation: Generation(0) }];
        let sent =
            sent_by(&mut world, 1, |world| world.frame(2, 1, write_frame(&[Message::Fetch { registers }])));
        assert!(
            sent.iter().any(|message| matches!(message, Message::Stale { .. })),
            "a late fetch gets no reply"
        );
        rows == [0, 0, 1]
    });
}
