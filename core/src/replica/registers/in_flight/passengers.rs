//! Sets of different nodes that share one swap.
//!
//! A set that is overwritten at once needs a revision, but its value need not be stored. So the set that has the turn,
//! the *carrier*, skips extra revisions, which its seat gives to the sets that wait there. If such a *passenger* misses
//! its answer, it has had no effect and can try again.
//!
//! A Set is an Update that ignores the old value. When a lost first try gets its turn, its seat answers Offer with the
//! number of other lost sets that wait there. The next try skips that many more revisions.
// See `docs/internals/protocol.md#combined-swaps`.

use super::attempt::Attempt;
use super::decision::{Carrier, Evidence, Offer, decide};
use super::pending::{Goal, Pending, retain};
use super::swap::Swap;
use crate::replica::runtime::Context;
use crate::rules::Rules;
use crate::types::{Entry, SwapId};
use crate::wire::SwapKind;

const MAX_OFFERED: u16 = 16_384;

/// Assigns the waiting sets to the next swap of a set that is about to get `learned` as its hint.
///
/// That swap does not exist yet, so it takes effect after their calls began, even if another seat proposes it.
pub(in super::super) fn offer(rules: Rules, attempt: &mut Attempt, learned: &Entry) -> Option<Offer> {
    let generation = attempt.generation;
    let has_lost = |swap: &Swap| swap.expected.generation == generation && swap.takes_hint(rules, learned);
    let mut unheld =
        attempt.pending.iter().filter(|pending| !pending.place.is_held()).filter_map(Pending::swap);
    let carrier = unheld.find(|swap| matches!(swap.kind, SwapKind::Set { .. }) && has_lost(swap))?.request;
    let mut offered: u16 = 0;
    for pending in attempt.pending.iter_mut().filter(|pending| pending.place.is_held()) {
        if let Goal::Swap(swap) = &mut pending.goal
            && swap.kind == (SwapKind::Set { offered: 0 })
            && has_lost(swap)
            && swap.skipped < MAX_OFFERED - offered
        {
            swap.carrier = Some(SwapId::from(carrier).next().into());
            offered += swap.skipped + 1;
        }
    }
    debug_assert!(offered <= MAX_OFFERED, "the carrier must be able to skip them beside its own");
    (offered > 0).then_some(Offer { carrier, spare: offered })
}

/// Answers the passengers of a swap that has just won. `learned` is any revision of the attempt's generation.
pub(in super::super) fn answer(cx: &mut Context, attempt: &mut Attempt, learned: &Entry) {
    let won = attempt.winner;
    let Some(carrier) = attempt.swaps().find(|swap| Some(swap.request) == won) else { return };
    let SwapKind::Set { offered } = &mut carrier.kind else { return };
    debug_assert!(*offered <= carrier.skipped, "only skipped revisions are given out");
    let (request, expected, spare) = (carrier.request, carrier.expected, std::mem::take(offered));
    let (generation, mut carrier) = (attempt.generation, Carrier { request, learned, expected, spare });
    retain(&mut attempt.pending, &mut |pending| {
        let stays = decide(cx.rules, generation, pending, Evidence::Carrier(carrier))
            .deliver(cx, generation, pending);
        if let Some(passenger) = pending.swap().filter(|_| !stays) {
            let taken = passenger.skipped + 1;
            carrier.spare -= taken;
            carrier.expected.revision = carrier.expected.revision.saturating_add(taken.into());
        }
        stays
    });
}
