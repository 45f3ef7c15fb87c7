//! The calls from the node to the behaviour.

use libp2p::PeerId;
use libp2p::multiaddr::Protocol;
use paxoskv_core::transport::{CloseReason, LinkId};

use super::review::{Changes, Review};
use super::transport::Request;
use super::{Behaviour, Event};
use crate::address::Address;
use crate::schedule::{Origin, Schedule};

impl Behaviour {
    pub(super) fn handle_request(&mut self, request: Request) {
        match request {
            Request::Dial(addresses) if self.reviewed.has_begun => self.announce(addresses),
            Request::Dial(addresses) => self.tell(|schedule, now| {
                addresses.into_iter().for_each(|address| schedule.add(now, address, Origin::Trusted));
            }),
            Request::Redial => self.tell(Schedule::redial),
            Request::Review(review) => self.review(review),
        }
    }

    fn announce(&mut self, addresses: Vec<Address>) {
        for address in addresses {
            self.reviewed.announced.extend(address.peer);
            self.tell(|schedule, now| schedule.announce(now, address));
        }
    }

    fn review(&mut self, mut review: Review) {
        self.drop_unneeded(review.unneeded.take());
        let Changes { obsolete, restored, unseated, seated } = self.reviewed.update(review);
        obsolete.into_iter().for_each(|peer| self.tell(|schedule, _| schedule.forget(peer)));
        self.announce(restored);
        unseated.into_iter().for_each(|(seat, peer)| self.emit(Event::Unseated { seat, peer }));
        seated.into_iter().for_each(|(seat, peer)| self.emit(Event::Seated { seat, peer }));
    }

    /// Closes the links that two reviews in a row have found unneeded, so that their connections can become idle. By
    /// then the peer has the seats' addresses.
    fn drop_unneeded(&mut self, unneeded: Option<Vec<(LinkId, PeerId)>>) {
        let Some(before) = std::mem::replace(&mut self.reviewed.unneeded, unneeded.clone()) else { return };
        let Some(unneeded) = unneeded else { return self.tell(Schedule::wake_all) };
        for (link, peer) in unneeded.into_iter().filter(|link| before.contains(link)) {
            let mut ways = self.connections.values().map(|known| &known.facts.remote);
            let is_relay = ways.any(|way| way.iter().any(|part| part == Protocol::P2p(peer)));
            if !is_relay && !self.schedule.trusted().any(|trusted| trusted == Some(peer)) {
                self.tell(|schedule, _| schedule.rest(peer));
                self.hub.links.close(link, CloseReason::Refused("two observers need no link".into()));
            }
        }
    }
}
