//! What the acceptors reply, and what an attempt makes of it.

use super::Registers;
use super::attempt::{Attempt, Goal, Pending, Stage, retain};
use super::invariants::expected;
use super::propose::ask_all;
use crate::paxos::{AcceptorState, QueryId, Step, Tally, Verdict};
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Event, Slot};
use crate::types::{Ballot, Entry, Generation, Lease, Register, Seat};
use crate::wire::{Message, Outcome};

impl Registers {
    /// The attempt at a key, if this is its query.
    fn asked_by(&mut self, slot: Slot, query: u64, any: bool) -> Option<&mut Attempt> {
        self.attempt_mut(slot).filter(|attempt| attempt.query == query || any)
    }

    pub(crate) fn handle_promise(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        (seat, query): (Seat, QueryId),
        (state, ended): (AcceptorState, Vec<Lease>),
    ) {
        let rules = cx.rules;
        self.ready.push_back(slot);
        let Some(attempt) = self.asked_by(slot, query.number, !rules.match_queries()) else { return };
        let (generation, number) = (attempt.generation, attempt.query);
        let Stage::Proposing { proposer, .. } = &mut attempt.stage else { return };
        match proposer.promise(rules, seat, state, ended) {
            Step::Wait => {}
            Step::Accept(entry) => {
                let ballot = proposer.ballot();
                if let Some(register) = self.attempted_register(slot) {
                    let query = QueryId { number, ..query };
                    ask_all(cx, electorate, Message::Accept { query, register, ballot, entry });
                }
            }
            Step::Chosen(entry) => self.learn(cx, slot, generation, entry),
            Step::Nothing => {
                let ballot = proposer.ballot();
                self.answer_absent(cx, slot, number);
                self.found_nothing(cx, slot, ballot);
            }
            Step::OwnEnded(leases) => self.end_leases(cx, slot, leases),
        }
    }

    /// A quorum has promised `ballot` and had accepted nothing, so no lower ballot can be chosen in the attempt's register.
    fn found_nothing(&mut self, cx: &Context, slot: Slot, ballot: Ballot) {
        let Some(register) = self.attempted_register(slot) else { return };
        self.fences.record_nothing(cx.rules, &register);
        // A vote for a higher ballot can have come since, and still has to be finished.
        let vote = self.opened(slot).and_then(|record| record.held.accepted());
        let has_later_vote = vote.is_some_and(|(voted, _)| voted > ballot);
        if let Some(attempt) = self.running_mut(slot) {
            retain(&mut attempt.pending, &mut |pending| has_later_vote || !pending.finishes());
            attempt.stage = Stage::Idle;
            attempt.unsure = 0;
        }
    }

    /// Counts a vote. Once there is a quorum of them, the others are told.
    pub(crate) fn handle_accepted(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        (seat, query): (Seat, QueryId),
        flagged: bool,
    ) {
        let any = !cx.rules.count_by_ballot();
        let Some(attempt) = self.asked_by(slot, query.number, any) else { return };
        let generation = attempt.generation;
        let Stage::Proposing { proposer, .. } = &mut attempt.stage else { return };
        let Tally::Chosen { in_force } = proposer.vote(seat, flagged) else { return };
        let ballot = proposer.ballot();
        let Some(entry) = expected(proposer.proposed().cloned()) else { return };
        let Some(id) = self.opened(slot).map(|record| record.id.clone()) else { return };
        cx.outbox.send(
            electorate.others(&id),
            &Message::Decided { register: Register { id, generation }, ballot, in_force },
        );
        if in_force {
            self.record_in_force(slot, generation, &entry);
            // Those that wait for its end need not ask whether it is in force.
            if let Some(attempt) = self.running_mut(slot) {
                attempt.in_force = query.number;
            }
        }
        self.learn(cx, slot, generation, entry);
    }

    /// An acceptor has promised a higher ballot. The others may still be a quorum: the rival's Prepare can have come to each
    /// of them after this ballot's Accept.
    pub(crate) fn handle_rejected(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        (seat, query): (Seat, QueryId),
        promised: Ballot,
    ) {
        let any = !cx.rules.match_queries();
        let up = self.id(slot).map_or(0, |id| electorate.others(id).len()) + 1;
        let Some(attempt) = self.asked_by(slot, query.number, any) else { return };
        let Stage::Proposing { proposer, .. } = &mut attempt.stage else { return };
        attempt.seen = attempt.seen.max(promised.round);
        if proposer.refuse(seat, up) {
            cx.counters.outbid += 1;
            self.back_off(cx, slot);
            self.ready.push_back(slot);
        }
    }

    /// Keeps still for a random time that grows, so that duelling proposers part.
    pub(super) fn back_off(&mut self, cx: &mut Context, slot: Slot) {
        let is_long = self.weight(slot) > 1;
        let Some(attempt) = self.running_mut(slot) else { return };
        let mut most = cx.settings.backoff.saturating_mul(2u32.pow(attempt.tries.min(6)));
        if is_long {
            // The rival's ballot takes about as long as this one did, which on a slow link is seconds.
            let took = cx.now.saturating_sub(attempt.since);
            most = most.max(took.min(cx.settings.retry_after.saturating_mul(8)).saturating_mul(4));
        }
        attempt.tries += 1;
        let pause = cx.jitter(most);
        self.start(cx, slot, Stage::BackingOff, pause);
    }

    /// A seat says that a generation is over.
    pub(crate) fn handle_stale(&mut self, cx: &Context, slot: Slot, named: Generation, newest: Generation) {
        self.enter(cx.rules, slot, newest);
        let newest = self.lifted(slot, newest);
        let any = !cx.rules.match_queries();
        let Some(attempt) = self.attempt_mut(slot).filter(|attempt| attempt.generation == named || any)
        else {
            return;
        };
        if newest > attempt.generation {
            attempt.move_to(newest);
        }
        self.ready.push_back(slot);
    }

    pub(crate) fn handle_read_reply(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        slot: Slot,
        (seat, query): (Seat, QueryId),
        (state, ended): (AcceptorState, Vec<Lease>),
    ) {
        let rules = cx.rules;
        self.ready.push_back(slot);
        let others = self.id(slot).map_or(0, |id| electorate.others(id).len());
        let Some(attempt) = self.asked_by(slot, query.number, !rules.match_queries()) else { return };
        let (generation, asked) = (attempt.generation, attempt.query);
        let Stage::Reading { reader, .. } = &mut attempt.stage else { return };
        match reader.answer(rules, seat, state, ended) {
            Verdict::Wait => {}
            Verdict::Chosen(entry) => {
                let reader = reader.clone();
                self.learn(cx, slot, generation, entry.clone());
                self.conclude(cx, slot, (&reader, asked), &entry);
            }
            Verdict::Absent => {
                self.answer_absent(cx, slot, asked);
                if let Some(attempt) = self.running_mut(slot) {
                    attempt.stage = Stage::Idle;
                    // A request that finishes something here has seen that there is something.
                    attempt.unsure = if attempt.pending.iter().any(Pending::finishes) { 2 } else { 0 };
                }
            }
            Verdict::Unsure if reader.answered() > others => self.unsure(cx, slot),
            Verdict::Unsure => {}
        }
    }

    /// A put that is under way looks like this. So the attempt waits a moment before it takes the round from whoever is
    /// at it.
    fn unsure(&mut self, cx: &mut Context, slot: Slot) {
        let Some(attempt) = self.running_mut(slot) else { return };
        attempt.unsure += 1;
        if attempt.unsure > 1 {
            attempt.stage = Stage::Idle;
        } else {
            self.back_off(cx, slot);
        }
    }

    /// Answers the gets that came before the query that found nothing.
    pub(super) fn answer_absent(&mut self, cx: &mut Context, slot: Slot, asked: u64) {
        let rules = cx.rules;
        let Some(attempt) = self.running_mut(slot) else { return };
        let generation = attempt.generation;
        retain(&mut attempt.pending, &mut |pending| {
            let outcome = match &pending.goal {
                Goal::Get if pending.joined < asked || !rules.match_queries() => {
                    Outcome::Absent { generation }
                }
                // A put for a generation that never began: no node can have been told of it.
                Goal::Put { within: Some(within), .. } if *within > generation && pending.joined < asked => {
                    let error =
                        crate::types::Error::invalid("this put names a generation that has not begun");
                    Outcome::Failed { error }
                }
                _ => return true,
            };
            cx.events.push_back(Event::Answer(pending.origin, outcome));
            false
        });
    }

    /// The votes for an entry tell that it was in force: the request that put it has won, whatever comes after.
    pub(super) fn record_in_force(&mut self, slot: Slot, generation: Generation, entry: &Entry) {
        if let Some(attempt) = self.attempt_mut(slot).filter(|attempt| attempt.generation == generation) {
            attempt.won_in_force = Some(entry.request);
        }
    }
}
