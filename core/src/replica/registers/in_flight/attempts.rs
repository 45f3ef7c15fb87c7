//! The attempts of all keys, and the indexes by which replies, timers and ended leases find them.
//!
//! Every reply, timer and learned entry *wakes* its attempt. The proposer then advances it once, after the input that
//! woke it has been handled.

use std::collections::VecDeque;
use std::time::Duration;

use super::attempt::{Attempt, Stage};
use super::end_waiters::EndWaiters;
use super::pending::{Admission, Goal, Pending, retain};
use crate::paxos::QueryId;
use crate::replica::policy::quota::InFlight;
use crate::replica::registers::expected;
use crate::replica::registers::stored::table::Records;
use crate::replica::runtime::{Context, Origin, Sender, Slot};
use crate::sorted::{Gather, Map, Set, Table, sort_by};
use crate::transport::LinkId;
use crate::types::{Entry, Generation, KeyId, Lease, Seat, Seats};
use crate::wire::Claim;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Attempts {
    /// A key with an attempt is pinned.
    by_slot: Table<Slot, Box<Attempt>>,
    /// The keys that have an attempt. `Indexed::position` is the index into this.
    slots: Vec<Slot>,
    /// Keys whose attempts have to advance. A slot in here may be stale.
    woken: VecDeque<Slot>,
    /// The key of each query in progress, by the query's number.
    queries: Table<u64, Slot>,
    /// One item for each attempt whose `due` is set.
    timers: Set<(Duration, Slot)>,
    end_waiters: EndWaiters,
    /// The term of [inquiries](crate::replica::registers::roles::inquiry). It rises when the seats change, or
    /// one restarts.
    term: u64,
    /// The claim with which a peer last linked, for each seat.
    claims: Map<Seat, Claim>,
    in_flight: InFlight,
    may_skip_phase_1: bool,
    /// Whether new proposals are suspended, for a backup or a compaction.
    is_paused: bool,
}

impl Attempts {
    pub(crate) fn get(&self, slot: Slot) -> Option<&Attempt> {
        self.by_slot.get(&slot).map(Box::as_ref)
    }

    pub(in super::super) fn get_mut(&mut self, slot: Slot) -> Option<&mut Attempt> {
        self.by_slot.get_mut(&slot).map(Box::as_mut)
    }

    #[track_caller]
    pub(in super::super) fn running(&self, slot: Slot) -> Option<&Attempt> {
        expected(self.get(slot))
    }

    #[track_caller]
    pub(in super::super) fn running_mut(&mut self, slot: Slot) -> Option<&mut Attempt> {
        expected(self.get_mut(slot))
    }

    /// The keys that have an attempt, in no particular order.
    pub(in super::super) fn slots(&self) -> &[Slot] {
        &self.slots
    }

    /// The same in listing order, so that behaviour does not depend on which slots the keys happen to have.
    pub(in super::super) fn sorted_slots(&self, records: &Records) -> Vec<Slot> {
        let mut all = self.slots.clone();
        sort_by(&mut all, |one, other| records.id(*one).cmp(&records.id(*other)));
        all
    }

    /// The key of a query in progress.
    pub(crate) fn queried(&self, query: u64) -> Option<Slot> {
        self.queries.get(&query).copied()
    }

    /// Lets the replies to an attempt's current inquiries find it.
    pub(in super::super) fn index_inquiries(&mut self, slot: Slot) {
        let Some(attempt) = self.by_slot.get_mut(&slot) else { return };
        attempt.indexed.inquiries.drain(..).for_each(|query| _ = self.queries.remove(&query));
        for (query, _) in attempt.pending.iter().filter_map(Pending::inquiry) {
            attempt.indexed.inquiries.push(query);
            self.queries.insert(query, slot);
        }
    }

    pub(in super::super) fn term(&self) -> u64 {
        self.term
    }

    /// Returns whether a peer that has linked is another process than the last one for its seat.
    pub(crate) fn record_claim(&mut self, claim: Claim) -> bool {
        self.claims.insert(claim.seat, claim) != Some(claim)
    }

    /// A seat may have lost what it knew, or the seats have changed. That ends all inquiries.
    pub(crate) fn end_term(&mut self, records: &Records) {
        self.term += 1;
        self.wake_those(records, &|attempt| !attempt.indexed.inquiries.is_empty());
    }

    fn wake_those(&mut self, records: &Records, is_concerned: &dyn Fn(&Attempt) -> bool) {
        let mut slots =
            self.slots.iter().copied().filter(|slot| self.get(*slot).is_some_and(is_concerned)).gather();
        sort_by(&mut slots, |one, other| records.id(*one).cmp(&records.id(*other)));
        self.woken.extend(slots);
    }

    /// The keys that are being finished in the background.
    pub(in super::super) fn finishing(&self) -> impl Iterator<Item = Slot> {
        let finishes = |attempt: &Attempt| attempt.pending.iter().any(Pending::finishes);
        self.slots.iter().copied().filter(move |slot| self.get(*slot).is_some_and(finishes))
    }

    /// Whether a ballot of this seat is in progress or about to be retried, and a pause has to wait for it.
    pub(crate) fn is_proposing(&self, records: &Records) -> bool {
        self.slots.iter().any(|slot| {
            self.get(*slot)
                .is_some_and(|attempt| matches!(attempt.stage, Stage::Proposing { .. } | Stage::BackingOff))
                && !records.get(*slot).is_some_and(|record| record.ignores_pause())
        })
    }

    /// Whether any attempt has a timeout that follows the cluster's pace.
    pub(in super::super) fn is_waiting(&self) -> bool {
        self.by_slot.values().any(|attempt| !matches!(attempt.stage, Stage::Idle | Stage::Waiting))
    }

    /// From now on this seat uses round 0 for the keys whose home it is.
    pub(crate) fn allow_round_zero(&mut self) {
        self.may_skip_phase_1 = true;
    }

    pub(in super::super) fn may_skip_phase_1(&self) -> bool {
        self.may_skip_phase_1
    }

    pub(in super::super) fn is_paused(&self) -> bool {
        self.is_paused
    }

    pub(in super::super) fn set_paused(&mut self, records: &Records, is_paused: bool) {
        if std::mem::replace(&mut self.is_paused, is_paused) && !is_paused {
            self.wake_all(records);
        }
    }

    /// Adds a request to a key's attempt, in the newest generation that this store knows.
    pub(in super::super) fn submit(
        &mut self,
        cx: &Context,
        records: &mut Records,
        id: &KeyId,
        origin: Origin,
        goal: Goal,
    ) {
        let slot = records.open(id);
        self.join(cx, records, slot, records.generation(slot), origin, goal);
    }

    /// Adds a request to a key's attempt, which is created or moved to `generation` if necessary.
    pub(in super::super) fn join(
        &mut self,
        cx: &Context,
        records: &mut Records,
        slot: Slot,
        generation: Generation,
        origin: Origin,
        goal: Goal,
    ) {
        let attempt = self.by_slot.entry(slot).or_insert_with(|| {
            records.pin(slot);
            self.slots.push(slot);
            Box::new(Attempt::new(generation, self.slots.len() - 1))
        });
        if generation > attempt.generation {
            attempt.move_to(generation);
        }
        if matches!(attempt.stage, Stage::Waiting) {
            attempt.stage = Stage::Idle;
        }
        self.woken.push_back(slot);
        let is_checked = origin != Origin::Cluster && records.size.quota < u64::MAX;
        let admission = if is_checked { Admission::Unchecked } else { Admission::Admitted };
        let mut pending = Pending::new(origin, goal, cx.query, admission);
        if pending.swap().is_some() && records.id(slot).is_some_and(|id| !id.is_system()) {
            pending.record_retry();
        }
        if pending.repeats(cx.rules, &attempt.pending) {
            return;
        }
        let leases = pending.entry().map_or(Vec::new(), |own| own.leases.clone());
        attempt.pending.push(pending);
        for lease in leases {
            self.await_end(records, slot, &lease.end());
        }
    }

    /// Removes a request from its attempt. The attempt ends when it next advances, if nothing else needs it.
    pub(in super::super) fn cancel(&mut self, records: &Records, id: &KeyId, origin: Origin) {
        let Some(slot) = records.find(id) else { return };
        let Some(attempt) = self.get_mut(slot) else { return };
        for requests in [&mut attempt.pending, &mut attempt.queued] {
            retain(requests, &mut |pending| pending.origin != origin);
        }
        attempt.line.cancel(origin);
        self.wake(slot);
    }

    /// Ends an attempt, and closes its key.
    pub(in super::super) fn remove(&mut self, records: &mut Records, slot: Slot) {
        let Some(attempt) = expected(self.by_slot.remove(&slot)) else {
            return;
        };
        for end in attempt.indexed.ends {
            self.end_waiters.remove(records, end, slot);
        }
        for query in attempt.indexed.inquiries.iter().chain([&attempt.query]) {
            self.queries.remove(query);
        }
        self.in_flight.remove(slot, attempt.share);
        if let Some(due) = attempt.timer.due {
            self.timers.remove(&(due, slot));
        }
        self.slots.swap_remove(attempt.indexed.position);
        if let Some(moved) = self.slots.get(attempt.indexed.position).copied()
            && let Some(other) = self.running_mut(moved)
        {
            other.indexed.position = attempt.indexed.position;
        }
        records.unpin(slot);
        records.close(slot);
    }

    /// Ends all attempts without answering their requests.
    pub(crate) fn clear(&mut self, records: &mut Records) {
        while let Some(slot) = self.slots.last().copied() {
            self.remove(records, slot);
        }
    }

    pub(crate) fn wake(&mut self, slot: Slot) {
        self.woken.push_back(slot);
    }

    pub(in super::super) fn wake_all(&mut self, records: &Records) {
        let all = self.sorted_slots(records);
        self.woken.extend(all);
    }

    pub(crate) fn has_woken(&self) -> bool {
        !self.woken.is_empty() || self.in_flight.has_next()
    }

    pub(crate) fn take_woken(&mut self) -> Option<Slot> {
        self.woken.pop_front().or_else(|| {
            let slot = self.in_flight.take_next()?;
            self.running_mut(slot)?.share.dequeue();
            Some(slot)
        })
    }

    /// Schedules an attempt to advance if it waits in the queue.
    pub(in super::super) fn wake_if_yielding(&mut self, slot: Slot) {
        if self.get(slot).is_some_and(|attempt| attempt.line.until().is_some()) {
            self.wake(slot);
        }
    }

    /// Ends the turns of an observer's clients. If the peer was a seat, its places have ended too.
    pub(crate) fn link_lost(&mut self, records: &Records, link: LinkId) {
        self.by_slot.iter_mut().for_each(|(_, attempt)| attempt.line.link_lost(link));
        self.wake_those(records, &|attempt| attempt.line.until().is_some());
    }

    pub(in super::super) fn with_in_flight(&mut self, slot: Slot) -> Option<(&mut Attempt, &mut InFlight)> {
        Some((expected(self.by_slot.get_mut(&slot))?, &mut self.in_flight))
    }

    /// Moves an attempt to a stage, which times out after `timeout`.
    pub(in super::super) fn start(&mut self, cx: &mut Context, slot: Slot, stage: Stage, timeout: Duration) {
        if stage.awaits_seats() {
            cx.await_seats(cx.now);
        }
        if let Some(attempt) = self.running_mut(slot) {
            (attempt.stage, attempt.timer.since, attempt.retries.resent) = (stage, cx.now, Seats::default());
            let at = cx.after(timeout);
            let before = attempt.timer.due.replace(at);
            self.index_timer(slot, before, at);
        }
    }

    /// Like [`start`](Self::start), with a timeout that grows with the attempt's retries.
    pub(in super::super) fn start_waiting_for_quorum(&mut self, cx: &mut Context, slot: Slot, stage: Stage) {
        if let Some(timeout) = self.running(slot).map(|attempt| attempt.timeout(cx)) {
            self.start(cx, slot, stage, timeout);
        }
    }

    /// Sets or moves an attempt's only timer.
    pub(in super::super) fn set_timer(&mut self, slot: Slot, at: Duration) {
        let Some(attempt) = self.running_mut(slot) else { return };
        let before = attempt.timer.due.replace(at);
        self.index_timer(slot, before, at);
    }

    fn index_timer(&mut self, slot: Slot, before: Option<Duration>, at: Duration) {
        if before != Some(at) {
            if let Some(before) = before {
                self.timers.remove(&(before, slot));
            }
            self.timers.insert((at, slot));
        }
    }

    pub(crate) fn next_timer(&self) -> Option<Duration> {
        self.timers.first().map(|(at, _)| *at)
    }

    /// Takes the attempts whose timers have expired, by time and then in listing order.
    pub(in super::super) fn take_due(&mut self, records: &Records, now: Duration) -> Vec<Slot> {
        let mut due = Vec::new();
        while let Some((at, slot)) = self.timers.first().copied()
            && at <= now
        {
            self.timers.remove(&(at, slot));
            if let Some(attempt) = self.running_mut(slot) {
                attempt.timer.due = None;
                due.push((at, slot));
            }
        }
        sort_by(&mut due, |one, other| {
            one.0.cmp(&other.0).then_with(|| records.id(one.1).cmp(&records.id(other.1)))
        });
        due.into_iter().map(|(_, slot)| slot).collect()
    }

    /// Numbers a new query of an attempt. Replies to its previous query no longer find it.
    pub(in super::super) fn next_query(&mut self, cx: &mut Context, slot: Slot) -> QueryId {
        let query = cx.next_query();
        let previous =
            self.running_mut(slot).map(|attempt| std::mem::replace(&mut attempt.query, query.number));
        if let Some(previous) = previous.filter(|_| cx.rules.match_queries() && cx.rules.count_by_ballot()) {
            self.queries.remove(&previous);
        }
        self.queries.insert(query.number, slot);
        query
    }

    /// Sends the queries in progress to a seat that has just become available.
    pub(crate) fn resend_to(&self, cx: &mut Context, records: &Records, link: LinkId) {
        for slot in self.sorted_slots(records) {
            let attempt = self.running(slot).zip(records.id(slot));
            if let Some(query) = attempt.and_then(|(attempt, id)| attempt.current_query(&cx.me, id)) {
                cx.outbox.send(&[link], &query);
            }
        }
    }

    /// Repeats the Accept of a revision for a seat that has fetched the one before, and could not vote without it.
    /// It does so only once, because a seat that has missed the reply would fetch again at once.
    pub(crate) fn resend_revision(&mut self, cx: &mut Context, records: &Records, id: &KeyId, to: Sender) {
        if let Some((attempt, record)) =
            records.find(id).and_then(|slot| self.get_mut(slot).zip(records.get(slot)))
            && attempt.has_proposed()
            && record.held().learned(attempt.generation).is_some()
            && attempt.retries.resent.insert(to.seat)
            && let Some(accept) = attempt.current_query(&cx.me, id)
        {
            to.reply(cx, accept);
        }
    }

    /// Schedules the next probe for the attempts that wait for other seats, and returns their number.
    pub(crate) fn schedule_probe(&self, cx: &mut Context) -> usize {
        let mut waiting = 0;
        for attempt in self.slots.iter().filter_map(|slot| self.get(*slot)) {
            if attempt.stage.awaits_seats() {
                cx.await_seats(attempt.timer.since);
                waiting += 1;
            }
        }
        waiting
    }

    /// Stops waiting for a home seat that is down or slow, or has dropped what was forwarded to it. Returns how many
    /// attempts were waiting.
    pub(crate) fn home_lost(&mut self, records: &Records, home: Seat) -> u64 {
        let mut waiting = 0;
        for slot in self.sorted_slots(records) {
            self.wake_if_yielding(slot);
            if records.opened(slot).is_some_and(|record| records.home(record) == home)
                && let Some(attempt) = self.running_mut(slot)
                && matches!(attempt.stage, Stage::Forwarded { .. })
            {
                attempt.stage = Stage::Idle;
                self.wake(slot);
                waiting += 1;
            }
        }
        waiting
    }

    /// Abandons all queries in progress, so that each attempt starts a new one.
    pub(in super::super) fn restart_all(&mut self, records: &Records) {
        for slot in self.sorted_slots(records) {
            let Some(attempt) = self.running_mut(slot) else { continue };
            if !matches!(attempt.stage, Stage::Waiting | Stage::Ending) {
                attempt.stage = Stage::Idle;
            }
            attempt.forwarding.has_sent = false;
            let query = std::mem::take(&mut attempt.query);
            self.queries.remove(&query);
            self.wake(slot);
        }
    }

    /// The keys whose attempts wait for the decision of an end register.
    pub(in super::super) fn waiting_for_end(&self, end: Slot) -> &[Slot] {
        self.end_waiters.of(end)
    }

    /// Has an attempt woken when an end register is decided. See [`release_unused_ends`](Self::release_unused_ends).
    pub(in super::super) fn await_end(&mut self, records: &mut Records, slot: Slot, end: &KeyId) {
        let end = records.open(end);
        match self.running_mut(slot).filter(|attempt| !attempt.indexed.ends.contains(&end)) {
            Some(attempt) => {
                attempt.indexed.ends.push(end);
                self.end_waiters.add(records, end, slot);
            }
            None => records.close(end),
        }
    }

    /// Stops waiting for the ends of leases that neither a request nor the key's own entry names any more, however
    /// those requests have left. A busy key's attempt never ends, and would otherwise pin a record for each of them.
    ///
    /// A surplus of a quarter is tolerated, so that the searches cost each request the same in a queue of any length.
    ///
    /// Returns the attempt, if the key has one.
    pub(in super::super) fn release_unused_ends(
        &mut self,
        records: &mut Records,
        slot: Slot,
    ) -> Option<&mut Attempt> {
        let attempt = self.by_slot.get_mut(&slot)?;
        // The leases that it is ending need not be named by any entry that this seat has.
        if attempt.indexed.ends.is_empty() || matches!(attempt.stage, Stage::Ending) {
            return Some(attempt);
        }
        let held = records.get(slot).and_then(|record| record.held().entry());
        let requested = attempt.pending.iter().chain(&attempt.queued).filter_map(Pending::entry);
        let named = requested.chain(held).flat_map(|entry| &entry.leases);
        let count = named.clone().count();
        if attempt.indexed.ends.len() <= count + count / 4 {
            return Some(attempt);
        }
        let named: Set<Lease> = named.cloned().collect();
        attempt.indexed.ends.retain(|end| {
            let is_named = records.lease_of_end(*end).is_some_and(|lease| named.contains(&lease));
            if !is_named {
                self.end_waiters.remove(records, *end, slot);
            }
            is_named
        });
        Some(attempt)
    }

    /// Proposes the ends of these leases. The attempt waits until one of them is decided.
    pub(in super::super) fn end_leases(
        &mut self,
        cx: &mut Context,
        records: &mut Records,
        slot: Slot,
        leases: &[Lease],
    ) {
        self.start_waiting_for_quorum(cx, slot, Stage::Ending);
        for end in leases.iter().map(Lease::end) {
            self.await_end(records, slot, &end);
            self.submit(cx, records, &end, Origin::Cluster, Goal::End(Entry::of_end()));
        }
    }

    /// The keys, in listing order, whose attempts an ended lease affects: its waiters and the `attached` keys.
    pub(in super::super) fn take_affected(
        &mut self,
        records: &mut Records,
        end: Slot,
        attached: Vec<Slot>,
    ) -> Vec<Slot> {
        let all = self.end_waiters.take(records, end).into_iter().chain(attached);
        let with_attempt = all.filter(|slot| self.get(*slot).is_some());
        let by_id: Map<KeyId, Slot> =
            with_attempt.filter_map(|slot| Some((records.id(slot)?.clone(), slot))).collect();
        by_id.into_values().gather()
    }

    /// Asserts that an attempt that has just advanced can be found, and will be woken again.
    pub(in super::super) fn check(&self, records: &Records, slot: Slot) {
        let Some(attempt) = self.get(slot).filter(|_| cfg!(debug_assertions)) else { return };
        debug_assert_eq!(self.slots.get(attempt.indexed.position), Some(&slot));
        debug_assert!(attempt.generation >= records.generation(slot), "it lags behind its own acceptor");
        let is_needed = !attempt.pending.is_empty() || attempt.has_proposed() || attempt.line.has_turn();
        debug_assert!(is_needed, "nobody needs it");
        let is_idle = matches!(attempt.stage, Stage::Idle);
        debug_assert!(
            is_idle || attempt.timer.due.is_some(),
            "it has no timer, so a lost message would stop it"
        );
        debug_assert!(
            attempt.timer.due.is_none_or(|due| self.timers.contains(&(due, slot))),
            "its timer is not indexed"
        );
        debug_assert!(self.timers.len() <= self.slots.len(), "an attempt has one timer");
        debug_assert!(records.get(slot).is_some_and(|record| record.is_pinned()), "its key is not pinned");
        if matches!(attempt.stage, Stage::Reading { .. } | Stage::Proposing { .. }) {
            debug_assert_eq!(self.queried(attempt.query), Some(slot), "its replies would not find it");
        }
    }

    #[cfg(test)]
    pub(in super::super) fn has_queries(&self) -> bool {
        !self.queries.is_empty()
    }
}
