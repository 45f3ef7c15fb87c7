//! Restricts libp2p's other protocols to authenticated peers.
//!
//! Otherwise identify would reveal this node's addresses to any peer, and the relay would carry its traffic. Each
//! connection has an [`Access`] that blocks these protocols until the peer authenticates. libp2p treats a rejected
//! protocol as unsupported for good. So inbound streams are accepted and held unread, and outbound ones are held until
//! the peer is known to accept them.
//!
//! A relay that is no member gets only what its clients have to offer.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use futures::task::AtomicWaker;
use futures::{FutureExt, TryFutureExt};
use libp2p::core::transport::PortUse;
use libp2p::core::upgrade::{InboundUpgrade, UpgradeInfo};
use libp2p::core::{Endpoint, Multiaddr};
use libp2p::swarm::handler::{
    ConnectionEvent, ConnectionHandler, FullyNegotiatedInbound, FullyNegotiatedOutbound, InboundUpgradeSend,
    ListenUpgradeError, UpgradeInfoSend,
};
use libp2p::swarm::{
    ConnectionClosed, ConnectionDenied, ConnectionHandlerEvent, ConnectionId, DialFailure, FromSwarm,
    ListenFailure, NetworkBehaviour, SubstreamProtocol, THandler, THandlerInEvent, THandlerOutEvent, ToSwarm,
};
use libp2p::{PeerId, Stream};

use crate::behaviour::NEGOTIATION_CEILING;
use crate::peers::{Admission, PeerState, Peers};

/// The protocols that a foreign relay may use.
const FOR_RELAYS: [&str; 3] = ["/libp2p/circuit/relay/0.2.0/stop", "/ipfs/id/1.0.0", PING];
const PING: &str = "/ipfs/ping/1.0.0";

/// The most streams of one connection that wait for its peer to authenticate.
const MAX_EARLY: usize = 16;

/// The limit on unauthenticated connections has been reached.
#[derive(Debug, thiserror::Error)]
#[error("too many unauthenticated connections; try again")]
struct TooManyUnauthenticated;

/// A connection's gate, which limits unauthenticated peers to the link stream.
#[derive(Debug)]
struct Access {
    id: PeerId,
    peer: Arc<PeerState>,
    is_inbound: bool,
    /// Whether the peer is known to accept our streams on this connection.
    answered: AtomicBool,
    lacks_ping: AtomicBool,
    waker: AtomicWaker,
}

impl Access {
    /// Releases the held requests.
    fn set_answered(&self) {
        self.answered.store(true, Ordering::Release);
        self.waker.wake();
    }
}

/// Wraps a behaviour so that only authenticated peers can use it, and limits the connections of the others.
pub(crate) struct Members<B> {
    pub(crate) inner: B,
    peers: Peers,
    max_unauthenticated: usize,
    accesses: HashMap<ConnectionId, Arc<Access>>,
}

impl<B> Members<B> {
    pub(crate) fn new(inner: B, peers: &Peers, max_unauthenticated: usize) -> Self {
        Self { inner, peers: peers.clone(), max_unauthenticated, accesses: HashMap::new() }
    }

    /// Records that the peer accepts our streams on a connection.
    pub(crate) fn set_answered(&self, connection: ConnectionId) {
        self.accesses.get(&connection).inspect(|access| access.set_answered());
    }

    /// Stops offering ping on a connection. libp2p's handler no longer answers once the peer has declined its own pings,
    /// and js-libp2p closes a connection on which a ping is accepted but not answered.
    pub(crate) fn withdraw_ping(&self, connection: ConnectionId) {
        self.accesses.get(&connection).inspect(|access| access.lacks_ping.store(true, Ordering::Release));
    }

    /// Makes all connections of a peer notice that it has authenticated.
    pub(crate) fn wake(&self, peer: PeerId) {
        self.accesses.values().filter(|access| access.id == peer).for_each(|access| access.waker.wake());
    }

    fn is_full(&self) -> bool {
        let is_stranger =
            |access: &&Arc<Access>| access.is_inbound && access.peer.admission() == Admission::None;
        self.accesses.values().filter(is_stranger).count() >= self.max_unauthenticated
    }

    /// Wraps a handler in a new gate.
    fn gated<H: ConnectionHandler>(
        &mut self,
        connection: ConnectionId,
        (id, is_inbound): (PeerId, bool),
        handler: H,
    ) -> GatedHandler<H> {
        let peer = self.peers.state(id);
        let access = Arc::new(Access {
            id,
            peer,
            is_inbound,
            answered: false.into(),
            lacks_ping: false.into(),
            waker: AtomicWaker::new(),
        });
        self.accesses.insert(connection, Arc::clone(&access));
        GatedHandler { access, handler, held: VecDeque::new(), early: VecDeque::new() }
    }
}

impl<B: NetworkBehaviour> NetworkBehaviour for Members<B> {
    type ConnectionHandler = GatedHandler<THandler<B>>;
    type ToSwarm = B::ToSwarm;

    fn handle_pending_inbound_connection(
        &mut self,
        connection: ConnectionId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        self.inner.handle_pending_inbound_connection(connection, local, remote)
    }

    fn handle_established_inbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        if self.peers.state(peer).admission() == Admission::None && self.is_full() {
            return Err(ConnectionDenied::new(TooManyUnauthenticated));
        }
        let handler = self.inner.handle_established_inbound_connection(connection, peer, local, remote)?;
        Ok(self.gated(connection, (peer, true), handler))
    }

    fn handle_pending_outbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: Option<PeerId>,
        addresses: &[Multiaddr],
        role: Endpoint,
    ) -> Result<Vec<Multiaddr>, ConnectionDenied> {
        self.inner.handle_pending_outbound_connection(connection, peer, addresses, role)
    }

    fn handle_established_outbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        let handler =
            self.inner.handle_established_outbound_connection(connection, peer, address, role, port)?;
        Ok(self.gated(connection, (peer, false), handler))
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        match &event {
            FromSwarm::ConnectionClosed(ConnectionClosed { connection_id, .. })
            | FromSwarm::ListenFailure(ListenFailure { connection_id, .. })
            | FromSwarm::DialFailure(DialFailure { connection_id, .. }) => {
                self.accesses.remove(connection_id);
            }
            _ => {}
        }
        self.inner.on_swarm_event(event);
    }

    fn on_connection_handler_event(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        self.inner.on_connection_handler_event(peer, connection, event);
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<Self::ToSwarm, THandlerInEvent<Self>>> {
        loop {
            match ready!(self.inner.poll(cx)) {
                // Peers try the members' relays by themselves, so the reservations there need no announcement.
                ToSwarm::ExternalAddrConfirmed(_) | ToSwarm::ExternalAddrExpired(_) => {}
                action => return Poll::Ready(action),
            }
        }
    }
}

/// A connection handler behind a gate.
pub(crate) struct GatedHandler<H: ConnectionHandler> {
    access: Arc<Access>,
    handler: H,
    /// Outbound stream requests, held until the peer accepts them.
    held: VecDeque<SubstreamProtocol<H::OutboundProtocol, H::OutboundOpenInfo>>,
    /// Inbound streams, held until the peer is admitted.
    early: VecDeque<FullyNegotiatedInbound<GatedProtocols<H::InboundProtocol>, H::InboundOpenInfo>>,
}

impl<H: ConnectionHandler> GatedHandler<H> {
    /// Passes on the inbound streams that an admitted peer may use, and resets the others.
    fn release_early(&mut self, admission: Admission) {
        for FullyNegotiatedInbound { protocol: (protocol, is_for_relays), info } in self.early.drain(..) {
            if admission == Admission::Member || is_for_relays {
                // A peer that opens a gated stream also accepts ours.
                self.access.answered.store(true, Ordering::Release);
                let inbound = FullyNegotiatedInbound { protocol, info };
                self.handler.on_connection_event(ConnectionEvent::FullyNegotiatedInbound(inbound));
            }
        }
    }
}

/// The inbound protocols behind a gate. Their upgrades must not use the stream, because they run while it is closed.
pub(crate) struct GatedProtocols<P> {
    admission: Admission,
    lacks_ping: bool,
    protocols: P,
}

impl<P: UpgradeInfoSend> UpgradeInfo for GatedProtocols<P> {
    type Info = P::Info;
    type InfoIter = std::vec::IntoIter<P::Info>;

    fn protocol_info(&self) -> Self::InfoIter {
        let is_offered = |protocol: &P::Info| match self.admission {
            _ if self.lacks_ping && protocol.as_ref() == PING => false,
            Admission::Relay => FOR_RELAYS.contains(&protocol.as_ref()),
            Admission::None | Admission::Member => true,
        };
        self.protocols.protocol_info().filter(is_offered).collect::<Vec<_>>().into_iter()
    }
}

impl<P: InboundUpgradeSend> InboundUpgrade<Stream> for GatedProtocols<P> {
    /// With whether a foreign relay may use the protocol.
    type Output = (P::Output, bool);
    type Error = P::Error;
    type Future = BoxFuture<'static, Result<Self::Output, P::Error>>;

    fn upgrade_inbound(self, stream: Stream, info: Self::Info) -> Self::Future {
        let is_for_relays = FOR_RELAYS.contains(&info.as_ref());
        self.protocols.upgrade_inbound(stream, info).map_ok(move |output| (output, is_for_relays)).boxed()
    }
}

impl<H: ConnectionHandler> ConnectionHandler for GatedHandler<H> {
    type FromBehaviour = H::FromBehaviour;
    type ToBehaviour = H::ToBehaviour;
    type InboundProtocol = GatedProtocols<H::InboundProtocol>;
    type OutboundProtocol = H::OutboundProtocol;
    type InboundOpenInfo = H::InboundOpenInfo;
    type OutboundOpenInfo = H::OutboundOpenInfo;

    fn listen_protocol(&self) -> SubstreamProtocol<Self::InboundProtocol, Self::InboundOpenInfo> {
        let (admission, lacks_ping) =
            (self.access.peer.admission(), self.access.lacks_ping.load(Ordering::Acquire));
        self.handler.listen_protocol().map_upgrade(|protocols| GatedProtocols {
            admission,
            lacks_ping,
            protocols,
        })
    }

    fn connection_keep_alive(&self) -> bool {
        self.access.peer.admission() != Admission::None && self.handler.connection_keep_alive()
    }

    fn poll(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<ConnectionHandlerEvent<Self::OutboundProtocol, Self::OutboundOpenInfo, Self::ToBehaviour>> {
        self.access.waker.register(cx.waker());
        match self.access.peer.admission() {
            Admission::None => return Poll::Pending,
            admission => self.release_early(admission),
        }
        let answered = self.access.answered.load(Ordering::Acquire);
        loop {
            if answered && let Some(protocol) = self.held.pop_front() {
                return Poll::Ready(ConnectionHandlerEvent::OutboundSubstreamRequest { protocol });
            }
            match self.handler.poll(cx) {
                Poll::Ready(ConnectionHandlerEvent::OutboundSubstreamRequest { protocol }) => {
                    self.held.push_back(protocol.with_timeout(NEGOTIATION_CEILING));
                }
                polled => return polled,
            }
        }
    }

    fn poll_close(&mut self, cx: &mut Context<'_>) -> Poll<Option<Self::ToBehaviour>> {
        self.handler.poll_close(cx)
    }

    fn on_behaviour_event(&mut self, event: Self::FromBehaviour) {
        self.handler.on_behaviour_event(event);
    }

    fn on_connection_event(
        &mut self,
        event: ConnectionEvent<
            '_,
            Self::InboundProtocol,
            Self::OutboundProtocol,
            Self::InboundOpenInfo,
            Self::OutboundOpenInfo,
        >,
    ) {
        self.handler.on_connection_event(match event {
            // The connection polls this handler next.
            ConnectionEvent::FullyNegotiatedInbound(inbound) => {
                return self.early.extend(Some(inbound).filter(|_| self.early.len() < MAX_EARLY));
            }
            ConnectionEvent::ListenUpgradeError(ListenUpgradeError { info, error }) => {
                ConnectionEvent::ListenUpgradeError(ListenUpgradeError { info, error })
            }
            ConnectionEvent::FullyNegotiatedOutbound(FullyNegotiatedOutbound { protocol, info }) => {
                ConnectionEvent::FullyNegotiatedOutbound(FullyNegotiatedOutbound { protocol, info })
            }
            ConnectionEvent::AddressChange(change) => ConnectionEvent::AddressChange(change),
            ConnectionEvent::DialUpgradeError(error) => ConnectionEvent::DialUpgradeError(error),
            ConnectionEvent::LocalProtocolsChange(change) => ConnectionEvent::LocalProtocolsChange(change),
            ConnectionEvent::RemoteProtocolsChange(change) => ConnectionEvent::RemoteProtocolsChange(change),
            // The enum is non-exhaustive; all current variants are handled above.
            _ => return,
        });
    }
}
