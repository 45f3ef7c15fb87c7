//! When a pending request can be answered (`docs/internals/protocol.md#generations`).
//!
//! 1. A learned entry without leases never changes, so it answers every request.
//! 2. An entry with leases answers the requests that arrived before the query in which a quorum found it in force.
//!    Its revision must not have been replaced before they arrived, except for a swap that has won.
//! 3. "Absent" answers the requests that arrived before the query in which a quorum found nothing, and the
//!    gets for which a quorum was still in a generation that is now over.

use super::attempt::{Attempt, InForce, Stage};
use super::passengers;
use super::pending::{Admission, Goal, Pending, Votes, retain};
use super::swap::{Fate, Swap};
use crate::paxos::{LeaseCheck, Reader};
use crate::replica::registers::stored::table::{KeyRecord, Records};
use crate::replica::runtime::{Context, Event, Origin};
use crate::rules::Rules;
use crate::types::{Entry, Error, Generation, Lease, RequestId};
use crate::wire::{Outcome, SwapKind};

/// Answers what can be answered from this store alone, and moves the attempt past generations that are over.
pub(in super::super) fn answer_from_store(
    cx: &mut Context,
    records: &Records,
    record: &KeyRecord,
    attempt: &mut Attempt,
) {
    if record.held().generation() > attempt.generation {
        attempt.move_to(record.held().generation());
    }
    loop {
        let generation = attempt.generation;
        // A roster that was dropped or skipped differs from the one that covers it only in what it compacts.
        let covering = || Some(record.id().is_system().then(|| records.covering_roster(record.id()))??.1);
        let known = Known {
            generation,
            learned: record.held().learned(generation).or_else(covering),
            won: attempt.winner,
        };
        if let Some(learned) = known.learned.filter(|learned| learned.stamp().is_some()) {
            attempt.settle(learned);
            passengers::answer(cx, attempt, learned);
        }
        retain(&mut attempt.pending, &mut |pending| {
            let Some(outcome) = known.outcome(cx.rules, records, pending) else { return true };
            cx.emit(Event::Answer(pending.origin, outcome));
            false
        });
        let Some(learned) = known.learned else { return };
        let next = records.next_generation(record.id(), generation);
        // Only a faulty peer can name the last generation, which has no successor.
        if !records.is_expired(learned) || next == generation {
            return;
        }
        attempt.move_to(next);
    }
}

/// Gives the learned entry to the updates that have lost, and the swaps that [`Votes`] show to have, in their turn.
pub(in super::super) fn answer_with_hints(cx: &mut Context, record: &KeyRecord, attempt: &mut Attempt) {
    let generation = attempt.generation;
    let Some(entry) = record.held().learned(generation).filter(|entry| entry.is_mutable()) else { return };
    let offer = passengers::offer(cx, attempt, entry);
    retain(&mut attempt.pending, &mut |pending| {
        let is_answered = !pending.place.is_held()
            && pending.swap().is_some_and(|swap| {
                swap.expected.generation == generation && swap.takes_hint(cx.rules, entry)
                    || pending.votes == Votes::ChoseRival(entry.version_in(generation))
            });
        if is_answered {
            let outcome = match offer.zip(pending.swap()) {
                Some(((carrier, offered), swap))
                    if swap.request == carrier && matches!(swap.kind, SwapKind::Set { .. }) =>
                {
                    Outcome::Offer { entry: entry.clone().stamped(entry.stamp(), 0), spare: offered }
                }
                _ => value(pending, generation, entry, false),
            };
            cx.emit(Event::Answer(pending.origin, outcome));
        }
        !is_answered
    });
}

/// What this store knows about the register of an attempt.
struct Known<'a> {
    generation: Generation,
    learned: Option<&'a Entry>,
    /// The request whose entry was in force when a quorum accepted it.
    won: Option<RequestId>,
}

impl Known<'_> {
    fn outcome(&self, rules: Rules, records: &Records, pending: &Pending) -> Option<Outcome> {
        let Self { generation, learned, won, .. } = *self;
        if let Goal::Finish(finished) = pending.goal {
            let is_open = generation == finished.generation
                && learned.is_none_or(|entry| entry.revision() < finished.revision || entry.is_tombstone());
            return (!is_open).then_some(Outcome::Ended {});
        }
        if pending.is_in_doubt(generation) {
            return None;
        }
        if let Some(swap) = pending.swap() {
            return self.swap_outcome(rules, swap, pending.origin);
        }
        // This generation has begun, and had no entry when the get arrived. So the key was vacant in between.
        if pending.read_in.is_some_and(|read_in| read_in < generation) {
            return Some(Outcome::Absent { generation });
        }
        let own = pending.entry();
        if let (Some(own), Some(entry)) = (own, learned)
            && own.request == entry.request
            && (entry.is_permanent() || won == Some(own.request) || !rules.win_must_be_in_force())
        {
            return Some(value(pending, generation, entry, true));
        }
        if own.is_some_and(|own| records.is_expired(own)) && rules.own_leases_first() {
            return (!pending.may_be_erased(records)).then_some(Outcome::Failed { error: Error::LeaseEnded });
        }
        if let Goal::Put { within: Some(within), .. } = pending.goal
            && within < generation
            && rules.bind_to_generation()
        {
            return Some(Outcome::Moved { generation });
        }
        // Only a quorum can tell such a put that it has lost: see `answer_from_quorum`.
        let may_have_won_earlier = generation.0 > 0 && own.is_some_and(|own| !own.is_permanent());
        if may_have_won_earlier && pending.origin != Origin::Cluster && rules.own_leases_first() {
            return None;
        }
        learned.filter(|entry| entry.is_permanent()).map(|entry| value(pending, generation, entry, false))
    }

    fn swap_outcome(&self, rules: Rules, swap: &Swap, origin: Origin) -> Option<Outcome> {
        let Self { generation, learned, won, .. } = *self;
        let version = learned.map(|entry| entry.version_in(generation));
        let is_over = generation > swap.expected.generation;
        if origin == Origin::Cluster {
            // Nobody needs the outcome, but a tombstone still has to take effect.
            let is_replaced = version > Some(swap.expected) && !learned.is_some_and(Entry::is_tombstone);
            return (is_over || is_replaced).then_some(Outcome::Ended {});
        }
        if is_over {
            return swap.after_end();
        }
        if version < Some(swap.expected) && !rules.read_when_behind() {
            return swap.outcome(rules, generation, learned);
        }
        let is_in_force =
            won == Some(swap.request) || swap.fate == Fate::Chosen && !rules.swap_must_be_in_force();
        learned.filter(|_| is_in_force && swap.value.is_some()).map(|entry| swap.victory(entry))
    }
}

/// Answers the requests that arrived before the query in which `reader` found `entry` chosen, if it is in force.
///
/// Returns the flagged leases, whose ends have to be decided first. `next` is the generation after the attempt's.
pub(in super::super) fn answer_from_quorum(
    cx: &mut Context,
    attempt: &mut Attempt,
    reader: &Reader,
    entry: &Entry,
    next: Generation,
) -> Vec<Lease> {
    let (rules, generation, query) = (cx.rules, attempt.generation, attempt.query);
    attempt.stage = Stage::Idle;
    if entry.is_tombstone() {
        return Vec::new(); // Requests wait until its lease has ended.
    }
    attempt.record_fresh(reader.fresh_from(rules, entry));
    let check = |entry: &Entry| {
        if entry.is_permanent() { LeaseCheck::InForce } else { reader.check_leases(rules, entry) }
    };
    // Every read of a busy key finds a revision that too few acceptors hold. The known one may be recent enough.
    let (check, entry) = match (check(entry), reader.known()) {
        (LeaseCheck::Unknown, Some(known)) => (check(known), known),
        (check, _) => (check, entry),
    };

    let mut to_end: Vec<Lease> = Vec::new();
    retain(&mut attempt.pending, &mut |pending| {
        // A winner reports its own revision, so it does not matter whether `entry` has been replaced.
        let has_won = pending.swap().is_some_and(|swap| swap.has_won_by(entry.version_in(generation)));
        let is_outdated = pending.fresh_from > Some(entry.revision()) && !has_won;
        if pending.joined >= query || is_outdated || pending.is_set_aside(generation) {
            return true;
        }
        let won = pending.entry().is_some_and(|own| own.request == entry.request);
        // A put's own entry may have been chosen in an earlier generation, and have ended. It must not report another
        // entry then, so above generation 0 it checks its own leases.
        let own_flagged = match pending.entry() {
            Some(own) if !won && generation.0 > 0 && rules.own_leases_first() => reader.flagged(&own.leases),
            _ => Vec::new(),
        };
        let is_in_force = check == LeaseCheck::InForce;
        let found = || value(pending, generation, entry, won);
        let outcome = match &pending.goal {
            Goal::Put { .. } if pending.waits() && !won && !entry.is_permanent() => None,
            Goal::Put { .. } => (is_in_force || !rules.put_checks_flags()).then(found),
            Goal::Get | Goal::Keepalive(_) => (is_in_force || !rules.get_checks_flags()).then(found),
            Goal::Swap(swap) if is_in_force => swap.outcome(rules, generation, Some(entry)),
            Goal::Swap(_) | Goal::End(_) | Goal::Finish(_) => None,
        };
        if let Some(outcome) = outcome.filter(|_| own_flagged.is_empty()) {
            cx.emit(Event::Answer(pending.origin, outcome));
            return false;
        }
        to_end.extend(own_flagged);
        true
    });
    match check {
        LeaseCheck::InForce => attempt.in_force = InForce::ConfirmedBy(query),
        LeaseCheck::Flagged(leases) if rules.finish_ends() => to_end.extend(leases),
        LeaseCheck::Flagged(_) => attempt.move_to(next),
        LeaseCheck::Unknown => {}
    }
    to_end
}

/// Answers the requests that arrived before the query, numbered `query`, in which a quorum found nothing.
pub(in super::super) fn answer_absent(cx: &mut Context, attempt: &mut Attempt, query: u64) {
    for pending in attempt.pending.iter_mut().filter(|pending| pending.joined < query) {
        pending.admission = pending.admission.max(Admission::Vacant);
    }
    let generation = attempt.generation;
    retain(&mut attempt.pending, &mut |pending| {
        let is_earlier = pending.joined < query;
        let outcome = match &pending.goal {
            _ if pending.is_set_aside(generation) => return true,
            Goal::Get | Goal::Keepalive(_) if is_earlier || !cx.rules.match_queries() => {
                Outcome::Absent { generation }
            }
            // No node can have been told of a generation that has not begun.
            Goal::Put { within: Some(within), .. } if *within > generation && is_earlier => {
                Outcome::Failed { error: Error::invalid("this put names a generation that has not begun") }
            }
            Goal::Swap(swap) if is_earlier => match swap.outcome(cx.rules, generation, None) {
                Some(outcome) => outcome,
                None => return true,
            },
            _ => return true,
        };
        cx.emit(Event::Answer(pending.origin, outcome));
        false
    });
}

fn value(pending: &Pending, generation: Generation, entry: &Entry, won: bool) -> Outcome {
    match &pending.goal {
        Goal::End(_) => Outcome::Ended {},
        // It may have been swapped since.
        Goal::Put { entry: own, .. } if won && entry.revision() > 0 => {
            Outcome::Value { entry: own.clone(), generation, won }
        }
        _ => Outcome::Value { entry: entry.clone(), generation, won },
    }
}
