//! The acceptor's replies to queries about one register, and to fences.

use crate::paxos::{Acceptor, AcceptorState, Answer, QueryId};
use crate::replica::policy::timeouts;
use crate::replica::registers::in_flight::attempts::Attempts;
use crate::replica::registers::in_flight::pending::Goal;
use crate::replica::registers::in_flight::swap::Swap;
use crate::replica::registers::in_flight::undecided::UndecidedVotes;
use crate::replica::registers::stored::fences::Fences;
use crate::replica::registers::stored::table::Table;
use crate::replica::runtime::{Context, Event, Origin, Sender, Slot};
use crate::types::{Ballot, Bootstrap, Entry, Generation, Lease, Register, Round, Value};
use crate::wire::{Asked, Flags, Horizons, Message, Subject, Undecided};

/// What Prepare, Accept and Read have in common.
pub(crate) struct Query {
    pub(crate) from: Sender,
    pub(crate) id: QueryId,
    pub(crate) register: Register,
    /// The open slot of the register's key.
    pub(crate) slot: Slot,
}

impl Query {
    /// Sends an answer other than a promise or a vote.
    fn decline(self, cx: &mut Context, answer: Answer) {
        let Self { from, id: query, register, .. } = self;
        match answer {
            Answer::Rejected(promised) => from.reply(cx, Message::Rejected { query, promised }),
            Answer::Known(entry) => from.reply(cx, Message::Chosen { register, entry }),
            Answer::Stale(generation) => from.reply(cx, Message::Stale { register, generation }),
            Answer::Invalid | Answer::Promise(_) | Answer::Accepted => {}
        }
    }
}

/// See the [module](self). The outbox holds each reply until the state behind it is durable.
pub(crate) struct AcceptorHandler<'a> {
    pub(in super::super) cx: &'a mut Context,
    pub(in super::super) table: &'a mut Table,
    pub(in super::super) attempts: &'a mut Attempts,
    pub(in super::super) undecided: &'a mut UndecidedVotes,
    pub(in super::super) fences: &'a mut Fences,
}

impl AcceptorHandler<'_> {
    /// Phase 1b.
    pub(crate) fn handle_prepare(&mut self, query: Query, ballot: Ballot, asked: &Asked) {
        let (rules, generation) = (self.cx.rules, query.register.generation);
        match self.table.vote(rules, query.slot, |acceptor| acceptor.prepare(rules, generation, ballot)) {
            Some(Answer::Promise(state)) => {
                let ended = self.flagged(&query, asked, &state);
                query.from.reply(self.cx, Message::Promise { query: query.id, state, ended });
            }
            Some(answer) => query.decline(self.cx, answer),
            None => {}
        }
    }

    /// Phase 1b for the revision after `base`, which the learner has just been given.
    pub(crate) fn handle_prepare_revision(&mut self, query: Query, ballot: Ballot, base: &Entry) {
        let (rules, version) = (self.cx.rules, base.version_in(query.register.generation));
        match self.table.vote(rules, query.slot, |acceptor| acceptor.prepare_revision(rules, version, ballot))
        {
            Some(Answer::Promise(state)) => {
                if base.is_tombstone() {
                    self.table.mark_urgent(&query.register.id);
                }
                let ended = self.table.records.ending(rules, &query.register.id, base);
                query.from.reply(self.cx, Message::Promise { query: query.id, state, ended });
            }
            Some(answer) => query.decline(self.cx, answer),
            None => {}
        }
    }

    /// Phase 2b.
    pub(crate) fn handle_accept(&mut self, query: Query, ballot: Ballot, entry: Entry) {
        let (rules, slot, generation) = (self.cx.rules, query.slot, query.register.generation);
        let Some(record) = self.table.records.opened(slot) else { return };
        if !self.table.permits(record.id(), &entry) || self.fences.refuses(ballot) && rules.keep_fences() {
            return;
        }
        let revision = entry.first_revision();
        if revision > 0 && !record.held().knows(generation, revision - 1) && rules.learn_before_next_vote() {
            return query.from.reply(self.cx, Message::Fetch { registers: vec![query.register] });
        }
        // So each chosen revision precedes the end of its entry. This seat has checked its own proposals in round 0,
        // and has to record that the round is used.
        let flagged = !self.table.records.flagged(rules, &entry.leases).is_empty();
        if revision > 0
            && flagged
            && (query.from.link.is_some() || ballot.round > Round(0))
            && (ballot.round == Round(0) || rules.no_votes_after_an_end())
            && record.held().generation() == generation
            && !self.table.records.ending(rules, record.id(), &entry).is_empty()
        {
            return query.decline(self.cx, Answer::Rejected(ballot));
        }
        let from_home = !Bootstrap::decides(record.id()) && self.table.records.home(record) == ballot.seat;
        let (leases, length) = (entry.leases.clone(), entry.value.cbor().len());
        let answer = self
            .table
            .vote(rules, slot, |acceptor| acceptor.accept(rules, generation, ballot, entry, from_home));
        match answer {
            Some(Answer::Accepted) => {
                debug_assert!(self.has_voted(slot, generation, ballot) || !rules.stale_generations());
                if revision == 0 || rules.revision_votes_are_undecided() {
                    self.undecided.add_new(self.cx, slot, revision, length);
                }
                query.from.reply(self.cx, Message::Accepted { query: query.id, flagged });
                if !leases.is_empty() {
                    self.cx.emit(Event::Accepted(leases));
                }
            }
            Some(answer) => query.decline(self.cx, answer),
            None => {}
        }
    }

    pub(crate) fn handle_read(&mut self, query: Query, asked: &Asked) {
        let (rules, generation) = (self.cx.rules, query.register.generation);
        // An inquiry asks for a receipt in a later generation. Once there, the acceptor can no longer learn the swap.
        let stays_behind = !rules.inquiries_close_the_register()
            && self.table.records.generation(query.slot) < generation
            && asked.subjects().any(|subject| matches!(subject, Subject::Receipt(_)));
        let read = |acceptor: &mut Acceptor| {
            if stays_behind { Ok(AcceptorState::Empty {}) } else { acceptor.read(rules, generation) }
        };
        match self.table.vote(rules, query.slot, read) {
            Some(Ok(mut state)) => {
                if let AcceptorState::Revising { next, .. } = &mut state {
                    // Two values may not fit in a frame, and the reader only needs to know that there is a vote.
                    **next = Entry { value: Value::yes(), leases: Vec::new(), ..**next }
                        .stamped(next.stamp(), next.skipped());
                }
                if asked.subjects().any(|subject| matches!(subject, Subject::Abstention(_))) {
                    // A crash must not take the store back to the generation that it has left.
                    self.table.write_now(&query.register.id);
                }
                let ended = self.flagged(&query, asked, &state);
                query.from.reply(self.cx, Message::ReadReply { query: query.id, state, ended });
            }
            Some(Err(answer)) => query.decline(self.cx, answer),
            None => {}
        }
    }

    /// A seat asks this one, the key's home, to propose an entry.
    pub(crate) fn handle_forward(&mut self, from: Sender, slot: Slot, register: Register, entry: Entry) {
        if !self.table.permits(&register.id, &entry) {
            return; // No acceptor would take it, so it would be proposed for ever.
        }
        let records = &mut self.table.records;
        let generation = records.generation(slot);
        if generation > register.generation {
            return from.reply(self.cx, Message::Stale { register, generation });
        }
        let learned = records.learned(slot, register.generation);
        if let Some(entry) = learned.filter(|learned| learned.revision() >= entry.first_revision()).cloned() {
            return from.reply(self.cx, Message::Chosen { register, entry });
        }
        if self.attempts.slots().len() < self.cx.settings.max_requests {
            // In this generation only: by the next one, the sender may already have told its client that it lost.
            let within = self.cx.rules.bind_to_generation().then_some(register.generation);
            let goal = match entry.revision() {
                0 => Goal::Put { entry, within, turn: None },
                _ => Goal::Swap(Swap::of(register.generation, &entry)),
            };
            self.attempts.join(self.cx, records, slot, register.generation, Origin::Cluster, goal);
            if let Some(attempt) = self.attempts.running_mut(slot) {
                attempt.forwarding.senders.insert(from.seat);
            }
        }
    }

    /// A restarted seat fences off its earlier openings. It repeats the request until it gets a reply.
    pub(crate) fn handle_fence(&mut self, from: Sender, query: QueryId) {
        if query.opening < self.fences.of(from.seat) {
            return;
        }
        self.fences.raise(from.seat, query.opening);
        let records = &self.table.records;
        let blocking = self.fences.blocking(from.seat, || match self.cx.rules.fence_what_is_decided() {
            true => self.undecided.expedite(self.cx.now, records, self.attempts, from.seat),
            false => Vec::new(),
        });
        blocking.retain(|(id, version)| {
            records.by_id(id).is_some_and(|record| record.held().voted_version() == Some(*version))
        });
        if blocking.is_empty() {
            debug_assert_eq!(self.fences.of(from.seat), query.opening);
            // The reply waits for a batch, which must hold the fence and everything learned so far.
            self.table.journal.write_now();
            from.reply(self.cx, Message::Fenced { query, learned: self.table.journal.last_change() });
        }
    }

    /// Adopts another store's vote from the previous epoch. It does not count as a vote of this store.
    pub(crate) fn adopt(&mut self, Undecided { register, ballot, entry }: Undecided) {
        let (rules, generation) = (self.cx.rules, register.generation);
        let (slot, leases) = (self.table.records.open(&register.id), entry.leases.clone());
        // A vote below the floor cannot have been chosen, or this store would have learned it.
        let is_below_floor = self.table.records.lifted(slot, generation) > generation;
        let adopt = |acceptor: &mut Acceptor| acceptor.take_over(rules, generation, ballot, entry);
        if !is_below_floor && self.table.vote(rules, slot, adopt) == Some(true) {
            self.undecided.add(slot, self.cx.after(timeouts::announcement(self.cx)));
            if !leases.is_empty() {
                self.cx.emit(Event::Accepted(leases));
            }
        }
        self.table.records.close(slot);
    }

    /// The reply to what was asked, and about the leases of the accepted entry. A missing receipt shows something only
    /// beside the key's horizons.
    fn flagged(&self, query: &Query, asked: &Asked, state: &AcceptorState) -> Vec<Lease> {
        let register = &query.register;
        let (records, mut flags, mut needs_horizons) = (&self.table.records, Flags::default(), false);
        let own = state.entry().map_or(&[][..], |entry| &entry.leases);
        let unasked = own.iter().filter(|lease| !asked.has_lease(lease)).map(Subject::Lease);
        for subject in asked.subjects().chain(unasked) {
            let is_flagged = match subject {
                Subject::Lease(lease) => records.flags(self.cx.rules, lease),
                Subject::Receipt(swap) => {
                    needs_horizons = true;
                    records.has_receipt(swap)
                }
                Subject::Abstention(generation) => self.abstains(query, generation),
            };
            if is_flagged {
                flags.add(subject);
            }
        }
        let merged = if needs_horizons { records.horizon(register) } else { None };
        flags.into_wire(
            merged
                .map(|merged| Horizons { own: records.own_horizon(&register.id).unwrap_or(merged), merged }),
        )
    }

    /// Whether this store has left a generation without a vote, or with one that no seat has counted or ever will.
    fn abstains(&self, query: &Query, generation: Generation) -> bool {
        let Some(left) = self.table.dropped.find(&query.register.id, generation) else { return false };
        let is_uncounted = |ballot| {
            self.attempts.get(query.slot).is_some_and(|attempt| {
                attempt.generation > generation && attempt.uncounted == Some((generation, ballot))
            })
        };
        left.vote.is_none_or(is_uncounted) || !self.cx.rules.voters_do_not_abstain()
    }

    /// Whether the acceptor holds a vote for this ballot, and has promised no other.
    fn has_voted(&self, slot: Slot, generation: Generation, ballot: Ballot) -> bool {
        self.table.records.opened(slot).map(|record| record.held()).is_some_and(|held| {
            let voted = held.accepted().map(|(voted, _)| voted);
            (held.generation(), voted, held.promised()) == (generation, Some(ballot), Some(ballot))
        })
    }
}
