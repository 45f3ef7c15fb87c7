//! The acceptor's side: what a seat replies. And what it learns: that an entry is chosen.

use std::time::Duration;

use super::rows::permits;
use super::{Goal, Registers};
use crate::paxos::{AcceptorState, Answer, QueryId};
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Event, LONG, Origin, Slot};
use crate::transport::LinkId;
use crate::types::{Ballot, Bootstrap, Entry, Generation, Lease, Register, Seat};
use crate::wire::Message;

/// How many keys are finished in the background at a time. A long value counts as several.
const FINISHING: usize = 64;

/// How many times as long the proposer of a long entry is given to finish it, at most.
const MOST_PATIENCE: usize = 30;

/// The seat that a message came from, and how to reply: by a link, or to this seat itself.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) seat: Seat,
    /// `None` is this seat.
    pub(crate) link: Option<LinkId>,
}

impl Sender {
    pub(crate) fn reply(self, cx: &mut Context, message: Message) {
        match self.link {
            Some(link) => cx.outbox.send(&[link], &message),
            None => cx.tell_self(message),
        }
    }

    /// Replies to what an acceptor cannot take.
    fn turn_down(self, cx: &mut Context, query: QueryId, register: Register, answer: Answer) {
        match answer {
            Answer::Rejected(promised) => self.reply(cx, Message::Rejected { query, promised }),
            Answer::Known(entry) => self.reply(cx, Message::Chosen { register, entry }),
            Answer::Stale(generation) => self.reply(cx, Message::Stale { register, generation }),
            _ => {}
        }
    }
}

impl Registers {
    /// Which of the leases that were asked for, and of those of the entry held, have ended here.
    fn ended_of(&self, cx: &Context, asked: &[Lease], state: &AcceptorState) -> Vec<Lease> {
        let own = state.entry().map_or(&[][..], |entry| &entry.leases);
        let unasked = own.iter().filter(|lease| !asked.contains(lease));
        let mut ended = self.ended(cx.rules, asked.iter().chain(unasked));
        ended.dedup();
        ended
    }

    /// Phase 1b.
    pub(crate) fn handle_prepare(
        &mut self,
        cx: &mut Context,
        slot: Slot,
        (from, query): (Sender, QueryId),
        (register, ballot): (Register, Ballot),
        asked: &[Lease],
    ) {
        let rules = cx.rules;
        let generation = register.generation;
        match self.vote(rules, slot, |acceptor| acceptor.prepare(rules, generation, ballot)) {
            Some(Answer::Promise(state)) => {
                let ended = self.ended_of(cx, asked, &state);
                from.reply(cx, Message::Promise { query, state, ended });
            }
            Some(answer) => from.turn_down(cx, query, register, answer),
            None => {}
        }
    }

    /// Phase 2b.
    pub(crate) fn handle_accept(
        &mut self,
        cx: &mut Context,
        slot: Slot,
        (from, query): (Sender, QueryId),
        (register, ballot): (Register, Ballot),
        entry: Entry,
    ) {
        let rules = cx.rules;
        let Some(record) = self.opened(slot) else { return };
        if !permits(&self.cluster, &register.id, &entry) || self.is_fenced_off(cx, ballot) {
            return;
        }
        let from_home = !Bootstrap::decides(&register.id) && record.home == ballot.seat;
        let (generation, leases) = (register.generation, entry.leases.clone());
        let patience = (entry.value.cbor().len() / LONG).min(MOST_PATIENCE);
        let answer =
            self.vote(rules, slot, |acceptor| acceptor.accept(rules, generation, ballot, entry, from_home));
        match answer {
            Some(Answer::Accepted) => {
                debug_assert!(self.is_voted_for(slot, generation, ballot) || !rules.stale_generations());
                self.unlearned.push_back((cx.after(cx.settings.finish_after), slot, patience));
                let flagged = !self.ended(rules, &leases).is_empty();
                from.reply(cx, Message::Accepted { query, flagged });
                if !leases.is_empty() {
                    cx.emit(Event::Accepted(leases));
                }
            }
            Some(answer) => from.turn_down(cx, query, register, answer),
            None => {}
        }
    }

    pub(crate) fn handle_read(
        &mut self,
        cx: &mut Context,
        slot: Slot,
        (from, query): (Sender, QueryId),
        register: Register,
        asked: &[Lease],
    ) {
        let rules = cx.rules;
        match self.vote(rules, slot, |acceptor| acceptor.read(rules, register.generation)) {
            Some(Ok(state)) => {
                let ended = self.ended_of(cx, asked, &state);
                from.reply(cx, Message::ReadReply { query, state, ended });
            }
            Some(Err(answer)) => from.turn_down(cx, query, register, answer),
            None => {}
        }
    }

    /// A seat asks this one, the key's home, to propose an entry.
    pub(crate) fn handle_forward(
        &mut self,
        cx: &mut Context,
        slot: Slot,
        from: Sender,
        register: Register,
        entry: Entry,
    ) {
        if !permits(&self.cluster, &register.id, &entry) {
            return; // No acceptor would take it, so it would be proposed for ever.
        }
        let generation = self.generation(slot);
        if generation > register.generation {
            return from.reply(cx, Message::Stale { register, generation });
        }
        if let Some(entry) = self.learned(slot, register.generation).cloned() {
            return from.reply(cx, Message::Chosen { register, entry });
        }
        if self.attempts() < cx.settings.max_requests {
            // In this generation only: the seat that asked may have its answer by the time there is another.
            let within = cx.rules.bind_to_generation().then_some(register.generation);
            let goal = Goal::Put { entry, within, turn: None };
            self.want_in(cx, slot, register.generation, Origin::Cluster, goal);
        }
    }

    /// The entry that a quorum has accepted at a ballot is chosen, as its proposer tells.
    pub(crate) fn handle_decided(
        &mut self,
        cx: &mut Context,
        slot: Slot,
        from: Sender,
        (register, ballot): (Register, Ballot),
        in_force: bool,
    ) {
        let Some(held) = self.opened(slot).map(|record| &record.held) else { return };
        let generation = register.generation;
        if held.generation() > generation || held.learned(generation).is_some() {
            return;
        }
        match held.accepted() {
            // A ballot has one entry only.
            Some((at, entry)) if held.generation() == generation && at == ballot => {
                let entry = entry.clone();
                if in_force {
                    self.record_in_force(slot, generation, &entry);
                }
                self.learn(cx, slot, generation, entry);
            }
            // The proposal was lost, or is overtaken.
            _ => from.reply(cx, Message::Fetch { registers: vec![register] }),
        }
    }

    /// Takes in that an entry was chosen.
    pub(crate) fn learn(&mut self, cx: &mut Context, slot: Slot, generation: Generation, entry: Entry) {
        let (request, is_permanent) = (entry.request, entry.is_permanent());
        if !self.record_chosen(cx.rules, cx.now, slot, generation, entry) {
            return;
        }
        if let Some(attempt) = self.attempt_mut(slot) {
            // Another seat may have been asked for the same, and have put it.
            attempt.take_queued(|queued| is_permanent || queued.request == request);
            self.ready.push_back(slot);
        }
        if let Some(lease) = self.lease_of_end(slot) {
            self.end_learned(cx, slot, &lease);
        }
        cx.emit(Event::Learned(slot, generation));
    }

    /// Finishes, in the background, what was accepted here a while ago and is still not learned.
    pub(crate) fn finish_unlearned(&mut self, cx: &Context, electorate: &Electorate) {
        let mut finishing = None;
        for _ in 0..self.unlearned.len() {
            let due = |(at, ..): &mut (Duration, Slot, usize)| *at <= cx.now;
            let Some((_, slot, patience)) = self.unlearned.pop_front_if(due) else { return };
            let Some(record) = self.record(slot).filter(|record| record.held.is_unlearned()) else {
                continue;
            };
            let generation = record.held.generation();
            let mut full = || *finishing.get_or_insert_with(|| self.finishing()) >= FINISHING;
            // Joining an attempt moves it to this generation, which is a second guard against its late promises. The mutation
            // removes both.
            let is_left_behind = !cx.rules.nothing_by_generation()
                && record.attempt.as_ref().is_some_and(|attempt| attempt.generation < generation);
            if patience > 0 || is_left_behind || !electorate.has_quorum() || full() {
                let patience = patience.saturating_sub(1);
                self.unlearned.push_back((cx.after(cx.settings.finish_after), slot, patience));
                continue;
            }
            finishing = finishing.map(|count| count + self.weight(slot));
            self.want_in(cx, slot, generation, Origin::Cluster, Goal::Finish(generation));
        }
    }

    /// When something that is unlearned is to be finished.
    pub(crate) fn finish_at(&self) -> Option<Duration> {
        self.unlearned.front().map(|(at, ..)| *at)
    }
}
