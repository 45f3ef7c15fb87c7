//! Which links between seats are direct. It serves only reports: no decision depends on it.

use super::Peers;
use crate::replica::runtime::Context;
use crate::transport::LinkId;
use crate::types::{Seat, Seats};
use crate::wire::Message;

/// The seats to which one node has a link.
#[derive(Clone, Copy, Default)]
pub(crate) struct Paths {
    pub(crate) direct: Seats,
    pub(crate) relayed: Seats,
}

impl Peers {
    pub(crate) fn own_paths(&self) -> Paths {
        let mut paths = Paths::default();
        for seat in self.electorate.seats() {
            if let Some(link) = self.electorate.claimant(seat).and_then(|link| self.links.get(&link)) {
                if link.is_relayed_now { &mut paths.relayed } else { &mut paths.direct }.insert(seat);
            }
        }
        paths
    }

    /// What the peer on a link has last reported.
    pub(crate) fn paths_of(&self, link: LinkId) -> Option<Paths> {
        self.links.get(&link)?.paths
    }

    pub(crate) fn set_relayed_now(&mut self, link: LinkId, is_relayed: bool) {
        if let Some(link) = self.links.get_mut(&link) {
            link.is_relayed_now = is_relayed;
        }
    }

    pub(crate) fn send_paths(&self, cx: &mut Context, link: LinkId) {
        if cx.me.seat.is_some() {
            let Paths { direct, relayed } = self.own_paths();
            let [direct, relayed] = [direct, relayed].map(|seats| seats.iter().collect());
            cx.outbox.send(&[link], &Message::Paths { direct, relayed });
        }
    }

    pub(crate) fn record_paths(&mut self, link: LinkId, direct: Vec<Seat>, relayed: Vec<Seat>) {
        if let Some(link) = self.links.get_mut(&link) {
            let [direct, relayed] = [direct, relayed].map(Seats::from_iter);
            link.paths = Some(Paths { direct, relayed });
        }
    }
}
