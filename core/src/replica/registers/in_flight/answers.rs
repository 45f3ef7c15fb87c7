//! Gathers the evidence for each pending request, and applies the [decision](super::decision) on it.

use super::attempt::{Attempt, InForce, Stage};
use super::decision::{Decision, Evidence, OwnLeases, Read, Stored, decide};
use super::passengers;
use super::pending::{Admission, Pending, retain};
use crate::paxos::{LeaseCheck, Reader};
use crate::replica::registers::stored::table::{KeyRecord, Records};
use crate::replica::runtime::Context;
use crate::types::{Entry, Generation, Lease};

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
        let (generation, winner) = (attempt.generation, attempt.winner);
        // A roster that was dropped or skipped differs from the one that covers it only in what it compacts.
        let covering = || Some(record.id().is_system().then(|| records.covering_roster(record.id()))??.1);
        let learned = record.held().learned(generation).or_else(covering);
        if let Some(learned) = learned.filter(|learned| learned.stamp().is_some()) {
            attempt.settle(learned);
            passengers::answer(cx, attempt, learned);
        }
        retain(&mut attempt.pending, &mut |pending| {
            let stored = Stored { learned, winner, own_leases: own_leases(records, pending) };
            decide(cx.rules, generation, pending, Evidence::Store(stored)).deliver(cx, generation, pending)
        });
        let Some(learned) = learned else { return };
        let next = records.next_generation(record.id(), generation);
        // Only a faulty peer can name the last generation, which has no successor.
        if !records.is_expired(learned) || next == generation {
            return;
        }
        attempt.move_to(next);
    }
}

fn own_leases(records: &Records, pending: &Pending) -> OwnLeases {
    match pending.entry() {
        Some(own) if !records.is_expired(own) => OwnLeases::Open,
        Some(_) if pending.may_be_erased(records) => OwnLeases::MaybeErased,
        Some(_) => OwnLeases::Ended,
        None => OwnLeases::Open,
    }
}

/// Gives the learned entry to the swaps that have lost and need no read, in their turn.
pub(in super::super) fn answer_with_hints(cx: &mut Context, record: &KeyRecord, attempt: &mut Attempt) {
    let generation = attempt.generation;
    let Some(learned) = record.held().learned(generation).filter(|entry| entry.is_mutable()) else { return };
    let hint = Evidence::Hint { learned, offer: passengers::offer(cx.rules, attempt, learned) };
    retain(&mut attempt.pending, &mut |pending| {
        decide(cx.rules, generation, pending, hint).deliver(cx, generation, pending)
    });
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

    let (is_in_force, mut to_end) = (check == LeaseCheck::InForce, Vec::new());
    retain(&mut attempt.pending, &mut |pending| {
        let flagged = pending.entry().map_or(Vec::new(), |own| reader.flagged(&own.leases));
        let read = Read { query, entry, is_in_force, has_flagged_own: !flagged.is_empty() };
        let decision = decide(rules, generation, pending, Evidence::Entry(read));
        if let Decision::FinishOwnEnds = decision {
            to_end.extend(flagged);
        }
        decision.deliver(cx, generation, pending)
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
    for pending in attempt.pending.iter_mut().filter(|pending| pending.arrived_before(query)) {
        pending.admission = pending.admission.max(Admission::Vacant);
    }
    let generation = attempt.generation;
    retain(&mut attempt.pending, &mut |pending| {
        decide(cx.rules, generation, pending, Evidence::Vacancy { query }).deliver(cx, generation, pending)
    });
}
