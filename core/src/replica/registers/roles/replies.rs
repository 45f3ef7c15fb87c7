//! Counting the acceptors' replies to an attempt's query.

use std::time::Duration;

use super::inquiry::Inquirer;
use super::learner::LearnerHandler;
use super::proposer::broadcast;
use super::standbys::Standbys;
use crate::paxos::{AcceptorState, QueryId, Step, Tally, Verdict};
use crate::replica::peers::Electorate;
use crate::replica::policy::queue::Queues;
use crate::replica::policy::timeouts::{self, Collision};
use crate::replica::registers::expected;
use crate::replica::registers::in_flight::answers::{answer_absent, answer_from_quorum};
use crate::replica::registers::in_flight::attempt::{Attempt, InForce, Stage};
use crate::replica::registers::in_flight::attempts::Attempts;
use crate::replica::registers::in_flight::pending::{Pending, Votes, retain};
use crate::replica::registers::in_flight::queueing;
use crate::replica::registers::in_flight::retries::Reads;
use crate::replica::registers::in_flight::undecided::weight;
use crate::replica::registers::stored::fences::Fences;
use crate::replica::registers::stored::table::Table;
use crate::replica::runtime::{Context, Slot};
use crate::types::{Ballot, Entry, Generation, KeyVersion, Register, Seat, Seats};
use crate::wire::{Flags, Message};

/// What all replies have in common.
#[derive(Clone, Copy)]
pub(crate) struct Reply {
    pub(crate) from: Seat,
    /// A query of this opening.
    pub(crate) query: QueryId,
    /// The key that the query is about.
    pub(crate) slot: Slot,
}

impl Reply {
    /// The attempt, if the reply is to its current query. `must_match` is false only in mutation tests.
    fn attempt(self, attempts: &mut Attempts, must_match: bool) -> Option<&mut Attempt> {
        attempts.get_mut(self.slot).filter(|attempt| attempt.query == self.query.number || !must_match)
    }
}

/// See the [module](self).
pub(crate) struct ReplyHandler<'a> {
    pub(in super::super) cx: &'a mut Context,
    pub(in super::super) electorate: &'a Electorate,
    pub(in super::super) table: &'a mut Table,
    pub(in super::super) attempts: &'a mut Attempts,
    pub(in super::super) fences: &'a mut Fences,
    pub(in super::super) queues: &'a mut Queues,
    pub(in super::super) standbys: &'a Standbys,
}

impl ReplyHandler<'_> {
    /// Counts a promise. A quorum of them starts phase 2a.
    pub(crate) fn handle_promise(&mut self, reply: Reply, state: AcceptorState, flags: Flags) {
        let (rules, slot, term) = (self.cx.rules, reply.slot, self.attempts.term());
        self.attempts.wake(slot);
        let Some(attempt) = reply.attempt(self.attempts, rules.match_queries()) else { return };
        let Some(record) = self.table.records.opened(slot) else { return };
        let (generation, number) = (attempt.generation, attempt.query);
        attempt.record_receipts(&flags);
        attempt.admit_flagged(&flags);
        let Stage::Proposing { proposer, base, .. } = &mut attempt.stage else { return };
        let (ballot, base, ended) = (proposer.ballot(), base.clone(), flags.into_leases());
        if base.is_some() && !ended.is_empty() && proposer.proposed().is_none() {
            return self.attempts.end_leases(self.cx, &mut self.table.records, slot, &ended);
        }
        match proposer.promise(rules, reply.from, state, ended) {
            Step::Wait if proposer.is_split() => self.limit_wait(slot),
            Step::Wait => {}
            Step::Accept(entry) => {
                let (electorate, records, id) = (self.electorate, &self.table.records, record.id());
                Inquirer { cx: self.cx, electorate, records, id, term }.record_sent(attempt, &entry);
                for pending in attempt.pending.iter_mut().filter(|pending| pending.votes == Votes::Earlier) {
                    pending.votes = Votes::Later;
                }
                let query = QueryId { number, ..reply.query };
                let register = Register { id: record.id().clone(), generation };
                broadcast(self.cx, self.electorate, Message::Accept { query, register, ballot, entry });
            }
            Step::Chosen(entry) => self.learn(slot, generation, entry),
            // No lower ballot can be chosen in this register any more.
            Step::Nothing => {
                let base = base.as_deref();
                if let Some(lease) = base.and_then(Entry::erased_lease) {
                    return self.attempts.end_leases(self.cx, &mut self.table.records, slot, &[lease]);
                }
                match base {
                    Some(base) => attempt.record_fresh(base.revision()),
                    None => answer_absent(self.cx, attempt, number),
                }
                let revision = base.map_or(0, |base| base.revision().saturating_add(1));
                self.fences.release(rules, record.id(), KeyVersion { generation, revision });
                // A vote for a higher ballot can have arrived since, and still has to be finished.
                let has_later_vote = record.held().accepted().is_some_and(|(voted, _)| voted > ballot);
                retain(&mut attempt.pending, &mut |pending| has_later_vote || !pending.finishes());
                (attempt.stage, attempt.retries.reads) = (Stage::Idle, Reads::Promising);
            }
            Step::OwnEnded(leases) => {
                self.attempts.end_leases(self.cx, &mut self.table.records, slot, &leases)
            }
        }
    }

    /// Counts a vote. A quorum of them chooses the entry, and the other seats are notified.
    pub(crate) fn handle_accepted(&mut self, reply: Reply, flagged: bool) {
        let Some(attempt) = reply.attempt(self.attempts, self.cx.rules.count_by_ballot()) else { return };
        let generation = attempt.generation;
        let Stage::Proposing { proposer, .. } = &mut attempt.stage else { return };
        let Tally::Chosen { in_force } = proposer.vote(reply.from, flagged) else {
            if proposer.is_split() {
                self.limit_wait(reply.slot);
            }
            return;
        };
        let ballot = proposer.ballot();
        let Some(entry) = expected(proposer.proposed().cloned()) else { return };
        let Some(id) = self.table.records.opened(reply.slot).map(|record| record.id()) else { return };
        let register = Register { id: id.clone(), generation };
        let decided = match entry.first_revision() {
            0 => Message::Decided { register, ballot, in_force },
            revision => Message::DecidedRevision { register, revision, ballot, in_force },
        };
        self.cx.outbox.send(self.electorate.others(id), &decided);
        self.standbys.notify(self.cx, &decided, &entry);
        attempt.forwarding.senders = Seats::default();
        attempt.record_counted(self.cx.rules);
        if in_force {
            attempt.record_win(generation, entry.writer());
            attempt.record_losers(self.cx.rules, &entry);
            // Queued puts need no further read to know that they must wait.
            attempt.in_force = InForce::ConfirmedBy(reply.query.number);
        }
        self.learn(reply.slot, generation, entry);
    }

    /// An acceptor has promised a higher ballot. The others can still form a quorum, if the rival's Prepare reaches
    /// them after this ballot's Accept.
    pub(crate) fn handle_rejected(&mut self, reply: Reply, promised: Ballot) {
        let acceptors = self.acceptors(reply.slot);
        let Some(attempt) = reply.attempt(self.attempts, self.cx.rules.match_queries()) else { return };
        let Stage::Proposing { proposer, .. } = &mut attempt.stage else { return };
        attempt.retries.seen = attempt.retries.seen.max(promised.round);
        if proposer.refuse(reply.from, acceptors) {
            self.cx.counters.outbid += 1;
            self.back_off(reply.slot);
            self.attempts.wake(reply.slot);
        } else if proposer.is_split() {
            self.limit_wait(reply.slot);
        }
    }

    pub(crate) fn handle_read_reply(&mut self, reply: Reply, state: AcceptorState, flags: Flags) {
        let (rules, slot) = (self.cx.rules, reply.slot);
        self.attempts.wake(slot);
        let acceptors = self.acceptors(slot);
        let query = reply.query.number;
        if let Some(attempt) =
            self.attempts.get_mut(slot).filter(|attempt| attempt.indexed.inquiries.contains(&query))
        {
            return attempt
                .pending
                .iter_mut()
                .for_each(|pending| pending.count_reply(self.cx, reply.query, reply.from, &flags));
        }
        let Some(attempt) = reply.attempt(self.attempts, rules.match_queries()) else { return };
        attempt.record_receipts(&flags);
        attempt.admit_flagged(&flags);
        let Stage::Reading { reader, .. } = &mut attempt.stage else { return };
        let verdict = reader.answer(rules, reply.from, state, flags.into_leases());
        // Stores drop the rows of some system keys, and with them the generation.
        if !matches!(verdict, Verdict::Wait) && self.table.records.id(slot).is_some_and(|id| !id.is_system())
        {
            for get in attempt.pending.iter_mut().filter(|pending| pending.is_read()) {
                if get.arrived_before(attempt.query) || !rules.vacancy_follows_the_get() {
                    get.read_in = Some(attempt.generation);
                }
            }
        }
        match verdict {
            Verdict::Wait => {}
            Verdict::Chosen(entry) => self.finish_read(slot, &entry),
            Verdict::Absent => {
                answer_absent(self.cx, attempt, attempt.query);
                attempt.stage = Stage::Idle;
                // A request to finish a vote knows that there is one, and goes straight to a ballot.
                attempt.retries.reads = if attempt.pending.iter().any(Pending::finishes) {
                    Reads::Futile
                } else {
                    Reads::Promising
                };
            }
            Verdict::Unsure if reader.answered() < acceptors => self.limit_wait(slot),
            Verdict::Unsure => self.handle_unsure(slot),
        }
    }

    fn handle_unsure(&mut self, slot: Slot) {
        let Some(attempt) = self.attempts.running_mut(slot) else { return };
        attempt.retries.record_inconclusive_read();
        if attempt.retries.needs_ballot() { attempt.stage = Stage::Idle } else { self.back_off(slot) }
    }

    /// A read has found that `entry` is chosen.
    fn finish_read(&mut self, slot: Slot, entry: &Entry) {
        let Some(attempt) = self.attempts.running_mut(slot) else { return };
        let generation = attempt.generation;
        let Stage::Reading { reader, .. } = std::mem::replace(&mut attempt.stage, Stage::Idle) else {
            return;
        };
        self.learn(slot, generation, entry.clone());
        let records = &mut self.table.records;
        let Some((attempt, record)) = self.attempts.running_mut(slot).zip(records.get(slot)) else { return };
        queueing::review(self.cx, self.electorate, self.queues, record, attempt);
        let flagged = answer_from_quorum(
            self.cx,
            attempt,
            &reader,
            entry,
            records.next_generation(record.id(), generation),
        );
        let learned = records.learned(slot, generation).map_or(u64::MAX, Entry::revision);
        if !flagged.is_empty() {
            self.attempts.end_leases(self.cx, records, slot, &flagged);
        } else if attempt.pending.iter().any(|pending| pending.fresh_from > Some(learned)) {
            self.handle_unsure(slot);
        }
    }

    /// A quorum's replies are inconclusive. The remaining acceptors could settle the query, but may have failed, so the
    /// attempt waits for them only a little longer than it would back off.
    fn limit_wait(&mut self, slot: Slot) {
        let delay = self.backoff(slot).saturating_add(timeouts::STRAGGLERS);
        let at = self.cx.after(delay);
        if let Some(attempt) = self.attempts.running_mut(slot).filter(|attempt| attempt.timer.due > Some(at))
        {
            if matches!(attempt.stage, Stage::Proposing { .. }) {
                attempt.retries.record_collision(attempt.query);
            }
            self.attempts.set_timer(slot, at);
        }
    }

    fn back_off(&mut self, slot: Slot) {
        let delay = self.backoff(slot);
        let Some(attempt) = self.attempts.running_mut(slot) else { return };
        attempt.retries.record_collision(attempt.query);
        self.attempts.start(self.cx, slot, Stage::BackingOff, delay);
    }

    fn backoff(&mut self, slot: Slot) -> Duration {
        let cx = &mut *self.cx;
        let Some(attempt) = self.attempts.running(slot) else { return Duration::ZERO };
        let transfer =
            (weight(&self.table.records, slot) > 1).then(|| cx.now.saturating_sub(attempt.timer.since));
        let has_rival = match attempt.stage {
            Stage::Proposing { .. } => true,
            Stage::Reading { .. } => false,
            _ => self.table.records.get(slot).is_some_and(|record| record.held().accepted().is_some()),
        };
        cx.draw(Collision { tries: attempt.retries.count, transfer, has_rival }.backoff(cx))
    }

    /// The number of reachable acceptors of a key, including this seat's.
    fn acceptors(&self, slot: Slot) -> usize {
        1 + self.table.records.id(slot).map_or(0, |id| self.electorate.others(id).len())
    }

    fn learn(&mut self, slot: Slot, generation: Generation, entry: Entry) {
        LearnerHandler { cx: self.cx, table: self.table, attempts: self.attempts }
            .learn(slot, generation, entry);
    }
}
