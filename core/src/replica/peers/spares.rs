//! The stores that wait for seats: who they are, how far they have caught up, and whether a roster can rely on them.

use super::Peers;
use super::membership::Membership;
use crate::replica::runtime::Context;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{NextRoster, Seat, Seated, StoreId, Value, quorum};
use crate::wire::{Claim, Hello};

impl Peers {
    /// Records how far a peer has caught up from this node. A late copy of an earlier pull does not count, because a
    /// peer that has caught up sends no further one.
    pub(crate) fn record_catch_up_percent(&mut self, link: LinkId, after: u64, percent: u32) {
        if let Some(link) = self.links.get_mut(&link).filter(|link| after >= link.pulled_after) {
            (link.copied, link.pulled_after) = (Some(percent), after);
        }
    }

    pub(crate) fn catch_up_percent(&self, store: StoreId) -> Option<u32> {
        let of = |hello: &Hello| hello.claim.is_some_and(|claim| claim.store == store);
        self.greeted().filter(|(_, _, hello)| of(hello)).find_map(|(_, link, _)| link.copied)
    }

    /// Whether `next` is a valid change to the current roster, and a quorum of its stores is present, counting this
    /// one.
    ///
    /// A spare counts once it has caught up from this node, because it cannot vote earlier. Spares have to count,
    /// although the API's `check_size` lets several seats grow only if the old ones alone are a quorum of the
    /// new size. Suppose that three seats grow to five, and a disk is lost after one seat has accepted the roster. Only
    /// the new seats can then finish the change. Without them, no further roster or backup would be possible.
    pub(crate) fn is_roster_viable(&self, cx: &Context, membership: &Membership, next: &Value) -> bool {
        let Ok(next) = NextRoster::read(next) else { return false };
        let roster = membership.roster();
        let is_free =
            |seat: Seat| seat.get() > roster.cluster_size || next.removed.iter().any(|of| of.seat == seat);
        let is_holder = |of: &Seated| roster.holder(of.seat) == Some(of.store);
        // A device or an instance has one store, so a cluster can shrink to it only by moving that store to seat 1.
        let shrinks = self.manager.is_some() && next.cluster_size == 1;
        let may_move = shrinks && cx.rules.stores_move_to_the_only_seat();
        let may_join = |of: &Seated| {
            is_free(of.seat)
                && !roster.has_removed(of.store)
                && (may_move || !roster.has_elsewhere(of.seat, of.store))
        };
        let is_present = |of: &&Seated| {
            let claims = |claim: Claim| claim.store == of.store;
            of.store == cx.me.store
                || (is_holder(of) || self.catch_up_percent(of.store) == Some(100))
                    && self.claims(membership).any(claims)
        };
        next.seats.iter().all(|of| is_holder(of) || may_join(of))
            && next.removed.iter().all(is_holder)
            && (next.seats.iter().filter(is_present).count() >= quorum(next.size())
                || !cx.rules.roster_needs_quorum())
    }

    /// The stores that wait for seats. If several claim one seat, the first to arrive gets it. If that is a new seat,
    /// the others are listed under the next unclaimed numbers, so that the cluster can grow by all of them.
    pub(crate) fn waiting(&self, cx: &Context, membership: &Membership) -> Map<Seat, StoreId> {
        let (mut waiting, mut later) = (Map::new(), Vec::new());
        for claim in cx.me.claim().into_iter().chain(self.claims(membership)) {
            if membership.waits_for(cx.rules, &claim) {
                let first = *waiting.entry(claim.seat).or_insert(claim.store);
                if first != claim.store && claim.seat.get() > membership.seats() {
                    later.push(claim);
                }
            }
        }
        for Claim { seat, store, .. } in later {
            let next = Seat::all(Seat::MAX).find(|next| *next > seat && !waiting.contains_key(next));
            if let Some(next) = next.filter(|_| !waiting.values().any(|listed| *listed == store)) {
                waiting.insert(next, store);
            }
        }
        waiting
    }
}
