//! What an instance asks of its nodes.

use crate::replica::Replica;
use crate::replica::client::status;
use crate::replica::peers::Membership;
use crate::replica::runtime::Output;
use crate::transport::Transport;
use crate::types::{ClusterId, Effect, Error, Manager, NodeView, SeatState, SeatStatus};

impl Replica {
    pub(crate) fn view(&self, transport: &impl Transport) -> NodeView {
        debug_assert_eq!(self.peers.manager, Some(Manager::Instance), "the host must set the manager");
        let status = status::current(&self.cx, &self.membership, &self.peers);
        let stores = || status.seats.iter().filter_map(|seat| seat.store);
        let is_lost = |seat: &&SeatStatus| seat.state == SeatState::Lost;
        let lost = status.seats.iter().filter(is_lost).filter_map(|seat| seat.store);
        let addresses_of = |store| match self.peers.addresses_of(store) {
            // A node announces its own only once it has a link.
            none if none.is_empty() && store == self.cx.me.store => transport.addresses(),
            announced => announced,
        };
        NodeView {
            is_removed: self.membership.roster().has_removed(self.cx.me.store),
            is_settled: self.membership.previous().is_none(),
            has_copy: self.store.has_copy(),
            disputed: lost.filter(|store| !self.peers.is_lost_to_quorum(*store)).collect(),
            addresses: stores().map(|store| (store, addresses_of(store))).collect(),
            status,
        }
    }

    /// Makes an observer accept only the seats of `cluster`, which has replaced its own in a recovery.
    ///
    /// Its sessions end, because their keys are gone. Its calls go to the new seats, unless that could apply one twice.
    pub(crate) fn move_to(&mut self, cluster: ClusterId) {
        let cx = &mut self.cx;
        if cx.me.seat.is_some() || self.stopped.is_some() || self.membership.cluster_id() == Some(cluster) {
            return;
        }
        self.sessions.change_cluster(cx);
        self.remote.fail_sent_swaps(cx, &Error::timeout(Effect::Unknown));
        self.peers.forget_cluster(cx, &self.membership);
        self.membership = Membership::expecting(self.membership.name().cloned(), cluster);
        self.peers.review(cx, &self.membership);
        cx.outbox.output(Output::Dial(Vec::new()));
    }
}
