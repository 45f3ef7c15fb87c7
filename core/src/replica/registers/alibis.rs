//! Proof that a swap took no effect, although its entry has ended (`docs/internals/protocol.md#receipts`).
//!
//! An acceptor drops its vote with the generation, so a missing receipt shows nothing by itself. But it logs the votes
//! whose outcome it has not learned. If that log goes back to the expected version in this epoch, and lacks the swap,
//! the acceptor has an *alibi*: it had no part in choosing the swap, or each quorum that includes it has the receipt.
//!
//! The quorum that chose an end has alibis for all later swaps. If it may be out of reach, no other seat must vote.

use super::attempt::{Attempt, Goal};
use super::swap::{AlibiCount, Fate};
use super::table::Records;
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Slot};
use crate::rules::Rules;
use crate::types::{Entry, Generation, KeyId, KeyVersion, Lease, NodeId, Seat, Seats, SwapId};

/// How many of a swap's reads wait for more than a quorum. A new generation can interrupt one.
const PATIENT_READS: u8 = 3;

/// The boot number of the leases that stand for alibis in replies. No node reaches it.
const ALIBI_BOOT: u64 = u64::MAX - 170;

/// The alibi for the generations before a read's, if that asks for a receipt. It names the first version covered.
pub(super) fn report(
    rules: Rules,
    records: &Records,
    slot: Slot,
    current: Generation,
    asked: &[Lease],
) -> Option<Lease> {
    asked.iter().find_map(SwapId::of_lease)?;
    let since =
        records.votes.clear_since(slot, current, if rules.voters_have_no_alibi() { asked } else { &[] })?;
    let generation = if rules.alibis_have_a_start() { since.generation } else { Generation(0) };
    Some(Lease::Session { node: name(generation), boot: ALIBI_BOOT, n: since.revision })
}

/// Whether an update needs phase 1, which finds any end before a seat votes. From five seats on, another seat can have
/// missed an end too, and its vote would leave too few alibis if one more is out of reach.
pub(super) fn are_scarce(cx: &Context, electorate: &Electorate) -> bool {
    let (seats, links) = (electorate.seats().count(), electorate.voter_links());
    seats >= 5 && (links.len() + 1 < seats || links.iter().any(|link| cx.avoids(*link)))
}

/// The writer to record for a vote, if swaps can compete with it.
pub(super) fn writer(id: &KeyId, entry: &Entry) -> Option<SwapId> {
    entry.stamp().filter(|_| !id.is_system()).map(|stamp| stamp.writer.into())
}

/// The flagged leases of an entry, whose ends precede its next revision. If that were chosen, nobody could tell whether
/// it was ever visible.
pub(super) fn ending(rules: Rules, records: &Records, id: &KeyId, entry: &Entry) -> Vec<Lease> {
    // Older seats lack this check, so it must not hide the rules that cover for it from their mutation tests.
    let applies = !id.is_system()
        && !entry.is_tombstone()
        && rules.swap_must_be_in_force()
        && rules.leases_by_revision();
    if applies { records.flagged(rules, &entry.leases) } else { Vec::new() }
}

/// Counts a read reply whose receipts are recorded. A swap has lost once a quorum has alibis in one query.
///
/// Returns whether the read should wait for more of them.
pub(super) fn count(attempt: &mut Attempt, from: Seat, reply: &[Lease], quorum: usize) -> bool {
    let mut waits = false;
    for pending in attempt.pending.iter_mut().filter(|pending| pending.joined < attempt.query) {
        let Goal::Swap(swap) = &mut pending.goal else { continue };
        let KeyVersion { generation, revision } = swap.expected;
        let covers = |lease: &Lease| match *lease {
            Lease::Session { node, boot: ALIBI_BOOT, n } => (node, n) <= (name(generation), revision),
            _ => false,
        };
        if swap.needs_alibis() && generation < attempt.generation {
            let count = &mut swap.alibis;
            if count.query != attempt.query {
                *count = AlibiCount {
                    query: attempt.query,
                    seats: Seats::default(),
                    reads: count.reads.saturating_add(1),
                };
            }
            if reply.iter().any(covers) {
                count.seats.insert(from);
            }
            if count.seats.count() >= quorum {
                swap.fate = Fate::Lost;
            } else {
                waits |= count.reads <= PATIENT_READS;
            }
        }
    }
    waits
}

/// Names are ordered like generations.
fn name(generation: Generation) -> NodeId {
    NodeId(u128::from(generation.0).to_be_bytes())
}
