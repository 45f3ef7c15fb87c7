//! The calls from the swarm to the behaviour.

use std::sync::Arc;
use std::task::{Context, Poll};

use libp2p::core::Endpoint;
use libp2p::core::transport::PortUse;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::{ConnectionDenied, ConnectionId, DialError, FromSwarm, NetworkBehaviour, ToSwarm};
use libp2p::{Multiaddr, PeerId, Stream, TransportError};
use paxoskv_links::Failure;
use paxoskv_links::runtime::Instant;

use super::handler::{Framing, FromHandler, Handler, Open};
use super::link;
use super::opened::Opened;
use super::report::{Link, StreamEnd};
use super::stream::Lifetime;
use super::{Behaviour, Connection, Event, Incoming};
use crate::peers::Admission;
use crate::schedule::{DialFailure, Outcome, Path};
use crate::timeouts;

/// The most handshakes that a peer can have in progress before it has proven the secret.
const HANDSHAKES_PER_PEER: usize = 4;

impl NetworkBehaviour for Behaviour {
    type ConnectionHandler = Handler;
    type ToSwarm = Event;

    fn handle_pending_inbound_connection(
        &mut self,
        id: ConnectionId,
        _: &Multiaddr,
        _: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        self.pending.insert(id, Instant::now());
        Ok(())
    }

    fn handle_established_inbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<Handler, ConnectionDenied> {
        self.established(id, peer, remote, Path::of(local));
        Ok(Handler::new(Arc::clone(&self.hub.is_stopped), None))
    }

    fn handle_pending_outbound_connection(
        &mut self,
        id: ConnectionId,
        _: Option<PeerId>,
        _: &[Multiaddr],
        _: Endpoint,
    ) -> Result<Vec<Multiaddr>, ConnectionDenied> {
        self.pending.insert(id, Instant::now());
        Ok(Vec::new())
    }

    fn handle_established_outbound_connection(
        &mut self,
        id: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        _: PortUse,
    ) -> Result<Handler, ConnectionDenied> {
        let path = Path::of(address);
        self.established(id, peer, address, path);
        let first = if self.circuits.is_awaited(id) {
            self.connections.get(&id).map(|connection| Open::continuation(connection.allowed))
        } else {
            // In hole punching both sides dial, and one takes the listener's role.
            let opens = role == Endpoint::Dialer
                && !self.hub.links.is_leaving()
                && self.tell(|schedule, now| schedule.connected(now, id, peer, path));
            self.opening(id).filter(|_| opens)
        };
        Ok(Handler::new(Arc::clone(&self.hub.is_stopped), first))
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        if self.hub.role.hears_only_members || !matches!(event, FromSwarm::NewExternalAddrCandidate(_)) {
            self.hub.advertised().record(&event);
        }
        match event {
            FromSwarm::ConnectionClosed(closed) => {
                self.forget(closed.connection_id, Some(closed.peer_id));
                if closed.remaining_established == 0 {
                    self.circuits.forget_relay(closed.peer_id);
                }
            }
            // Another behaviour may have denied a connection that this one has accepted.
            FromSwarm::ListenFailure(failure) => self.forget(failure.connection_id, failure.peer_id),
            FromSwarm::DialFailure(failure) => {
                self.dial_failed(failure.connection_id, failure.error);
                self.forget(failure.connection_id, failure.peer_id);
            }
            _ => {}
        }
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, connection: ConnectionId, event: FromHandler) {
        let Some(path) = self.connections.get(&connection).map(|known| known.path) else { return };
        let link = |dialed| Link { peer, connection, path, dialed };
        let end = match event {
            FromHandler::Opened { stream, framing, dialed } => {
                return self.opened(link(dialed), stream, framing);
            }
            FromHandler::Unsupported => StreamEnd::Unsupported,
            FromHandler::Failed(reason) => StreamEnd::NoLink(Failure::Broken(reason)),
        };
        match self.circuits.take_reply(connection) {
            Some(_) => self.emit(Event::Released { peer, connection }),
            None => self.ended(link(true), &end),
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<Event, Open>> {
        loop {
            if let Some(action) = self.actions.pop_front() {
                return Poll::Ready(action);
            }
            if !self.take_input(cx) && !self.run_schedule(cx) {
                return Poll::Pending;
            }
        }
    }
}

impl Behaviour {
    fn established(&mut self, id: ConnectionId, peer: PeerId, remote: &Multiaddr, path: Path) {
        let took = self.pending.remove(&id).map(|started| started.elapsed()).unwrap_or_default();
        let allowed = timeouts::to_authenticate(&self.hub.links.settings, took);
        // Outbound addresses end with the peer ID; inbound ones do not.
        let remote = remote.iter().take_while(|part| *part != Protocol::P2p(peer)).collect();
        let new = Connection {
            peer,
            remote,
            path,
            since: Instant::now(),
            allowed,
            incoming: Incoming::None,
            lifetime: Lifetime::new(),
        };
        self.connections.insert(id, new);
    }

    fn forget(&mut self, id: ConnectionId, peer: Option<PeerId>) {
        self.pending.remove(&id);
        self.circuits.take_reply(id);
        if let (Some(_), Some(peer)) = (self.connections.remove(&id), peer) {
            self.tell(|schedule, now| schedule.closed(now, id, peer));
        }
    }

    fn opened(&mut self, link: Link, stream: Stream, framing: Framing) {
        let Some(connection) = self.connections.get(&link.connection) else { return };
        let stream = connection.lifetime.bind(stream);
        let (remote, since, allowed) = (connection.remote.clone(), connection.since, connection.allowed);
        if let Some(reply) = link.dialed.then(|| self.circuits.take_reply(link.connection)).flatten() {
            return drop(reply.send((link.connection, stream)));
        }
        // Dropping a stream resets it.
        if self.hub.links.is_leaving() || !link.dialed && !self.admit(link.connection, link.peer) {
            return;
        }
        let limit = self.circuits.limit_of(&remote).unwrap_or_default();
        let opened = Opened { link, framing, remote, since, allowed, limit };
        self.runtime.spawn(link::run(Arc::clone(&self.hub), opened, stream));
    }

    /// Returns whether a peer may start a handshake on a connection.
    fn admit(&mut self, id: ConnectionId, peer: PeerId) -> bool {
        let handshakes = || self.connections.values().filter(|known| known.incoming == Incoming::Handshake);
        let is_member = self.schedule.link_to(&peer).is_some()
            || self.hub.peers.state(peer).admission() == Admission::Member;
        let has_room = handshakes().count() < self.hub.links.settings.max_handshakes
            && handshakes().filter(|known| known.peer == peer).count() < HANDSHAKES_PER_PEER;
        let is_free = (is_member || has_room)
            && self.connections.get(&id).is_some_and(|known| known.incoming == Incoming::None);
        if is_free {
            self.set_incoming(id, Incoming::Handshake);
        }
        is_free
    }

    fn dial_failed(&mut self, id: ConnectionId, error: &DialError) {
        // The swarm does not dial its own listen addresses, and reports `NoAddresses` instead.
        let is_itself = matches!(error, DialError::LocalPeerId { .. } | DialError::NoAddresses);
        let why = if is_itself { DialFailure::Itself } else { DialFailure::Unreachable };
        let Some(failed) = self.tell(|schedule, now| schedule.dial_failed(now, id, why)) else { return };
        let reason = match error {
            DialError::LocalPeerId { address } if failed.is_first => {
                let hint = "if it is another node, its data directory was copied";
                return tracing::warn!(%address, "same peer ID as this node: {hint}");
            }
            _ if is_itself => return,
            DialError::Transport(ways) => {
                let each: Vec<String> =
                    ways.iter().map(|(way, error)| format!("{way}: {}", describe(error))).collect();
                format!("cannot connect: {}", each.join("; "))
            }
            DialError::WrongPeerId { obtained, .. } => {
                format!("unexpected peer ID at this address: {obtained}")
            }
            error => error.to_string(),
        };
        self.report_failure(failed, Outcome::Broken, reason);
    }
}

/// `TransportError` displays nothing for an I/O error.
pub(crate) fn describe(error: &TransportError<std::io::Error>) -> String {
    match error {
        TransportError::Other(error) => error.to_string(),
        TransportError::MultiaddrNotSupported(_) => error.to_string(),
    }
}
