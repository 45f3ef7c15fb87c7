//! Tells a restart from a snapshot of a running store.
//!
//! Both have a higher opening. Accepting one ends the sessions of its predecessor and fences it off, which cannot be
//! undone. So a successor waits while its predecessor is linked. If that can still write, they have separate stores.
// See `docs/internals/protocol.md#copied-stores`.

use super::silence::shortest_timeout;
use super::{Membership, Peers};
use crate::replica::runtime::Context;
use crate::transport::{CloseReason, LinkId};
use crate::types::Opening;
use crate::wire::{Claim, Conflict, Message, Run};

/// The longest wait, in link timeouts. A predecessor whose storage hangs answers pings, but no challenge.
const MAX_WAIT: u32 = 5;

fn precedes(earlier: Claim, later: Claim) -> bool {
    earlier.store == later.store && earlier.opening < later.opening
}

impl Peers {
    /// Whether this is a seat that takes no restart on trust. Tabs take over stores routinely, and do not copy them.
    pub(super) fn expects_copies(&self, cx: &Context, link: LinkId) -> bool {
        let is_among_tabs = self.is_in_room() || self.links.get(&link).is_some_and(|link| link.attested);
        cx.me.seat.is_some() && !is_among_tabs && cx.rules.refuse_copies()
    }

    /// Whether an earlier run of the store is linked to a seat, and no seat is known to have accepted this one.
    pub(super) fn has_predecessor(&self, claim: Claim) -> bool {
        self.known_opening(claim.store).is_some_and(|known| known < claim.opening)
    }

    pub(super) fn must_wait(&self, cx: &Context, link: LinkId, claim: Claim) -> bool {
        let limit = (shortest_timeout(&cx.settings) + cx.recent_pace()) * MAX_WAIT;
        claim.store != cx.me.store
            && self.has_predecessor(claim)
            && self.expects_copies(cx, link)
            && self.up_since(link).is_some_and(|since| cx.now < since.saturating_add(limit))
    }

    /// Whether no seat has accepted this restarted node, and this one may be keeping it waiting.
    pub(super) fn awaits_acceptance(&self, cx: &Context, link: LinkId) -> bool {
        self.accepted_by.is_empty() && self.may_be_waiting_at(cx, link)
    }

    /// Whether a seat may be keeping this restarted node waiting.
    pub(super) fn may_be_waiting_at(&self, cx: &Context, link: LinkId) -> bool {
        cx.me.opening > Opening(1)
            && self.links.get(&link).is_some_and(|link| link.hello.is_some() && link.report.is_none())
            && self.expects_copies(cx, link)
    }

    /// Challenges the predecessor of a waiting peer, directly and through the seats that report it. The peer's next
    /// report repeats this.
    pub(super) fn hold_successor(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        successor: Run,
    ) {
        if let Some(waiting) = self.links.get_mut(&link) {
            (waiting.successor, waiting.heard) = (Some(successor), cx.now);
        }
        for (witness, report) in self.reports() {
            if report.linked.iter().any(|run| precedes(run.claim, successor.claim)) {
                cx.outbox.send(&[witness], &Message::Challenge { successor });
            }
        }
        self.handle_challenge(cx, membership, link, successor);
    }

    /// Answers a challenge, or passes it on to the predecessor. A link on which that has missed two pings is stale.
    pub(crate) fn handle_challenge(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        from: LinkId,
        successor: Run,
    ) {
        let (Some(_), Some(me)) = (self.reporter(cx, from), self.own_run(&cx.me)) else { return };
        if precedes(me.claim, successor.claim) {
            return self.refute(cx, from, me, successor);
        }
        for name in self.seat_links() {
            let is_predecessor =
                self.reporter(cx, name).is_some_and(|claim| precedes(claim, successor.claim));
            let Some(link) = self.links.get(&name).filter(|_| is_predecessor) else { continue };
            let silence = (link.ping_interval(&cx.settings) + link.round_trip) * 2;
            if cx.now >= link.heard.saturating_add(silence) {
                self.close(cx, membership, name, CloseReason::restarted());
            } else {
                cx.outbox.send(&[name], &Message::Challenge { successor });
            }
        }
    }

    /// Reports a successor as a copy. The outbox holds that for a batch, which fails if the store was taken over.
    pub(super) fn refute(&mut self, cx: &mut Context, asker: LinkId, me: Run, successor: Run) {
        let conflict = Conflict { run: successor, rival: me, stops_both: false };
        self.remember(conflict);
        for link in self.links() {
            if link == asker || self.hello(link).is_some() {
                self.send_conflict(cx, link, conflict);
            }
        }
    }

    /// Accepts the waiting peers whose predecessors have gone, without waiting for their next reports.
    pub(crate) fn admit_successors(&mut self, cx: &mut Context, membership: &mut Membership) {
        loop {
            let ready = self.links.iter().find_map(|(name, link)| {
                let run =
                    link.successor.filter(|run| link.hello.is_none() && !self.has_predecessor(run.claim))?;
                Some((*name, run.nonce))
            });
            let Some((name, nonce)) = ready else { return };
            if let Some(link) = self.links.get_mut(&name) {
                link.successor = None;
            }
            self.handle_runs(cx, membership, name, nonce, &[]);
        }
    }
}
