//! The proposer's side: a request joins the key's attempt, and the attempt queries, proposes, forwards or waits.
//!
//! Every reply, every timer and everything that is learned makes the attempt ready; `settle` then decides which requests
//! have their answer, and what to try next.

use std::time::Duration;

use super::Registers;
use super::attempt::{Attempt, Goal, Pending, Stage, patience};
use super::invariants::expected;
use crate::paxos::{Proposer, QueryId, Reader};
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Event, Origin, Slot, leases_per_query, time_for};
use crate::sorted::Gather;
use crate::transport::LinkId;
use crate::types::{Ballot, Bootstrap, Entry, Generation, KeyId, Lease, Register, Round, Seat, Value};
use crate::wire::Message;

impl Registers {
    /// A request joins a key's attempt, in the newest generation that is known.
    pub(crate) fn want(&mut self, cx: &Context, id: &KeyId, origin: Origin, goal: Goal) {
        let slot = self.open(id);
        self.want_in(cx, slot, self.generation(slot), origin, goal);
    }

    pub(super) fn want_in(
        &mut self,
        cx: &Context,
        slot: Slot,
        generation: Generation,
        origin: Origin,
        goal: Goal,
    ) {
        let place = self.attempting.len();
        let Some(record) = self.opened_mut(slot) else { return };
        let is_new = record.attempt.is_none();
        let attempt = record.attempt.get_or_insert_with(|| Box::new(Attempt::new(generation, place)));
        if generation > attempt.generation {
            attempt.move_to(generation);
        }
        if matches!(attempt.stage, Stage::Waiting) {
            attempt.stage = Stage::Idle;
        }
        let pending = Pending { origin, goal, joined: cx.query };
        if pending.repeats(cx.rules, &attempt.pending) {
            return self.ready.push_back(slot);
        }
        let ends: Vec<KeyId> =
            pending.entry().into_iter().flat_map(|own| &own.leases).map(Lease::end).gather();
        attempt.pending.push(pending);
        if is_new {
            self.attempting.push(slot);
        }
        self.ready.push_back(slot);
        for end in ends {
            self.await_end(slot, &end);
        }
    }

    /// Puts something for the cluster's own sake.
    pub(crate) fn propose(&mut self, cx: &mut Context, id: &KeyId, value: Value) {
        let entry = cx.entry(value);
        self.want(cx, id, Origin::Cluster, Goal::Put { entry, within: None, turn: None });
    }

    /// Every request of an attempt has its answer.
    pub(super) fn drop_attempt(&mut self, slot: Slot) {
        self.forget_ends(slot);
        if let Some(attempt) = self.record_mut(slot).and_then(|record| record.attempt.take()) {
            self.queries.remove(&attempt.query);
            self.due.cancel(slot, attempt.due);
            self.attempting.swap_remove(attempt.place);
            if let Some(moved) = self.attempting.get(attempt.place).copied()
                && let Some(other) = self.running_mut(moved)
            {
                other.place = attempt.place;
            }
        }
        self.close(slot);
    }

    /// Starts a stage, and sets when to try again should it come to nothing.
    pub(super) fn start(&mut self, cx: &Context, slot: Slot, stage: Stage, after: Duration) {
        if let Some(attempt) = self.running_mut(slot) {
            (attempt.stage, attempt.since) = (stage, cx.now);
            self.set_due(slot, cx.after(after));
        }
    }

    /// Names a new query of a key's attempt. Replies to the one before are too old from now on.
    fn next_query(&mut self, cx: &mut Context, slot: Slot) -> QueryId {
        let query = cx.next_query();
        let before =
            self.running_mut(slot).map(|attempt| std::mem::replace(&mut attempt.query, query.number));
        if let Some(before) = before
            && cx.rules.match_queries()
            && cx.rules.count_by_ballot()
        {
            self.queries.remove(&before);
        }
        self.queries.insert(query.number, slot);
        query
    }

    pub(super) fn patience(&self, cx: &mut Context, slot: Slot) -> Duration {
        let tries = self.record(slot).and_then(|record| record.attempt.as_ref()).map_or(0, |at| at.tries);
        let after = patience(cx.settings.retry_after, tries);
        after + cx.jitter(after / 4)
    }

    /// The register that a key's attempt is about.
    pub(super) fn attempted_register(&self, slot: Slot) -> Option<Register> {
        Some(Register { id: self.opened(slot)?.id.clone(), generation: self.running(slot)?.generation })
    }

    /// The leases for the query that a key's attempt has just begun.
    fn name_leases(&mut self, cx: &Context, slot: Slot, with: Option<&Entry>) -> Vec<Lease> {
        let most = leases_per_query(&cx.settings);
        self.running_mut(slot).map(|attempt| attempt.name_leases(with, most)).unwrap_or_default()
    }

    /// Asks all seats what they have accepted.
    pub(super) fn read(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        known: Option<Entry>,
    ) {
        let Some(register) = self.attempted_register(slot) else { return };
        cx.counters.quorum_reads += 1;
        let query = self.next_query(cx, slot);
        let asked = self.name_leases(cx, slot, known.as_ref());
        let reader = Reader::new(electorate.quorum(), electorate.epoch(), known);
        let epoch = electorate.epoch();
        ask_all(cx, electorate, Message::Read { query, epoch, register, asked: asked.clone() });
        let patience = self.patience(cx, slot);
        self.start(cx, slot, Stage::Reading { reader, asked }, patience);
    }

    /// Starts a ballot at phase 1. With nothing of its own to propose, it finishes what others have begun.
    pub(super) fn propose_ballot(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        own: Option<Entry>,
    ) {
        let Some(seat) = expected(electorate.own()) else { return };
        let Some(register) = self.attempted_register(slot) else { return };
        let seen = self.running(slot).map_or(Round(0), |attempt| attempt.seen);
        cx.counters.ballots += 1;
        let (epoch, round) = (electorate.epoch(), cx.next_round(seen));
        let ballot = Ballot { epoch, round, seat, opening: cx.me.opening };
        let query = self.next_query(cx, slot);
        let asked = self.name_leases(cx, slot, own.as_ref());
        ask_all(cx, electorate, Message::Prepare { query, register, ballot, asked: asked.clone() });
        let proposer = Proposer::new(ballot, electorate.quorum(), own);
        let patience = self.patience(cx, slot);
        self.start(cx, slot, Stage::Proposing { proposer, asked }, patience);
    }

    /// The fast path of the home seat: round 0, straight to phase 2. The Accept leaves while this seat's own vote is on its
    /// way to the disk. It is no vote: that counts, like any other, once it is durable.
    pub(super) fn propose_at_home(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        entry: Entry,
    ) {
        let Some(seat) = expected(electorate.own()) else { return };
        let Some(register) = self.attempted_register(slot) else { return };
        debug_assert!(self.may_skip_phase_1 && electorate.may_vote() && !self.is_paused);
        cx.counters.proposed_at_home += 1;
        let (epoch, round) = (electorate.epoch(), Round(0));
        let ballot = Ballot { epoch, round, seat, opening: cx.me.opening };
        let query = self.next_query(cx, slot);
        let proposer = Proposer::home(ballot, electorate.quorum(), entry.clone());
        let patience = self.patience(cx, slot);
        self.start(cx, slot, Stage::Proposing { proposer, asked: Vec::new() }, patience);
        ask_all(cx, electorate, Message::Accept { query, register, ballot, entry });
    }

    /// Asks the key's home seat to propose.
    pub(super) fn forward(&mut self, cx: &mut Context, slot: Slot, home: LinkId, entry: Entry) {
        let Some(register) = self.attempted_register(slot) else { return };
        cx.counters.forwarded += 1;
        let length = entry.value.cbor().len();
        cx.outbox.send(&[home], &Message::Forward { register, entry });
        if let Some(attempt) = self.running_mut(slot) {
            attempt.forwarded = true;
        }
        let patience = cx.settings.forward_timeout;
        self.start(cx, slot, Stage::Forwarded { home, length }, patience);
    }

    /// An attempt has waited long enough. Seats that are only slow, or have lost a message, are asked the same again: their
    /// replies to what they were asked first count all the same.
    pub(crate) fn try_again(&mut self, cx: &mut Context, electorate: &Electorate, slot: Slot) {
        let again = self.question(cx, slot);
        // Other acceptors probably hold the same entry, and send it in each reply.
        let held = self.opened(slot).and_then(|record| record.held.entry());
        let reply = held.map_or(0, |entry| entry.value.cbor().len());
        let Some(attempt) = self.running_mut(slot) else { return };
        let since = attempt.since;
        let is_over = match &attempt.stage {
            Stage::Reading { reader, .. } if reader.answered() >= electorate.quorum() => {
                attempt.unsure += 1;
                true
            }
            Stage::Proposing { proposer, .. } => proposer.is_refused(),
            // A home seat that stands still answers no ping either.
            Stage::Forwarded { home, length }
                if cx.outbox.may_be_under_way(*home, *length, since)
                    && cx.now < since.saturating_add(cx.settings.forward_timeout + time_for(*length)) =>
            {
                return self.set_due(slot, cx.after(cx.settings.forward_timeout));
            }
            _ => false,
        };
        match again {
            Some(message) if !is_over && !attempt.pending.is_empty() => {
                attempt.tries += 1;
                let others = message.register().map_or(&[][..], |register| electorate.others(&register.id));
                if cx.outbox.send_again(others, &message, reply, since) {
                    attempt.since = cx.now;
                }
                // This seat's own acceptor has answered, unless it refuses a roster for a while.
                let is_roster = |register: &Register| Bootstrap::ends_epoch(&register.id).is_some();
                if message.register().is_some_and(is_roster) {
                    cx.emit(Event::ToSelf(message));
                }
                let patience = self.patience(cx, slot);
                self.set_due(slot, cx.after(patience));
            }
            _ => {
                attempt.in_force = 0;
                attempt.stage = Stage::Idle;
                self.ready.push_back(slot);
            }
        }
    }

    /// The home seat that was asked is down, or has dropped that: nobody waits for it.
    pub(crate) fn home_lost(&mut self, seat: Seat) {
        for slot in self.all_attempting() {
            let Some(record) = self.opened_mut(slot).filter(|record| record.home == seat) else { continue };
            if let Some(attempt) = &mut record.attempt
                && matches!(attempt.stage, Stage::Forwarded { .. })
            {
                attempt.stage = Stage::Idle;
                self.ready.push_back(slot);
            }
        }
    }

    /// A seat has come: it is asked what the others are being asked.
    pub(crate) fn ask_again(&self, cx: &mut Context, link: LinkId) {
        for slot in self.all_attempting() {
            if let Some(message) = self.question(cx, slot) {
                cx.outbox.send(&[link], &message);
            }
        }
    }

    /// What a key's attempt is asking the acceptors.
    fn question(&self, cx: &Context, slot: Slot) -> Option<Message> {
        let record = self.record(slot)?;
        let attempt = record.attempt.as_ref()?;
        let register = Register { id: record.id.clone(), generation: attempt.generation };
        let query = QueryId { opening: cx.me.opening, number: attempt.query };
        Some(match &attempt.stage {
            Stage::Reading { reader, asked } => {
                Message::Read { query, epoch: reader.epoch(), register, asked: asked.clone() }
            }
            Stage::Proposing { proposer, asked } => {
                let ballot = proposer.ballot();
                match proposer.proposed().cloned() {
                    Some(entry) => Message::Accept { query, register, ballot, entry },
                    None => Message::Prepare { query, register, ballot, asked: asked.clone() },
                }
            }
            _ => return None,
        })
    }

    /// The total [weight](Self::weight) of the keys that are being finished in the background.
    pub(super) fn finishing(&self) -> usize {
        let finishes = |attempt: &Attempt| attempt.pending.iter().any(Pending::finishes);
        let slots = self.attempting.iter().filter(|slot| self.attempt(**slot).is_some_and(finishes));
        slots.map(|slot| self.weight(*slot)).sum()
    }

    /// The cost of a ballot for a key: 1, and 1 more for each 64 KiB of the accepted value that promises carry.
    pub(super) fn weight(&self, slot: Slot) -> usize {
        let accepted = self.record(slot).and_then(|record| record.held.accepted());
        1 + accepted.map_or(0, |(_, entry)| entry.value.cbor().len() >> 16)
    }
}

/// Asks every seat, this one included.
pub(super) fn ask_all(cx: &mut Context, electorate: &Electorate, message: Message) {
    if let Some(register) = message.register() {
        cx.outbox.send(electorate.others(&register.id), &message);
        cx.emit(Event::ToSelf(message));
    }
}
