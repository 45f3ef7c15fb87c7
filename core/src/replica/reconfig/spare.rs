//! A node that waits for its seat, because the cluster does not have that seat yet, or another store holds it and is
//! unreachable.
// See `docs/internals/protocol.md#reconfiguration`.

use std::time::Duration;

use tracing::info;

use crate::replica::client::status;
use crate::replica::peers::{Membership, Peers};
use crate::replica::runtime::Context;
use crate::replica::time::constants::spare::REPLACEMENT_TIMEOUT;
use crate::settings::millis;
use crate::types::{Entry, Epoch, Generation, NextRoster, RequestId, StoreId};
use crate::wire::{Message, Op};

/// How long a seat has to perform the replacement before the request goes to another. It grows with each
/// request, so that a slow cluster can meet it.
fn request_timeout(cx: &Context, earlier: usize) -> Duration {
    let growth = u32::try_from(earlier).ok().filter(|_| cx.rules.timeouts_follow_pace()).unwrap_or(0);
    cx.paced(REPLACEMENT_TIMEOUT.saturating_mul(growth.saturating_add(1)), 4)
}

/// The progress of a spare towards replacing the holder of its seat.
#[derive(Clone, Default)]
pub(crate) struct Spare {
    /// The seat's holder, and since when a quorum has let this node wait for its seat.
    since: Option<(StoreId, Duration)>,
    /// The time and epoch of the latest request to replace the holder, and the number of requests so far.
    requested: Option<(Duration, Epoch, usize)>,
    /// Whether the reason for waiting has been logged.
    is_logged: bool,
}

impl Spare {
    /// Restarts the wait, because this node was paused or the conditions for a replacement no longer hold.
    pub(crate) fn restart(&mut self) {
        (self.since, self.requested) = (None, None);
    }

    /// Requests the replacement of the seat's holder once that has been unreachable for `auto_replace`.
    ///
    /// A seat lets this node wait only while it has no link to the holder, so a quorum agrees that the holder is
    /// unreachable. If the holder returns, the seats close their links to this node, which cancels its requests.
    pub(crate) fn tick(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers) {
        let Some(seat) = cx.me.seat.filter(|_| membership.waits(cx.rules, &cx.me)) else {
            *self = Self::default();
            return;
        };
        let holder = membership.roster().holder(seat);
        if !std::mem::replace(&mut self.is_logged, true) {
            match holder {
                Some(holder) => {
                    info!("this node waits for {seat}: store {holder} holds it but is unreachable")
                }
                None => info!("the cluster has {} seats: this node waits for {seat}", membership.seats()),
            }
        }
        match (cx.settings.auto_replace, holder) {
            (Some(after), Some(holder)) if peers.electorate().has_quorum() => {
                let since =
                    self.since.filter(|(store, _)| *store == holder).map_or(cx.now, |(_, since)| since);
                self.since = Some((holder, since));
                if cx.now >= since.saturating_add(after) {
                    self.request_replacement(cx, membership, peers, holder);
                }
            }
            _ => self.restart(),
        }
    }

    /// Repeats a request that has lost to another roster. At the next tick it could meet the next compaction, and so on
    /// for ever, because those start at ticks too.
    pub(crate) fn retry_if_lost(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers) {
        if let Some(((absent, since), after)) = self.since.zip(cx.settings.auto_replace)
            && cx.now >= since.saturating_add(after)
            && self.requested.is_some_and(|(_, epoch, _)| epoch != membership.epoch())
            && membership.waits(cx.rules, &cx.me)
            && cx.me.seat.and_then(|seat| membership.roster().holder(seat)) == Some(absent)
            && peers.electorate().has_quorum()
        {
            self.request_replacement(cx, membership, peers, absent);
        }
    }

    fn request_replacement(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        peers: &Peers,
        holder: StoreId,
    ) {
        let (last, epoch, count) = self.requested.unwrap_or_default();
        let voters = peers.electorate().voter_links();
        // A request has lost if another roster, such as that of a compaction, has ended its epoch.
        let is_open = count > 0 && epoch == membership.epoch();
        if voters.is_empty() || is_open && cx.now < last.saturating_add(request_timeout(cx, count - 1)) {
            return;
        }
        self.requested = Some((cx.now, membership.epoch(), count + 1));
        let value =
            NextRoster::exchanged(&status::current(cx, membership, peers), holder, cx.me.store).to_value();
        let entry = Entry { value, leases: Vec::new(), request: RequestId(cx.random.name()) };
        let id = NextRoster::register(membership.epoch());
        let op = Op::Put { id, entry, within: Some(Generation(0)), turn: None };
        // The reply is not needed: this node learns the decision from all seats.
        let (number, patience) = (cx.next_query().number, Some(millis(request_timeout(cx, count))));
        cx.outbox.send(&[voters[count % voters.len()]], &Message::Request { number, op, patience });
    }
}
