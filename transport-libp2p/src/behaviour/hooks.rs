//! The calls from the swarm to the behaviour.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};

use libp2p::core::Endpoint;
use libp2p::core::transport::PortUse;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::{ConnectionDenied, ConnectionId, DialError, FromSwarm, NetworkBehaviour, ToSwarm};
use libp2p::{Multiaddr, PeerId, Stream, TransportError};
use paxoskv_links::Failure;
use paxoskv_links::runtime::Instant;

use super::connection::{Connection, Facts, Incoming};
use super::framing::Framing;
use super::handler::{FromHandler, Handler, Open, ToHandler};
use super::lingering::Linger;
use super::opened::Opened;
use super::report::{Circuit, Link, StreamEnd};
use super::succession::Legacy;
use super::{Behaviour, Event, link};
use crate::peers::Admission;
use crate::schedule::{DialFailure, Outcome, Path, Schedule};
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
        let facts = self.established(id, peer, remote, Path::of(local));
        Ok(self.handler(facts, None))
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
        let facts = self.established(id, peer, address, path);
        let first = if self.circuits.is_awaited(id) {
            Some(Open::spliced(facts.allowed))
        } else {
            if path == Path::Relayed && cfg!(not(target_family = "wasm")) {
                self.connections.entry(id).and_modify(|known| known.linger = Linger::WhenRetired);
            }
            // In hole punching both sides dial, and one takes the listener's role.
            let opens = role == Endpoint::Dialer
                && !self.hub.links.is_leaving()
                && self.tell(|schedule, now| schedule.connected(now, id, peer, path));
            self.opening(id).filter(|_| opens)
        };
        Ok(self.handler(facts, first))
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        if self.hub.role.owns_swarm || !matches!(event, FromSwarm::NewExternalAddrCandidate(_)) {
            self.hub.advertised().record(&event);
        }
        let has_book_changed = !self.hub.role.owns_swarm && self.book.on_swarm_event(&event);
        match event {
            FromSwarm::NewExternalAddrOfPeer(new) if has_book_changed => {
                self.tell(|schedule, now| schedule.book_changed(now, new.peer_id));
            }
            FromSwarm::ConnectionEstablished(new) if new.endpoint.is_relayed() => {
                self.close_spare_circuits(new.peer_id);
            }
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
        let path = self.connections.get(&connection).map(|known| known.facts.path);
        let link = |dialed| Some(Link { peer, connection, path: path?, dialed });
        let end = match event {
            FromHandler::Orphaned(facts, legacy) => return self.adopt(connection, facts, &legacy),
            FromHandler::Supported => return self.supported(connection),
            FromHandler::Opened { stream, framing, dialed } => {
                return link(dialed).map_or((), |link| self.opened(link, stream, framing));
            }
            FromHandler::Unsupported => StreamEnd::Unsupported,
            FromHandler::Failed(reason) => StreamEnd::NoLink(Failure::Broken(reason)),
        };
        if self.circuits.take_reply(connection).is_some() {
            self.retire(peer, connection);
        } else if let Some(link) = link(true) {
            self.ended(link, &end);
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ToSwarm<Event, ToHandler>> {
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
    fn established(&mut self, id: ConnectionId, peer: PeerId, remote: &Multiaddr, path: Path) -> Facts {
        let took = self.pending.remove(&id).map(|started| started.elapsed()).unwrap_or_default();
        let allowed = timeouts::to_authenticate(&self.hub.links.settings, took);
        // Outbound addresses end with the peer ID; inbound ones do not.
        let remote = remote.iter().take_while(|part| *part != Protocol::P2p(peer)).collect();
        let is_own = self.own_dials.remove(&id);
        let facts = Facts { peer, remote, path, since: Instant::now(), allowed, is_own };
        self.connections.insert(id, Connection::new(facts.clone(), self.hub.peers.state(peer)));
        facts
    }

    fn handler(&self, facts: Facts, first: Option<Open>) -> Handler {
        // The transport's own swarm has an idle timeout that is long enough.
        let waits = first.is_none() && !self.hub.role.owns_swarm && !self.hub.links.is_leaving();
        let grace = waits.then(|| self.runtime.sleep(facts.allowed));
        Handler::new(self.succession.owner.clone(), facts, first, grace)
    }

    /// Takes over a connection of this behaviour's predecessor. The peer may have given up on it, so this side opens a
    /// link whichever side has dialled.
    fn adopt(&mut self, id: ConnectionId, facts: Facts, legacy: &Legacy) {
        self.inherit(legacy);
        let state = self.hub.peers.state(facts.peer);
        self.connections.insert(id, Connection::new(facts, state));
        self.notify(id, ToHandler::Adopt(self.succession.owner.clone()));
        self.try_again(id);
    }

    /// The peer has the protocol, which it may have declined before.
    pub(super) fn supported(&mut self, id: ConnectionId) {
        if self.connections.get_mut(&id).is_some_and(|known| std::mem::take(&mut known.was_declined)) {
            self.try_again(id);
        }
    }

    /// Treats a connection as one that has just been dialled.
    fn try_again(&mut self, id: ConnectionId) {
        let Some(&Facts { peer, path, .. }) = self.connections.get(&id).map(|known| &known.facts) else {
            return;
        };
        let opens = |schedule: &mut Schedule, now| {
            schedule.abandon(id, peer);
            schedule.connected(now, id, peer, path)
        };
        if !self.hub.links.is_leaving() && self.tell(opens) {
            self.open_link(id);
        }
    }

    fn forget(&mut self, id: ConnectionId, peer: Option<PeerId>) {
        self.pending.remove(&id);
        self.own_dials.remove(&id);
        self.circuits.take_reply(id);
        if let (Some(_), Some(peer)) = (self.connections.remove(&id), peer) {
            self.tell(|schedule, now| schedule.closed(now, id, peer));
        }
    }

    fn opened(&mut self, link: Link, stream: Stream, framing: Framing) {
        let Some(connection) = self.connections.get(&link.connection) else { return };
        let stream = connection.lifetime.bind(stream);
        let Facts { remote, since, allowed, .. } = connection.facts.clone();
        if let Some(reply) = link.dialed.then(|| self.circuits.take_reply(link.connection)).flatten() {
            let lease = Some(self.hub.lease(link.peer, link.connection));
            return drop(reply.send(Circuit { stream, lease }));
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
    pub(super) fn admit(&mut self, id: ConnectionId, peer: PeerId) -> bool {
        let handshakes = || self.connections.values().filter(|known| known.incoming == Incoming::Handshake);
        let Some(connection) = self.connections.get(&id) else { return false };
        let is_member = connection.state.admission() == Admission::Member
            || self.schedule.link_to(&peer).is_some()
            || self.schedule.trusted().any(|trusted| trusted == Some(peer));
        let has_room = handshakes().count() < self.hub.links.settings.max_handshakes
            && handshakes().filter(|known| known.facts.peer == peer).count() < HANDSHAKES_PER_PEER;
        let is_free = (is_member || has_room)
            && connection.incoming == Incoming::None
            && connection.linger != Linger::Now;
        if is_free {
            self.set_incoming(id, Incoming::Handshake);
        }
        is_free
    }

    fn dial_failed(&mut self, id: ConnectionId, error: &DialError) {
        // The swarm does not dial its own listen addresses, and reports `NoAddresses` instead.
        let is_itself = matches!(error, DialError::LocalPeerId { .. } | DialError::NoAddresses);
        let why = match error {
            _ if is_itself => DialFailure::Itself,
            // Without a secret, only the peer ID identifies a member.
            DialError::WrongPeerId { obtained, .. } if self.hub.role.secret.is_some() => {
                DialFailure::Other(*obtained)
            }
            _ => DialFailure::Unreachable,
        };
        let Some(failed) = self.tell(|schedule, now| schedule.dial_failed(now, id, why)) else { return };
        let reason = match error {
            DialError::LocalPeerId { address } if failed.is_first && !self.hub.is_muted.load(Relaxed) => {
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
