//! What a transport can learn about the cluster. A build whose transports ask for none of it omits this code.

use super::{Membership, Peers};
use crate::replica::runtime::Context;
use crate::sorted::Gather;
use crate::transport::{LinkId, Member, Overview};
use crate::types::{Seat, StoreId};
use crate::wire::Claim;

struct View<'a> {
    peers: &'a mut Peers,
    cx: &'a mut Context,
    membership: &'a Membership,
}

impl Peers {
    pub(crate) fn overview<'a>(
        &'a mut self,
        cx: &'a mut Context,
        membership: &'a Membership,
    ) -> impl Overview {
        View { peers: self, cx, membership }
    }
}

impl View<'_> {
    /// An observer has no roster, so it goes by the linked node that claims the seat, or else by the only announcement.
    fn holder(&self, seat: Seat, announced: &[Claim]) -> Option<StoreId> {
        let linked = || Some(self.peers.hello(self.peers.electorate.claimant(seat)?)?.claim?.store);
        let only = || {
            let mut claims = announced.iter().filter(|claim| claim.seat == seat);
            claims.next().filter(|_| claims.next().is_none()).map(|claim| claim.store)
        };
        self.membership.roster().holder(seat).or_else(linked).or_else(only)
    }

    fn member(&self, store: StoreId, seat: Option<Seat>) -> Member {
        let mut links = self.peers.greeted();
        let link = links.find(|(_, _, hello)| hello.claim.is_some_and(|claim| claim.store == store));
        Member { store, seat, link: link.map(|(link, ..)| link), addresses: self.peers.addresses_of(store) }
    }
}

impl Overview for View<'_> {
    fn members(&self) -> Vec<Member> {
        let announced = self.peers.announced_claims(self.membership);
        let holders = Seat::all(self.membership.seats())
            .filter_map(|seat| Some(self.member(self.holder(seat, &announced)?, Some(seat))));
        let mut members: Vec<Member> = holders.gather();
        for claim in &announced {
            // Only the link to a successor tells an observer that a store has been replaced.
            let is_replaced =
                self.cx.me.seat.is_none() && self.peers.electorate.claimant(claim.seat).is_some();
            if !is_replaced && members.iter().all(|member| member.store != claim.store) {
                members.push(self.member(claim.store, None));
            }
        }
        members.retain(|member| member.store != self.cx.me.store);
        members
    }

    fn unneeded_links(&self) -> Option<Vec<LinkId>> {
        let observers = self.peers.greeted().filter(|(_, _, hello)| hello.claim.is_none());
        let is_served = self.cx.me.seat.is_none() && self.peers.electorate.has_quorum();
        is_served.then(|| observers.map(|(link, ..)| link).gather())
    }

    fn withdraw(&mut self, addresses: &[String]) {
        self.peers.withdraw(self.cx, addresses);
    }
}
