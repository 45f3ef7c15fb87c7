//! Turns at a key that rivals keep erasing and creating. During a turn, only its client may create the key.

use std::time::Duration;

use super::{MAX_LOSSES, RETRY_WITHIN, Turns, announce, link_of, rounds};
use crate::replica::peers::Electorate;
use crate::replica::registers::attempt::{Attempt, Goal, Stage};
use crate::replica::registers::table::KeyRecord;
use crate::replica::runtime::{Context, Origin, Slot};
use crate::settings::millis;
use crate::types::{Entry, KeyId};

impl Turns {
    /// Queues the clients whose swaps have found two entries in a row ended.
    pub(in crate::replica::registers) fn review_ended(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        id: &KeyId,
        slot: Slot,
        attempt: &mut Attempt,
    ) {
        // A put that is under way would end the turn.
        if matches!(attempt.stage, Stage::Proposing { .. } | Stage::Forwarded { .. }) {
            return;
        }
        for pending in &mut attempt.pending {
            let (Goal::Swap(swap), Some(seat)) = (&mut pending.goal, electorate.own()) else { continue };
            if swap.expected.generation >= attempt.generation
                || swap.value.is_none()
                || pending.origin == Origin::Cluster
                || id.is_system()
                || std::mem::replace(&mut swap.standing.is_outlived, true)
            {
                continue;
            }
            let (now, own) = (millis(cx.now), swap.request.into());
            let line = self.open(slot, now);
            let took = line.find(own).map_or(0, |client| now.saturating_sub(client.seen));
            let next = line.last.saturating_add(1);
            let Some(client) = line.enter(own, now) else { continue };
            let before = client.outlived.replace(swap.expected.generation);
            if before.is_none_or(|before| before >= swap.expected.generation) && !swap.is_keepalive() {
                continue;
            }
            let is_retry = swap.is_update || took < RETRY_WITHIN + rounds(cx);
            // An observer's put takes two round trips.
            (client.round_trip, client.losses) =
                (is_retry.then_some(2 * took), MAX_LOSSES.min(client.losses + 1));
            (client.link, client.previous_trip) = (link_of(pending.origin), None);
            swap.standing.number = if client.number > 0 { client.number } else { next };
            if let Some(reservation) = line.reserve(cx, seat, swap) {
                line.queue(now, &reservation);
                announce(cx, electorate, id, reservation);
            }
        }
    }

    /// If a client has the turn at a vacant key: the entry that may be proposed, if any, and when the turn ends.
    pub(in crate::replica::registers) fn reservation<'a>(
        &self,
        cx: &Context,
        electorate: &Electorate,
        slot: Slot,
        record: &KeyRecord,
        attempt: &'a Attempt,
    ) -> Option<(Option<&'a Entry>, Duration)> {
        let line = self.lines.get(&slot).filter(|_| !record.id().is_system())?;
        let (swap, end) = line.turn.filter(|(_, end)| *end > millis(cx.now))?;
        let client = line.clients.get(line.index_of(swap))?;
        let mut allowed = attempt.pending.iter().filter(|pending| {
            pending.origin == Origin::Cluster
                || client.seat == electorate.own() && client.link == link_of(pending.origin)
        });
        Some((allowed.find_map(|pending| pending.candidate(attempt.generation)), Duration::from_millis(end)))
    }
}
