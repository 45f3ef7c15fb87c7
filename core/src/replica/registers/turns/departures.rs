//! Ends the long turns of clients whose nodes have failed.

use super::{COMPUTE_WITHIN, Turns, announce};
use crate::replica::peers::Electorate;
use crate::replica::registers::table::Records;
use crate::replica::runtime::{Context, Slot};
use crate::settings::millis;
use crate::transport::LinkId;
use crate::types::Seat;
use crate::wire::Reservation;

impl Turns {
    /// Takes the slow clients of a lost link out of their lines. `peer` is the seat at its other end, if any. Returns
    /// the keys whose swaps may go on.
    ///
    /// A function that blocks its node's only thread also breaks the link. So a client that returns keeps its next turn.
    pub(crate) fn link_lost(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        records: &Records,
        link: LinkId,
        peer: Option<Seat>,
    ) -> Vec<Slot> {
        let mut freed = Vec::new();
        self.lines.retain(|slot, line| {
            for client in &mut line.clients {
                let is_own = client.seat == electorate.own() && client.link == Some(link);
                if (is_own || client.seat == peer)
                    && client.patience > COMPUTE_WITHIN
                    && !client.was_unlinked
                    && let Some((seat, id)) = client.seat.take().zip(records.id(*slot))
                {
                    client.was_unlinked = true;
                    freed.push(*slot);
                    if is_own {
                        let (number, swap) = (client.number, client.swap.next().into());
                        let expired = Reservation { number, swap, seat, patience_ms: 0, relay: true };
                        announce(cx, electorate, id, expired);
                    }
                }
            }
            if freed.last() == Some(slot) {
                line.advance(millis(cx.now));
            }
            true
        });
        freed
    }
}
