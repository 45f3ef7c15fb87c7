//! The order in which requests get a vacant key, across seats (`docs/internals/protocol.md#lock-queues`).
//!
//! A request stays at its seat, which announces only the arrival of its oldest one. Announcements delay proposals for a
//! limited time and do nothing else, so losing one costs only time or a turn.
//!
//! 1. A seat gives each request for a claim an **arrival**: the key's generation, then its wall clock. Thieves go
//!    first. Gets and single tries have arrivals too, because they restart in each generation. So do requests for any
//!    other key, once three generations have overtaken them.
//! 2. When a request has to wait, its seat sends Waiting with its oldest arrival. It sends each change, and repeats it
//!    at least every 10 s. The entry stays at that seat, so the waiters of a failed seat are not granted the lock.
//! 3. A seat proposes its oldest put, unless a linked seat has announced an older request. Reads and forwarded entries
//!    do not wait.
//! 4. It yields for at most six round trips plus `retry_after` in each generation, and then forgets that announcement.
//!    A slow seat gets 60 ms instead of `retry_after`.
//!
//! A new waiter causes no read if its seat has seen the current entry in force.
//!
//! An observer repeats a waiting put every 30 s at the same seat, which answers Moved if it has no quorum. A single try
//! that gets Moved twice stops naming a generation. Its lease ends if it loses, which makes late copies harmless.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::attempt::{Attempt, Goal, Pending, Stage};
use super::table::KeyRecord;
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Origin};
use crate::settings::millis;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{Generation, KeyId};
use crate::wire::{Arrival, Message, Turn};

/// How often an attempt that waits for an entry's end reads the key again, in case it has missed that end. It then
/// also repeats its announcement.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_secs(10);

/// An announcement that is not repeated lasts for one to two of these periods.
const RETENTION: Duration = Duration::from_secs(30);

/// An attempt that more generations than this have overtaken queues like one for a lock, whatever its key.
const MAX_MOVES: u8 = 2;

/// A slow seat has probably failed. It still gets a short turn, because jitter can make it count as slow for good.
const SLOW_SEAT_MARGIN: Duration = Duration::from_millis(60);

/// What the other seats have announced, and whether they did so in the current period.
#[derive(Clone, Default)]
pub(super) struct Rivals {
    oldest: Map<(KeyId, LinkId), (Arrival, bool)>,
    period_end: Duration,
}

impl Rivals {
    pub(super) fn record(&mut self, cx: &Context, link: LinkId, id: KeyId, oldest: Option<Arrival>) {
        let key = (id, link);
        self.expire(cx);
        self.oldest.remove(&key);
        if let Some(oldest) = oldest.filter(|_| self.oldest.len() / 4 < cx.settings.max_requests) {
            self.oldest.insert(key, (oldest, true));
        }
    }

    /// For the model checker.
    pub(super) fn digest(&self, hasher: &mut impl Hasher) {
        self.oldest.hash(hasher);
    }

    fn expire(&mut self, cx: &Context) {
        if self.period_end <= cx.now {
            self.period_end = cx.after(RETENTION);
            self.oldest.retain(|_, (_, is_recent)| std::mem::take(is_recent));
        }
    }

    /// Orders the attempt's requests, decides whether it yields to another seat, and announces its oldest request.
    pub(super) fn review(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        record: &KeyRecord,
        attempt: &mut Attempt,
    ) {
        let is_announced = |link: &LinkId| self.oldest.contains_key(&(record.id().clone(), *link));
        let orders_all = record.id().is_claim()
            || attempt.line.moves > MAX_MOVES
            || !self.oldest.is_empty() && electorate.voter_links().iter().any(is_announced);
        attempt.line_up(cx, orders_all);
        // Most keys never have a queue.
        if attempt.line.last_time == 0 || !cx.rules.seats_take_turns() {
            return;
        }
        let is_held = record.held().learned(attempt.generation).is_some();
        if matches!(attempt.stage, Stage::Yielding) {
            attempt.stage = Stage::Idle;
        }
        attempt.line.yields_for = None;
        let own = attempt.first_candidate().filter(|_| !is_held).and_then(|own| own.arrival);
        for link in electorate.voter_links() {
            let key = (record.id().clone(), *link);
            if self.oldest.get(&key).is_some_and(|(theirs, _)| Some(*theirs) < own) {
                let waited = cx.now.saturating_sub(*attempt.line.yielded_at.get_or_insert(cx.now));
                let left = turn_length(cx, *link).saturating_sub(waited);
                if !left.is_zero() {
                    attempt.line.yields_for = attempt.line.yields_for.max(Some(left));
                } else {
                    self.oldest.remove(&key);
                }
            }
        }
        announce(cx, electorate, record.id(), attempt, is_held);
    }
}

/// The seat has to learn of the vacancy, and may have to read and run both phases.
fn turn_length(cx: &Context, link: LinkId) -> Duration {
    if !cx.rules.lock_turns_expire() {
        return RETENTION;
    }
    let margin = if cx.avoids(link) { SLOW_SEAT_MARGIN } else { cx.settings.retry_after };
    cx.probes.round_trip_to(link).max(cx.recent_pace()).saturating_mul(6).saturating_add(margin)
}

/// A request that meets no rival causes no message.
fn announce(cx: &mut Context, electorate: &Electorate, id: &KeyId, attempt: &mut Attempt, is_held: bool) {
    let waits = attempt.line.yielded_at.is_some() || is_held && attempt.pending.iter().any(Pending::waits);
    let oldest = attempt
        .oldest(&|pending| pending.arrival.is_some())
        .and_then(|oldest| oldest.arrival)
        .filter(|oldest| waits || oldest.before <= attempt.generation)
        .filter(|_| electorate.has_quorum());
    let line = &mut attempt.line;
    if oldest != line.announced || oldest.is_some() && line.repeat_at <= cx.now {
        (line.announced, line.repeat_at) = (oldest, cx.after(cx.settings.retry_after));
        cx.outbox.send(electorate.voter_links(), &Message::Waiting { id: id.clone(), oldest });
    }
}

impl Attempt {
    /// The first of the oldest matching requests. Those without an arrival precede the others.
    fn oldest(&self, matches: &dyn Fn(&Pending) -> bool) -> Option<&Pending> {
        let mut oldest: Option<&Pending> = None;
        for pending in &self.pending {
            if matches(pending) && oldest.is_none_or(|oldest| pending.arrival < oldest.arrival) {
                oldest = Some(pending);
            }
        }
        oldest
    }

    fn first_candidate(&self) -> Option<&Pending> {
        self.oldest(&|pending| pending.candidate(self.generation).is_some())
    }

    /// The put to propose in a vacant generation, unless an older get or another seat goes first.
    pub(super) fn next_put(&self) -> Option<&Pending> {
        let own = self.first_candidate().filter(|_| self.line.yields_for.is_none())?;
        let is_older = |other: &Pending| other.arrival.is_some() && other.arrival < own.arrival;
        (!self.pending.iter().any(is_older)).then_some(own)
    }

    /// Gives new requests their arrivals, and makes sure that the oldest waiting put is pending.
    fn line_up(&mut self, cx: &Context, orders_all: bool) {
        for pending in &mut self.pending {
            // A forwarded put has already waited at its own seat.
            if pending.arrival.is_none()
                && pending.origin != Origin::Cluster
                && (pending.waits() || orders_all)
            {
                // Seats whose clocks agree to the millisecond still get different times.
                let seat = cx.me.seat.map_or(0, |seat| u64::from(seat.get()));
                let time = (millis(cx.unix) << 16 | seat).max(self.line.last_time.saturating_add(1 << 8));
                let is_thief = matches!(pending.goal, Goal::Put { turn: Some(Turn::First), .. });
                let before =
                    if is_thief { Generation(0) } else { Generation(self.generation.0.saturating_add(1)) };
                (pending.arrival, self.line.last_time) = (Some(Arrival { before, time }), time);
            }
        }
        if let Some(next) = self.queued.last()
            && self.oldest(&Pending::waits).is_none_or(|oldest| next.arrival < oldest.arrival)
        {
            if self.pending.is_empty() && !self.has_proposed() {
                self.stage = Stage::Idle;
            }
            self.pending.insert(0, self.queued.remove(self.queued.len() - 1));
        }
    }

    /// Moves all pending puts but the oldest to the queue. All must be waiting for the current entry to end.
    pub(super) fn queue(&mut self) {
        debug_assert!(self.pending.iter().all(Pending::waits), "only puts that wait their turn are queued");
        for pending in std::mem::take(&mut self.pending) {
            let index = self.queued.partition_point(|other| other.arrival >= pending.arrival);
            self.queued.insert(index, pending);
        }
        self.pending.push(self.queued.remove(self.queued.len() - 1));
    }
}
