//! The next step of an attempt: read, propose, forward to the home seat, or wait.

use std::time::Duration;

use super::inquiry::Inquirer;
use super::shared_votes;
use crate::paxos::{Proposer, Reader};
use crate::replica::peers::Electorate;
use crate::replica::policy::queue::Queues;
use crate::replica::policy::quota::{Verdict, judge};
use crate::replica::policy::size::row_size;
use crate::replica::policy::{routes, timeouts};
use crate::replica::registers::expected;
use crate::replica::registers::in_flight::answers::{answer_from_store, answer_with_hints};
use crate::replica::registers::in_flight::attempt::{Attempt, InForce, Stage};
use crate::replica::registers::in_flight::attempts::Attempts;
use crate::replica::registers::in_flight::pending::{Admission, Pending};
use crate::replica::registers::in_flight::queueing;
use crate::replica::registers::in_flight::swap::Fate;
use crate::replica::registers::in_flight::tally::SharedVotes;
use crate::replica::registers::stored::table::{KeyRecord, Records};
use crate::replica::runtime::{Context, Event, Origin, Slot, leases_per_query};
use crate::transport::LinkId;
use crate::types::{Ballot, Bootstrap, Entry, Lease, Register, Round};
use crate::wire::{Asked, Message, Outcome, Signal};

/// See the [module](self).
pub(crate) struct ProposerHandler<'a> {
    pub(in super::super) cx: &'a mut Context,
    pub(in super::super) electorate: &'a Electorate,
    pub(in super::super) records: &'a mut Records,
    pub(in super::super) attempts: &'a mut Attempts,
    pub(in super::super) queues: &'a mut Queues,
}

/// What an idle attempt does next.
enum Step {
    /// All its requests are queued puts, and this entry is in force.
    WaitForEnd(Entry),
    /// Nothing is to be done before this time, unless the key or its queue changes.
    Yield(Duration),
    /// A quorum read, with the entry that is known to be chosen.
    Read(Option<Entry>),
    /// Both phases. Without an entry of its own it finishes what others have started.
    Ballot(Option<Entry>),
    RoundZero(Entry),
    Forward(LinkId, Entry),
    /// Finishes the end of a lease.
    End(Lease),
}

impl ProposerHandler<'_> {
    /// Advances a woken attempt: answers what can be answered, then takes the next step or ends the attempt.
    pub(crate) fn advance(&mut self, slot: Slot) {
        let term = self.attempts.term();
        let attempt = self.attempts.release_unused_ends(self.records, slot);
        let Some((attempt, record)) = attempt.zip(self.records.get(slot)) else {
            return self.records.close(slot);
        };
        answer_from_store(self.cx, self.records, record, attempt);
        let (electorate, records, id) = (self.electorate, &*self.records, record.id());
        let has_inquired = Inquirer { cx: self.cx, electorate, records, id, term }.review(attempt);
        if has_inquired {
            answer_from_store(self.cx, self.records, record, attempt);
        }
        queueing::review(self.cx, self.electorate, self.queues, record, attempt);
        answer_with_hints(self.cx, record, attempt);
        // Only this seat receives the votes for its Accept, so it counts them even if no request is left.
        if !attempt.has_proposed() && attempt.pending.is_empty() && !attempt.line.has_turn() {
            return self.attempts.remove(self.records, slot);
        }
        if has_inquired {
            self.attempts.index_inquiries(slot);
        }
        if let Some(attempt) = self.attempts.get(slot).filter(|attempt| matches!(attempt.stage, Stage::Idle))
            && self.may_query(record)
        {
            let register = Register { id: record.id().clone(), generation: attempt.generation };
            let step = self.next_step(record, attempt);
            if self.attempts.is_paused() && !self.passes_pause(record, &step) {
                return;
            }
            let Some(step) = self.admit(slot, step) else { return };
            if let Step::RoundZero(own) | Step::Forward(_, own) = &step
                && let Some(attempt) = self.attempts.get_mut(slot)
            {
                let (electorate, records, id) = (self.electorate, &*self.records, &register.id);
                Inquirer { cx: self.cx, electorate, records, id, term }.record_sent(attempt, own);
            }
            match step {
                Step::End(lease) => self.attempts.end_leases(self.cx, self.records, slot, &[lease]),
                Step::WaitForEnd(entry) => self.wait_for_end(slot, &entry),
                Step::Yield(until) => {
                    self.attempts.start(self.cx, slot, Stage::Yielding, until.saturating_sub(self.cx.now));
                }
                Step::Read(known) => self.read(slot, register, known),
                Step::Ballot(_) if self.delay_ballot(slot) => {}
                Step::Ballot(own) => self.prepare(slot, register, own),
                Step::RoundZero(own) => self.propose_in_round_zero(slot, register, own),
                Step::Forward(home, own) => self.forward(slot, register, home, own),
            }
        }
        self.attempts.check(self.records, slot);
    }

    /// Applies the quota to a step. Returns `None` if its write has to wait, or was refused.
    fn admit(&mut self, slot: Slot, step: Step) -> Option<Step> {
        let ((attempt, in_flight), record) =
            self.attempts.with_in_flight(slot).zip(self.records.get(slot))?;
        in_flight.set(&mut attempt.share, 0);
        let (Step::Ballot(Some(own)) | Step::RoundZero(own) | Step::Forward(_, own)) = &step else {
            return Some(step);
        };
        let is_copy = |pending: &Pending| {
            pending.entry().map(Entry::writer).or(pending.swap().map(|swap| swap.request))
                == Some(own.writer())
        };
        let (index, size) = (expected(attempt.pending.iter().position(is_copy))?, self.records.size);
        let first = &attempt.pending[index];
        let verdict = if first.origin == Origin::Cluster {
            Verdict::Exempt
        } else {
            judge(&size, record.id(), record.size(), own)
        };
        // Writes that never wait do not count either, or a steady stream of them would starve the queue.
        let bytes = if matches!(verdict, Verdict::Exempt) { 0 } else { row_size(record.id(), Some(own)) };
        match verdict {
            _ if first.admission == Admission::Admitted => {}
            Verdict::Exempt => {}
            // A fence or a pause may be waiting for this register's decision.
            Verdict::Fits(_) if record.held().is_unlearned() => {}
            Verdict::Fits(limit) => {
                // Each seat gets an equal part, and there are fewer seats than two quorums.
                in_flight
                    .admits(slot, &mut attempt.share, limit / (2 * self.electorate.quorum() as u64))
                    .then_some(())?;
            }
            Verdict::Full
                if own.revision() == 0
                    && first.admission == Admission::Unchecked
                    && self.cx.rules.read_before_refusing() =>
            {
                return Some(if attempt.retries.needs_ballot() {
                    Step::Ballot(None)
                } else {
                    Step::Read(None)
                });
            }
            Verdict::Full => {
                let refused = attempt.pending.remove(index);
                let may_win = refused.swap().is_some_and(|swap| swap.fate != Fate::Untried);
                let outcome = match may_win && self.cx.rules.full_means_no_effect() {
                    true => Signal::RefusedButMayWin.into(),
                    false => Outcome::Failed { error: size.full() },
                };
                self.cx.emit(Event::Answer(refused.origin, outcome));
                self.attempts.wake(slot);
                return None;
            }
        }
        attempt.pending[index].admission = Admission::Admitted;
        in_flight.set(&mut attempt.share, bytes);
        Some(step)
    }

    fn may_query(&self, record: &KeyRecord) -> bool {
        let electorate = self.electorate;
        if Bootstrap::decides(record.id()) {
            return !electorate.is_bootstrapped();
        }
        electorate.has_quorum() && electorate.may_vote() && electorate.is_cluster_id_durable()
    }

    /// A key with a promise may have votes, which a drain has to finish.
    fn passes_pause(&self, record: &KeyRecord, step: &Step) -> bool {
        record.ignores_pause()
            || matches!(step, Step::Read(_) | Step::Yield(_))
            || matches!(step, Step::Ballot(_)) && record.held().promised().is_some()
    }

    /// Round 0 needs the home seat, a register without a promise or a vote, and the consent of `RoundZero::check`.
    fn next_step(&self, record: &KeyRecord, attempt: &Attempt) -> Step {
        let generation = attempt.generation;
        if let Some(entry) = record.held().learned(generation) {
            return self.step_after(record, attempt, entry);
        }
        let mut active = attempt.pending.iter().filter(|pending| !pending.is_set_aside(generation));
        let Some(own) = active.clone().find_map(|pending| pending.candidate(generation)).cloned() else {
            if active.next().is_none() {
                return Step::Yield(expected(attempt.next_review()).unwrap_or(self.cx.now));
            }
            return if attempt.retries.needs_ballot() { Step::Ballot(None) } else { Step::Read(None) };
        };
        // This seat's own acceptor may refuse a roster for a while, and then does not know that round 0 was used.
        if Bootstrap::decides(record.id()) || record.is_roster() {
            return Step::Ballot(Some(own));
        }
        let rules = self.cx.rules;
        if Some(self.records.home(record)) == self.electorate.own() || !rules.home_only() {
            // Above generation 0, the entry may already have been chosen and have ended. Its votes are flagged then.
            let is_unused = self.attempts.may_skip_phase_1() && record.held().is_untouched(rules, generation);
            return if is_unused { Step::RoundZero(own) } else { Step::Ballot(Some(own)) };
        }
        self.forward_or_ballot(attempt, own, self.electorate.voter(self.records.home(record)))
    }

    /// The next step once `entry` is learned. It serves the oldest request, so that neither reads nor swaps starve.
    fn step_after(&self, record: &KeyRecord, attempt: &Attempt, entry: &Entry) -> Step {
        let rules = self.cx.rules;
        if let Some(lease) = entry.erased_lease() {
            // Phase 1 makes the tombstone and its receipt durable at a quorum.
            return if rules.tombstone_before_end() { Step::Ballot(None) } else { Step::End(lease) };
        }
        let waits = |pending: &Pending| {
            pending.waits()
                && entry.is_awaited()
                && attempt.in_force != InForce::Unknown
                && pending.entry().is_some_and(|own| own.request != entry.request)
        };
        let is_active = |pending: &&Pending| !waits(pending) && !pending.is_set_aside(attempt.generation);
        let Some(oldest) = attempt.pending.iter().find(is_active) else {
            return attempt.next_review().map_or_else(|| Step::WaitForEnd(entry.clone()), Step::Yield);
        };
        let Some(own) = oldest.swap().and_then(|swap| swap.candidate(rules, attempt.generation, entry))
        else {
            let is_blocked = oldest.fresh_from > Some(entry.revision()) && attempt.retries.needs_ballot();
            return if is_blocked || oldest.finishes() || self.has_orphaned_vote(record) {
                Step::Ballot(None)
            } else {
                Step::Read(Some(entry.clone()))
            };
        };
        if let Some(lease) = self.records.ending(rules, record.id(), &own).pop() {
            return Step::End(lease);
        }
        if Some(self.records.home(record)) == self.electorate.own() {
            let is_unused = record.held().promised().is_none() || !rules.home_once_per_revision();
            return if is_unused && self.attempts.may_skip_phase_1() {
                Step::RoundZero(own)
            } else {
                Step::Ballot(Some(own))
            };
        }
        // A retry, or the expiry of a session, comes to this seat because the home seat has failed.
        let is_first =
            oldest.origin != Origin::Cluster && oldest.swap().is_some_and(|swap| swap.fate == Fate::Untried);
        let home = self.electorate.voter(self.records.home(record)).filter(|_| is_first);
        self.forward_or_ballot(attempt, own, home)
    }

    /// Whether the last ballot that this seat has seen got its vote, and is not worth waiting for.
    fn has_orphaned_vote(&self, record: &KeyRecord) -> bool {
        let held = record.held();
        let vote = held.accepted().filter(|(ballot, _)| held.promised() == Some(*ballot));
        let proposer = vote.and_then(|(ballot, _)| self.electorate.voter(ballot.seat));
        proposer.is_some_and(|link| routes::request_finishes_for(self.cx, link))
    }

    fn forward_or_ballot(&self, attempt: &Attempt, own: Entry, home: Option<LinkId>) -> Step {
        match home.filter(|home| !attempt.forwarding.has_sent && routes::forwards(self.cx, &own, *home)) {
            Some(home) => Step::Forward(home, own),
            None => Step::Ballot(Some(own)),
        }
    }

    fn wait_for_end(&mut self, slot: Slot, entry: &Entry) {
        let Some(attempt) = self.attempts.running_mut(slot) else { return };
        let leases = attempt.leases_with(entry);
        attempt.queue();
        self.attempts.start(self.cx, slot, Stage::Waiting, timeouts::RECHECK);
        for lease in leases {
            if !self.records.has_ended(&lease) {
                self.attempts.await_end(self.records, slot, &lease.end());
            }
        }
    }

    /// What the attempt's new query asks about.
    fn subjects_to_ask(&mut self, slot: Slot, entry: Option<&Entry>) -> Asked {
        let limit = leases_per_query(&self.cx.settings);
        self.attempts
            .running_mut(slot)
            .map(|attempt| attempt.subjects_to_ask(entry, limit))
            .unwrap_or_default()
    }

    fn read(&mut self, slot: Slot, register: Register, known: Option<Entry>) {
        self.cx.counters.quorum_reads += 1;
        let (query, epoch) = (self.attempts.next_query(self.cx, slot), self.electorate.epoch());
        let asked = self.subjects_to_ask(slot, known.as_ref());
        broadcast(self.cx, self.electorate, Message::Read { query, epoch, register, asked: asked.to_wire() });
        let reader = Reader::new(self.electorate.quorum(), epoch, known);
        self.attempts.start_waiting_for_quorum(self.cx, slot, Stage::Reading { reader, asked });
    }

    /// Delays the first try for an observer if the policy asks for that. Returns whether it does.
    fn delay_ballot(&mut self, slot: Slot) -> bool {
        if let Some(attempt) = self.attempts.running_mut(slot)
            && attempt.retries.count == 0
            && let Some(Pending { origin: Origin::Observer(..), .. }) = attempt.pending.first()
            && let Some(delay) = timeouts::before_observers_ballot(self.cx)
        {
            attempt.retries.count = 1;
            self.attempts.start(self.cx, slot, Stage::BackingOff, delay);
            return true;
        }
        false
    }

    /// Phase 1a, with a ballot above every round that this seat has used or seen.
    fn prepare(&mut self, slot: Slot, register: Register, own: Option<Entry>) {
        let Some((seat, attempt)) = expected(self.electorate.own()).zip(self.attempts.running(slot)) else {
            return;
        };
        self.cx.counters.ballots += 1;
        // Other acceptors probably hold the same promise as this seat's, which may be from long ago.
        let promised = self.records.get(slot).and_then(|record| record.held().promised());
        let seen = promised
            .filter(|_| self.electorate.is_bootstrapped())
            .map_or(attempt.retries.seen, |ballot| ballot.round.max(attempt.retries.seen));
        let round = match !self.electorate.is_bootstrapped() && self.cx.rules.distinct_bootstrap_ballots() {
            true => self.cx.next_bootstrap_round(seen),
            false => self.cx.next_round(seen),
        };
        let ballot = Ballot { epoch: self.electorate.epoch(), round, seat, opening: self.cx.me.opening };
        debug_assert!(
            round > seen || round == Round(u64::MAX),
            "a ballot is above all that were used or seen"
        );
        let query = self.attempts.next_query(self.cx, slot);
        let asked = self.subjects_to_ask(slot, own.as_ref());
        let base = self.records.learned(slot, register.generation).cloned();
        let prepare = match base.clone() {
            Some(base) => Message::PrepareRevision { query, register, ballot, base },
            None => Message::Prepare { query, register, ballot, asked: asked.to_wire() },
        };
        broadcast(self.cx, self.electorate, prepare);
        let proposer = Proposer::new(ballot, self.electorate.quorum(), own);
        self.attempts.start_waiting_for_quorum(
            self.cx,
            slot,
            Stage::Proposing { proposer, asked, base: base.map(Box::new) },
        );
    }

    /// The home seat's fast path: phase 2a without phase 1. The Accept leaves while this seat's own vote is being
    /// written. That vote counts, like any other, only once it is durable.
    fn propose_in_round_zero(&mut self, slot: Slot, register: Register, entry: Entry) {
        let Some(seat) = expected(self.electorate.own()) else { return };
        debug_assert!(self.attempts.may_skip_phase_1() && self.electorate.may_vote());
        debug_assert!(
            self.records.get(slot).is_some_and(|record| self.records.home(record) == seat)
                || !self.cx.rules.home_only(),
            "only the home seat uses round 0"
        );
        self.cx.counters.proposed_at_home += 1;
        let ballot =
            Ballot { epoch: self.electorate.epoch(), round: Round(0), seat, opening: self.cx.me.opening };
        let query = self.attempts.next_query(self.cx, slot);
        if entry.revision() > 0
            && let Some(attempt) = self.attempts.running_mut(slot)
        {
            attempt.uncounted = Some((register.generation, ballot));
        }
        let proposer = Proposer::home(ballot, self.electorate.quorum(), entry.clone());
        self.attempts.start_waiting_for_quorum(
            self.cx,
            slot,
            Stage::Proposing { proposer, asked: Asked::default(), base: None },
        );
        broadcast(self.cx, self.electorate, Message::Accept { query, register, ballot, entry });
        if let Some((attempt, id)) = self.attempts.running(slot).zip(self.records.id(slot)) {
            shared_votes::request(self.cx, self.electorate, &self.queues.rivals, id, attempt);
        }
    }

    fn forward(&mut self, slot: Slot, register: Register, home: LinkId, entry: Entry) {
        self.cx.counters.forwarded += 1;
        let length = entry.value.cbor().len();
        self.cx.outbox.send(&[home], &Message::Forward { register, entry });
        if let Some(attempt) = self.attempts.running_mut(slot) {
            attempt.forwarding.has_sent = true;
        }
        self.attempts.start(
            self.cx,
            slot,
            Stage::Forwarded { home, length, votes: SharedVotes::default() },
            timeouts::forward(self.cx),
        );
    }

    /// Retries the attempts whose timers have expired.
    pub(crate) fn retry_due(&mut self) {
        for slot in self.attempts.take_due(self.records, self.cx.now) {
            self.retry(slot);
        }
    }

    /// A query that can still succeed is sent again under its number, so that slow replies still count. Otherwise the
    /// attempt starts over.
    fn retry(&mut self, slot: Slot) {
        let cx = &mut *self.cx;
        let Some((attempt, record)) = self.attempts.running_mut(slot).zip(self.records.opened(slot)) else {
            return;
        };
        let since = attempt.timer.since;
        let awaited = attempt.awaited(self.electorate.quorum());
        if let Some(at) = awaited.and_then(|awaited| awaited.postponed(cx, since)) {
            return self.attempts.set_timer(slot, at);
        }
        let has_failed = match &attempt.stage {
            Stage::Reading { reader, .. } if reader.answered() >= self.electorate.quorum() => {
                attempt.retries.record_inconclusive_read();
                true
            }
            Stage::Proposing { proposer, .. } => {
                // A roster that this seat refuses, and that no request wants any more, would block all later ones.
                let is_unwanted =
                    |roster: &Entry| !attempt.pending.iter().any(|pending| pending.wants(&roster.value));
                let is_abandoned = record.is_roster()
                    && record.held().accepted().is_none()
                    && proposer.proposed().is_some_and(is_unwanted);
                // Other seats may still choose it, so the next ballot waits longer for their votes.
                attempt.retries.count += u32::from(is_abandoned);
                is_abandoned || proposer.is_refused()
            }
            // Its place is still repeated.
            Stage::Waiting if timeouts::skips_recheck(cx) => {
                self.attempts.set_timer(slot, cx.after(timeouts::RECHECK));
                return self.attempts.wake(slot);
            }
            Stage::Forwarded { home, length, .. } if timeouts::extends_forward(cx, *home, *length, since) => {
                return self.attempts.set_timer(slot, cx.after(timeouts::forward(cx)));
            }
            _ => false,
        };
        let is_useful = !has_failed && !attempt.pending.is_empty();
        let Some(query) = attempt.current_query(&cx.me, record.id()).filter(|_| is_useful) else {
            (attempt.in_force, attempt.stage) = (InForce::Unknown, Stage::Idle);
            return self.attempts.wake(slot);
        };
        attempt.retries.count += 1;
        // Other acceptors probably hold the same entry, and send it in each reply.
        let reply_length = record.held().entry().map_or(0, |entry| entry.value.cbor().len());
        if cx.outbox.send_again(self.electorate.others(record.id()), &query, reply_length, since) {
            attempt.timer.since = cx.now;
        }
        // This seat's own acceptor has answered, unless it is refusing a roster for a while.
        if record.is_roster() {
            cx.emit(Event::ToSelf(query));
        }
        let timeout = attempt.timeout(cx);
        self.attempts.set_timer(slot, cx.after(timeout));
    }
}

/// Sends a query to every acceptor of its register, including this seat's.
pub(super) fn broadcast(cx: &mut Context, electorate: &Electorate, message: Message) {
    if let Some(register) = message.register() {
        cx.outbox.send(electorate.others(&register.id), &message);
        cx.emit(Event::ToSelf(message));
    }
}
