//! Compactions: the cluster agrees on a floor, below which no key is vacant, so that names can be forgotten
//! (`docs/internals/protocol.md#compaction`).
//!
//! Seat 1 begins one where all seats are up and many names are those of vacant keys. First all seats [pause](super::pause), as for a
//! backup. Then each learns what the others have learned, and is *bound*: it accepts nothing in this epoch any more but the next
//! roster. That roster has the same seats, and a floor.

use std::time::Duration;

use tracing::info;

use super::pause::{BIND, DRAIN_TO_BIND, HOLD, LONGEST, RESUME, tell_all};
use crate::paxos::QueryId;
use crate::replica::Replica;
use crate::replica::durability::CatchUp;
use crate::replica::peers::{Electorate, Membership};
use crate::replica::registers::{Registers, Vacant};
use crate::replica::runtime::Context;
use crate::sorted::Map;
use crate::types::{Generation, NextRoster, Seat, StoreId};
use crate::wire::Message;

/// After so many failures the time until the next try does not double any more.
const MOST_PATIENCE: u32 = 8;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Compaction {
    /// When the next one may begin.
    not_before: Duration,
    /// Consecutive failed attempts. Each doubles the time until the next.
    failed: u32,
    under_way: Option<UnderWay>,
}

#[derive(Clone)]
struct UnderWay {
    query: QueryId,
    step: u32,
    /// When that step began.
    since: Duration,
    /// The seats that have taken this step, their stores, and how much these have learned.
    seats: Map<Seat, (StoreId, u64)>,
    floor: Generation,
}

impl Compaction {
    /// Begins one, if it is worth it.
    fn consider(&mut self, cx: &mut Context, electorate: &Electorate, vacant: Vacant) {
        let least = cx.settings.keep_names;
        let is_worth_it = vacant.keys >= least.max(vacant.others) || least == 0;
        if !is_worth_it || cx.now < self.not_before || !electorate.may_vote() || !electorate.is_first_of_all()
        {
            return;
        }
        info!(names = vacant.keys, "forgetting the names of vacant keys");
        let pause = cx.settings.keep_names_for.saturating_mul(1 << self.failed.min(MOST_PATIENCE));
        (self.not_before, self.failed) = (cx.after(pause), self.failed + 1);
        let (query, since, step) = (cx.next_query(), cx.now, DRAIN_TO_BIND);
        self.under_way = Some(UnderWay { query, since, step, seats: Map::new(), floor: vacant.floor });
        tell_all(cx, electorate, Message::Pause { query, step });
    }

    /// A seat has taken a step.
    pub(crate) fn record(&mut self, (query, step): (QueryId, u32), seat: Seat, known: (StoreId, u64)) {
        let is_it = |under_way: &&mut UnderWay| (under_way.query, under_way.step) == (query, step);
        if let Some(under_way) = self.under_way.as_mut().filter(is_it) {
            under_way.seats.insert(seat, known);
        }
    }

    /// The roster has changed.
    pub(crate) fn begin_anew(&mut self) {
        self.under_way = None;
    }

    /// Gives up what takes too long.
    fn give_up(&mut self, cx: &mut Context, electorate: &Electorate, query: QueryId) {
        info!("the names are kept for now: not all seats can pause for a short time");
        tell_all(cx, electorate, Message::Pause { query, step: RESUME });
        self.under_way = None;
    }

    /// Goes on to the next step, if all seats have taken this one.
    pub(crate) fn check(
        &mut self,
        cx: &mut Context,
        (membership, electorate): (&Membership, &Electorate),
        registers: &mut Registers,
        catch_up: &CatchUp,
    ) {
        let Some(under_way) = self.under_way.as_mut() else { return };
        let (query, time) = (under_way.query, cx.now.saturating_sub(under_way.since));
        // Nobody can put anything meanwhile. And where a step takes long, sessions would be lost when the roster changes.
        let most = match under_way.step {
            DRAIN_TO_BIND => cx.settings.suspend_after,
            HOLD => cx.settings.suspend_after / 4,
            _ => LONGEST,
        };
        if time >= most.min(LONGEST) {
            return self.give_up(cx, electorate, query);
        }
        let knows = |(store, learned): &(StoreId, u64)| {
            *store == cx.me.store || catch_up.has_caught_up(*store, *learned)
        };
        let is_behind = under_way.step == HOLD && !under_way.seats.values().all(knows);
        if under_way.seats.len() < membership.seats().into() || is_behind {
            return;
        }
        (under_way.seats, under_way.since) = (Map::new(), cx.now);
        match under_way.step {
            DRAIN_TO_BIND => {
                under_way.step = HOLD;
                tell_all(cx, electorate, Message::Pause { query, step: HOLD });
            }
            HOLD => {
                under_way.step = BIND;
                let learned = registers.table.journal.flush_changes();
                tell_all(cx, electorate, Message::Bind { query, learned });
            }
            _ => {
                propose(cx, membership, registers, under_way.floor);
                (self.under_way, self.failed) = (None, 0);
            }
        }
    }
}

/// Proposes the same seats with a floor; with none, only so that the epoch ends.
fn propose(cx: &mut Context, membership: &Membership, registers: &mut Registers, floor: Generation) {
    let next = membership.roster().same_seats(floor);
    registers.propose(cx, &NextRoster::register(membership.epoch()), next.to_value());
}

impl Replica {
    /// Looks for names that can be forgotten. A seat that has been bound for too long ends the epoch.
    pub(crate) fn compact(&mut self) {
        if self.cx.me.seat.is_none() {
            return;
        }
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        // A store without a vote will have the latest floor at least when it gets one.
        let floor = if electorate.may_vote() {
            self.registers.records().floor()
        } else {
            self.membership.roster().floor
        };
        if let Some(vacant) = self.registers.sweep.step(cx, &mut self.registers.table, floor) {
            self.compaction.consider(cx, electorate, vacant);
        }
        if self.pause.is_bound_for_long(cx) && electorate.may_vote() {
            let next = NextRoster::register(self.membership.epoch());
            if self.registers.attempt_at(&next).is_none() {
                propose(cx, &self.membership, &mut self.registers, Generation(0));
            }
        }
    }
}
