//! Hole punching that runs in only one direction between two peers at a time.
//!
//! A hole is punched for each circuit, and the side that has dialled the circuit leads the handshake on the new
//! connection. All attempts over TCP use the same two ports, so they share one connection. If each peer has dialled a
//! circuit, both would lead, or neither, and the attempts would fail.
//!
//! So the peer with the lower ID offers no hole punching on a circuit that closely follows one in the other direction.
//! The other peer accepts all, because the two may see the circuits in different orders.

use std::collections::HashMap;
use std::task::{Context, Poll};

use libp2p::core::Endpoint;
use libp2p::core::transport::PortUse;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::swarm::{
    ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandler, THandlerInEvent, THandlerOutEvent,
    ToSwarm,
};
use libp2p::{Multiaddr, PeerId, dcutr};
use paxoskv_links::runtime::Instant;

use crate::address::is_relayed;
use crate::timeouts::PUNCH;

/// See the [module](self).
pub(super) struct Punching {
    me: PeerId,
    enabled: Toggle<dcutr::Behaviour>,
    /// Provides the handlers that offer nothing.
    disabled: Toggle<dcutr::Behaviour>,
    /// This node's role on the latest circuit to each peer that has hole punching, and when that was established.
    latest: HashMap<PeerId, (Endpoint, Instant)>,
}

impl Punching {
    pub(super) fn new(me: PeerId) -> Self {
        let enabled = Some(dcutr::Behaviour::new(me)).into();
        Self { me, enabled, disabled: None.into(), latest: HashMap::new() }
    }

    /// The behaviour for a new connection over `way`, on which this node has `role`.
    fn choose(&mut self, peer: PeerId, way: &Multiaddr, role: Endpoint) -> &mut Toggle<dcutr::Behaviour> {
        if is_relayed(way) && self.me < peer {
            self.latest.retain(|_, (_, since)| since.elapsed() < PUNCH);
            if self.latest.get(&peer).is_some_and(|(latest, _)| *latest != role) {
                return &mut self.disabled;
            }
            self.latest.insert(peer, (role, Instant::now()));
        }
        &mut self.enabled
    }
}

impl NetworkBehaviour for Punching {
    type ConnectionHandler = THandler<Toggle<dcutr::Behaviour>>;
    type ToSwarm = dcutr::Event;

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        let behaviour = self.choose(peer, local, Endpoint::Listener);
        behaviour.handle_established_inbound_connection(id, peer, local, remote)
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        let behaviour = self.choose(peer, address, Endpoint::Dialer);
        behaviour.handle_established_outbound_connection(id, peer, address, role, port)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        self.enabled.on_swarm_event(event);
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, id: ConnectionId, event: THandlerOutEvent<Self>) {
        self.enabled.on_connection_handler_event(peer, id, event);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<dcutr::Event, THandlerInEvent<Self>>> {
        self.enabled.poll(cx)
    }
}

#[cfg(test)]
mod tests {
    use libp2p::swarm::ConnectionHandler;

    use super::*;
    use Endpoint::{Dialer, Listener};

    /// The lower of two peer IDs, and the higher.
    fn peers() -> (PeerId, PeerId) {
        let (one, other) = (PeerId::random(), PeerId::random());
        (one.min(other), one.max(other))
    }

    /// Whether a new circuit gets hole punching, whose handler keeps it open.
    fn punches(punching: &mut Punching, peer: PeerId, role: Endpoint) -> bool {
        let (id, way) = (ConnectionId::new_unchecked(0), "/memory/1/p2p-circuit".parse().unwrap());
        let handler = match role {
            Dialer => punching.handle_established_outbound_connection(id, peer, &way, role, PortUse::New),
            Listener => punching.handle_established_inbound_connection(id, peer, &way, &way),
        };
        handler.unwrap().connection_keep_alive()
    }

    #[tokio::test(start_paused = true)]
    async fn the_lower_peer_punches_in_one_direction_at_a_time() {
        let (low, high) = peers();
        let mut punching = Punching::new(low);
        for (first, second) in [(Dialer, Listener), (Listener, Dialer)] {
            let punched = [first, second, first].map(|role| punches(&mut punching, high, role));
            assert_eq!(punched, [true, false, true]);
            tokio::time::advance(PUNCH).await;
        }
    }

    #[test]
    fn the_higher_peer_accepts_both_directions() {
        let (low, high) = peers();
        let mut punching = Punching::new(high);
        assert_eq!([Dialer, Listener].map(|role| punches(&mut punching, low, role)), [true; 2]);
    }
}
