//! Follows the node's view of its cluster: the seats' peer IDs, and the links that it does not need.

use std::collections::HashSet;

use libp2p::PeerId;
use paxoskv_core::transport::{LinkId, Overview};
use paxoskv_core::{Seat, StoreId};

use super::hub::Links;
use crate::address::Address;

/// One [review](paxoskv_core::Transport::review), in libp2p's terms.
pub(super) struct Review {
    members: Vec<Member>,
    /// The unneeded links that this side has opened, or `None` if the node needs all.
    pub(super) unneeded: Option<Vec<(LinkId, PeerId)>>,
}

struct Member {
    store: StoreId,
    seat: Option<Seat>,
    /// That of its link, or else of its addresses.
    peer: Option<PeerId>,
    addresses: Vec<Address>,
}

impl Review {
    pub(super) fn of(node: &dyn Overview, links: &Links) -> Self {
        let members = node.members().into_iter().map(|member| {
            let addresses: Vec<Address> =
                member.addresses.iter().filter_map(|text| text.parse().ok()).collect();
            let linked = member.link.and_then(|link| links.about(link, |about| about.peer));
            let peer = linked.or_else(|| addresses.iter().find_map(|address| address.peer));
            Member { store: member.store, seat: member.seat, peer, addresses }
        });
        let opened = |link| links.about(link, |about| about.dialed.then_some((link, about.peer)))?;
        let unneeded = node.unneeded_links().map(|all| all.into_iter().filter_map(opened).collect());
        Self { members: members.collect(), unneeded }
    }
}

type Holder = (Seat, StoreId, PeerId);

/// What the latest review has shown.
#[derive(Default)]
pub(super) struct Reviewed {
    /// Whether there has been one. The addresses before it are the user's, and the later ones are announced.
    pub(super) has_begun: bool,
    /// The peers with announced addresses in the schedule.
    pub(super) announced: HashSet<PeerId>,
    seats: Vec<Holder>,
    pub(super) unneeded: Option<Vec<(LinkId, PeerId)>>,
}

/// The difference between two reviews.
pub(super) struct Changes {
    /// The peer IDs that no seat has any more, and the addresses of those that have come back.
    pub(super) obsolete: Vec<PeerId>,
    pub(super) restored: Vec<Address>,
    pub(super) unseated: Vec<(Seat, PeerId)>,
    pub(super) seated: Vec<(Seat, PeerId)>,
}

impl Reviewed {
    pub(super) fn update(&mut self, Review { members, .. }: Review) -> Changes {
        self.has_begun = true;
        // A holder that announces no address keeps its peer ID while it has no link.
        let earlier = |store| self.seats.iter().find(|(_, known, _)| *known == store).map(|(.., peer)| *peer);
        let holder =
            |member: &Member| Some((member.seat?, member.store, member.peer.or(earlier(member.store))?));
        let seats: Vec<Holder> = members.iter().filter_map(holder).collect();
        let (unseated, seated) = (lacking(&self.seats, &seats), lacking(&seats, &self.seats));
        self.seats = seats;

        let addresses: Vec<Address> = members.into_iter().flat_map(|member| member.addresses).collect();
        let is_current = |peer: &PeerId| {
            addresses.iter().any(|address| address.peer == Some(*peer))
                || self.seats.iter().any(|(.., holder)| holder == peer)
        };
        let obsolete = self.announced.extract_if(|peer| !is_current(peer)).collect();
        let is_restored =
            |address: &Address| address.peer.is_some_and(|peer| !self.announced.contains(&peer));
        let restored = addresses.into_iter().filter(is_restored).collect();
        Changes { obsolete, restored, unseated, seated }
    }
}

/// The seats of `one` that have another peer in `other`, or none.
fn lacking(one: &[Holder], other: &[Holder]) -> Vec<(Seat, PeerId)> {
    let pair = |(seat, _, peer): &Holder| (*seat, *peer);
    one.iter().map(pair).filter(|own| !other.iter().any(|theirs| pair(theirs) == *own)).collect()
}
