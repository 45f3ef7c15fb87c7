//! Which requests have their answer, and what to try next (`docs/internals/protocol.md#generations`).
//!
//! Three things answer a request. An entry without leases that is learned can never change, so it answers every request.
//! An entry with leases answers those that came before the query by which a quorum said that it is in force. "Absent"
//! answers those that came before the query by which a quorum said that.

use super::Registers;
use super::attempt::{Goal, Pending, Stage, retain};
use crate::paxos::{LeaseCheck, Reader};
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Event, Slot};
use crate::types::{Bootstrap, Entry, Error, Generation, Lease, RequestId};
use crate::wire::Outcome;

/// A longer value is not forwarded: to send it once more takes longer than phase 1.
const FORWARDED: usize = 32 << 10;

impl Registers {
    /// Moves a key on, after something about it has changed.
    pub(crate) fn advance(&mut self, cx: &mut Context, electorate: &Electorate, slot: Slot) {
        self.settle(cx, slot);
        let Some(attempt) = self.attempt_mut(slot) else { return self.close(slot) };
        if !attempt.has_proposed() {
            attempt.take_next();
        }
        let is_idle = matches!(attempt.stage, Stage::Idle);
        if attempt.pending.is_empty() {
            // A ballot that acceptors have heard of is waited for, though nobody asks for it any more: its votes come here
            // alone.
            if !attempt.has_proposed() {
                self.drop_attempt(slot);
            }
        } else if is_idle {
            self.try_next(cx, electorate, slot);
        }
        self.check_attempt(slot);
    }

    /// Answers every request that can be answered by what this store has learned.
    fn settle(&mut self, cx: &mut Context, slot: Slot) {
        loop {
            let newest = self.generation(slot);
            let Some(attempt) = self.attempt_mut(slot) else { return };
            if newest > attempt.generation {
                attempt.move_to(newest);
            }
            let (generation, won) = (attempt.generation, attempt.won_in_force);
            let mut pending = std::mem::take(&mut attempt.pending);
            let learned = self.learned(slot, generation).cloned();
            retain(&mut pending, &mut |pending| match self.outcome(
                cx,
                (generation, won),
                pending,
                learned.as_ref(),
            ) {
                Some(outcome) => {
                    cx.emit(Event::Answer(pending.origin, outcome));
                    false
                }
                None => true,
            });
            let ended = learned.as_ref().map(|entry| self.is_over(entry));
            let Some(attempt) = self.running_mut(slot) else { return };
            attempt.pending = pending;
            let Some(ended) = ended else { return };
            if matches!(attempt.stage, Stage::BackingOff | Stage::Forwarded { .. } | Stage::Proposing { .. })
            {
                attempt.stage = Stage::Idle;
            }
            let next = self.opened(slot).map_or(generation, |record| self.next(&record.id, generation));
            // Only a faulty peer can name the last generation, which has no next one.
            if !ended || next == generation {
                return;
            }
            if let Some(attempt) = self.running_mut(slot) {
                attempt.move_to(next);
            }
        }
    }

    /// The outcome of a request, if what is learned decides it.
    fn outcome(
        &self,
        cx: &Context,
        (generation, won_in_force): (Generation, Option<RequestId>),
        pending: &Pending,
        learned: Option<&Entry>,
    ) -> Option<Outcome> {
        let rules = cx.rules;
        if let Goal::Finish(finished) = pending.goal {
            let open = learned.is_none() && generation == finished;
            return (!open).then_some(Outcome::Ended {});
        }
        if let (Some(own), Some(entry)) = (pending.entry(), learned)
            && own.request == entry.request
            && (entry.is_permanent() || won_in_force == Some(own.request) || !rules.win_must_be_in_force())
        {
            return Some(value(pending, generation, entry, true));
        }
        if rules.own_leases_first()
            && let Some(own) = pending.entry()
            && self.is_over(own)
        {
            return Some(Outcome::Failed { error: Error::LeaseEnded });
        }
        if let Goal::Put { within: Some(within), .. } = pending.goal
            && within < generation
            && rules.bind_to_generation()
        {
            return Some(Outcome::Moved { generation });
        }
        let entry = learned?;
        // A put must not jump over its own success: see `conclude`.
        let sure = match pending.entry() {
            Some(own) => own.leases.is_empty() || generation.0 == 0 || !rules.own_leases_first(),
            None => true,
        };
        (entry.is_permanent() && sure).then(|| value(pending, generation, entry, false))
    }

    /// What a quorum's replies mean for the requests that came before the query: the entry is chosen, but may have ended.
    pub(super) fn conclude(
        &mut self,
        cx: &mut Context,
        slot: Slot,
        (reader, asked): (&Reader, u64),
        entry: &Entry,
    ) {
        let rules = cx.rules;
        let Some(generation) = self.running(slot).map(|attempt| attempt.generation) else { return };
        let next = self.id(slot).map_or(generation, |id| self.next(id, generation));
        let Some(attempt) = self.running_mut(slot) else { return };
        attempt.stage = Stage::Idle;
        let check = match entry.is_permanent() {
            true => LeaseCheck::InForce,
            false => reader.check_leases(rules, entry),
        };
        let mut to_end: Vec<Lease> = Vec::new();
        retain(&mut attempt.pending, &mut |pending| {
            if pending.joined >= asked {
                return true;
            }
            // A put whose own entry was chosen in an earlier generation, and has ended, must not report another's: it
            // asks for its own leases in every generation above the first.
            let own = match pending.entry() {
                Some(own) if own.request == entry.request => Vec::new(),
                Some(own) if generation.0 > 0 && rules.own_leases_first() => reader.flagged(&own.leases),
                _ => Vec::new(),
            };
            let careless = match pending.goal {
                Goal::Get => !rules.get_checks_flags(),
                Goal::Put { .. } => !rules.put_checks_flags(),
                _ => false,
            };
            let won = pending.entry().is_some_and(|own| own.request == entry.request);
            let waits = pending.waits() && !won && !entry.is_permanent();
            let answerable = matches!(pending.goal, Goal::Get | Goal::Put { .. }) && !waits;
            if answerable && own.is_empty() && (check == LeaseCheck::InForce || careless) {
                let outcome = value(pending, generation, entry, won);
                cx.events.push_back(Event::Answer(pending.origin, outcome));
                return false;
            }
            to_end.extend(own);
            true
        });
        match check {
            LeaseCheck::InForce => attempt.in_force = asked,
            LeaseCheck::Flagged(leases) if rules.finish_ends() => to_end.extend(leases),
            LeaseCheck::Flagged(_) => attempt.move_to(next),
            LeaseCheck::Unknown => {}
        }
        if !to_end.is_empty() {
            self.end_leases(cx, slot, to_end);
        }
    }

    /// The next thing to try for the requests that are still pending.
    fn try_next(&mut self, cx: &mut Context, electorate: &Electorate, slot: Slot) {
        let Some((record, attempt)) = self.opened(slot).zip(self.running(slot)) else { return };
        let (generation, home) = (attempt.generation, record.home);
        let bootstrap = Bootstrap::decides(&record.id);
        let ready = match bootstrap {
            true => !electorate.is_bootstrapped(),
            false => {
                let is_paused = self.is_paused && Bootstrap::ends_epoch(&record.id).is_none();
                electorate.has_quorum() && electorate.may_vote() && electorate.is_told() && !is_paused
            }
        };
        if !ready {
            return;
        }
        if let Some(entry) = record.held.learned(generation) {
            let waits = |pending: &Pending| {
                pending.waits()
                    && !entry.is_permanent()
                    && pending.joined < attempt.in_force
                    && pending.entry().is_some_and(|own| own.request != entry.request)
            };
            let (all_wait, entry) = (attempt.pending.iter().all(waits), entry.clone());
            return match all_wait {
                true => {
                    self.wait_for_end(cx, slot, &entry);
                    if let Some(attempt) = self.attempt_mut(slot) {
                        attempt.queue();
                    }
                }
                false => self.read(cx, electorate, slot, Some(entry)),
            };
        }
        let Some(own) = attempt.pending.iter().find_map(|pending| pending.candidate(generation)).cloned()
        else {
            return match attempt.unsure > 1 {
                true => self.propose_ballot(cx, electorate, slot, None),
                false => self.read(cx, electorate, slot, None),
            };
        };
        // An acceptor may refuse a roster for a while, so the own one does not know what was proposed in round 0.
        let is_fast = !bootstrap && Bootstrap::ends_epoch(&record.id).is_none();
        if is_fast && (Some(home) == electorate.own() || !cx.rules.home_only()) {
            // Above generation 0 an entry with leases may have been chosen and have ended already. Then its votes say so.
            if self.may_skip_phase_1 && record.held.is_untouched(cx.rules, generation) {
                return self.propose_at_home(cx, electorate, slot, own);
            }
        } else if is_fast
            && !attempt.forwarded
            // Or this seat would not hear of that.
            && (generation.0 == 0 || own.leases.is_empty() || !cx.rules.own_leases_first())
            // One that waits would be behind those that wait at the home seat, each time again.
            && (generation.0 == 0 || !attempt.pending.iter().any(Pending::waits))
            && own.value.cbor().len() <= FORWARDED
            && let Some(link) = electorate.voter(home)
            && !cx.is_copying(link)
        {
            return self.forward(cx, slot, link, own);
        }
        self.propose_ballot(cx, electorate, slot, Some(own));
    }
}

/// What a request is told of an entry.
fn value(pending: &Pending, generation: Generation, entry: &Entry, won: bool) -> Outcome {
    match pending.goal {
        Goal::End(_) => Outcome::Ended {},
        _ => Outcome::Value { entry: entry.clone(), generation, won },
    }
}
