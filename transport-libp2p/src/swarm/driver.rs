//! The task that runs the swarm: it dials peers, starts links and closes connections.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use libp2p::core::ConnectedPoint;
use libp2p::core::transport::ListenerId;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::dial_opts::{DialOpts, PeerCondition};
use libp2p::swarm::{ConnectionId, DialError, SwarmEvent};
use libp2p::{Multiaddr, PeerId, Swarm, TransportError};
use paxoskv_core::transport::Event;
use paxoskv_links::Redial;
use paxoskv_links::runtime::{Instant, interval, sleep_until, spawn};
use tokio::sync::mpsc;

use super::events::DriverEvent;
use super::hub::Hub;
use super::link::{Opened, run};
use super::platform::{Behaviour, BehaviourEvent};
use super::relays::Relays;
use super::report::{Report, StreamEnd};
use super::targets::{Key, Targets};
use super::timeouts;
use crate::address::{Address, is_loopback, is_relayed, is_scoped};
use crate::peers::PeerState;
use crate::streams;

/// The maximum number of neighbours to try as relays in one attempt. The peer may use other relays than this node.
const THROUGH: usize = 8;

/// The interval between checks for connections that have not authenticated in time.
const CHECK: Duration = Duration::from_millis(500);

/// A request from the transport's handle.
pub(super) enum Dial {
    Address(Address),
    /// End the backoff of the known addresses.
    Again,
}

/// An established connection, direct or relayed.
struct Connection {
    peer: PeerId,
    /// The remote address, without the peer ID.
    remote: Multiaddr,
    relayed: bool,
    /// Whether it stays open without a link, because another connection has one.
    is_duplicate: bool,
    since: Instant,
    /// The time that the peer has to authenticate.
    allowed: Duration,
    state: Arc<PeerState>,
}

pub(super) struct Driver {
    hub: Arc<Hub>,
    swarm: Swarm<Behaviour>,
    targets: Targets,
    connections: HashMap<ConnectionId, Connection>,
    relays: Relays,
    /// Whether this node needs relays: it is configured to use them, or AutoNAT found an address unreachable.
    unreachable: bool,
}

impl Driver {
    pub(super) fn new(hub: Arc<Hub>, swarm: Swarm<Behaviour>) -> Self {
        let unreachable = hub.config.wait_at_relays;
        Self {
            hub,
            swarm,
            targets: Targets::default(),
            connections: HashMap::new(),
            relays: Relays::default(),
            unreachable,
        }
    }

    /// Waits until each listener has reported an address. Other events are handled too, because mDNS reports each
    /// discovery only once.
    pub(super) async fn listening(&mut self, mut listeners: HashSet<ListenerId>) {
        while !listeners.is_empty() {
            let event = self.swarm.select_next_some().await;
            if let SwarmEvent::NewListenAddr { listener_id, .. } = &event {
                listeners.remove(listener_id);
            }
            self.handle_swarm(event);
        }
        // A listener may report several addresses in a row.
        while let Some(event) = self.swarm.next().now_or_never().flatten() {
            self.handle_swarm(event);
        }
    }

    /// Runs until the transport is dropped.
    pub(super) async fn run(
        mut self,
        mut dial: mpsc::Receiver<Dial>,
        mut reports: mpsc::UnboundedReceiver<Report>,
    ) {
        let mut check = interval(CHECK);
        loop {
            let next = self.next_due();
            tokio::select! {
                event = self.swarm.select_next_some() => self.handle_swarm(event),
                Some(report) = reports.recv() => self.handle_report(report),
                request = dial.recv() => match request {
                    Some(Dial::Address(address)) => self.targets.add(address, true, &self.hub.config),
                    Some(Dial::Again) => {
                        let streams = &self.swarm.behaviour().streams;
                        self.targets.redial(|peer| streams.is_linked(peer, false));
                    }
                    None => return,
                },
                _ = check.tick() => self.check(),
                () = sleep_until(next), if !self.hub.links.is_leaving() => self.dial(),
            }
        }
    }

    fn streams(&mut self) -> &mut streams::Streams {
        &mut self.swarm.behaviour_mut().streams
    }

    fn next_due(&self) -> Instant {
        let streams = &self.swarm.behaviour().streams;
        let next = self.targets.next_due(|peer| streams.is_linked(peer, false));
        next.unwrap_or_else(|| Instant::now() + Duration::from_secs(60))
    }

    fn dial(&mut self) {
        let streams = &self.swarm.behaviour().streams;
        for (key, mut ways, failures) in self.targets.due(|peer| streams.is_linked(peer, false)) {
            let options = match &key {
                Key::Peer(peer) => {
                    if failures > 0 {
                        ways.extend(self.through_neighbours(peer));
                    }
                    DialOpts::peer_id(*peer).condition(PeerCondition::Always).addresses(ways).build()
                }
                Key::Way(way) => DialOpts::unknown_peer_id().address(way.clone()).build(),
            };
            let connection = options.connection_id();
            self.targets.dialing(&key, connection);
            if let Err(error) = self.swarm.dial(options) {
                self.dial_failed(connection, &error);
            }
        }
    }

    /// Relay addresses for `peer` through neighbours, which may be linked to it too.
    fn through_neighbours(&self, peer: &PeerId) -> Vec<Multiaddr> {
        self.ways_through().filter(|(relay, _)| relay != peer).map(|(_, way)| way).take(THROUGH).collect()
    }

    /// Directly linked peers and their relay addresses.
    fn ways_through(&self) -> impl Iterator<Item = (PeerId, Multiaddr)> {
        self.swarm.behaviour().streams.neighbours().filter_map(|neighbour| {
            let mut direct = self.connections.values().filter(|connection| !connection.relayed);
            let found = direct.find(|connection| connection.peer == *neighbour)?;
            let way = found.remote.clone().with_p2p(*neighbour).ok()?;
            Some((*neighbour, way.with(Protocol::P2pCircuit)))
        })
    }

    fn handle_swarm(&mut self, event: SwarmEvent<BehaviourEvent>) {
        match event {
            SwarmEvent::Behaviour(event) => self.handle(event.into()),
            SwarmEvent::ConnectionEstablished {
                peer_id, connection_id, endpoint, established_in, ..
            } => {
                self.connected(peer_id, connection_id, &endpoint, established_in);
            }
            SwarmEvent::ConnectionClosed { peer_id, connection_id, .. } => {
                self.connections.remove(&connection_id);
                // If the outcome was already reported, this has no effect.
                self.targets.settle_if_pending(connection_id, peer_id, &self.hub.config);
            }
            SwarmEvent::OutgoingConnectionError { connection_id, error, .. } => {
                self.dial_failed(connection_id, &error);
            }
            SwarmEvent::IncomingConnectionError { send_back_addr, error, .. } => {
                tracing::debug!(from = %send_back_addr, %error, "an incoming connection failed");
            }
            SwarmEvent::ListenerClosed { listener_id, reason, .. } => {
                match (self.relays.ended(listener_id), reason) {
                    (Some(relay), reason) => {
                        tracing::debug!(%relay, ?reason, "relay reservation failed or ended");
                    }
                    (None, Err(error)) => tracing::warn!(%error, "no longer listening"),
                    (None, Ok(())) => {}
                }
                self.update_addresses();
            }
            SwarmEvent::NewListenAddr { listener_id, .. } => {
                if let Some(relay) = self.relays.granted(listener_id) {
                    tracing::debug!(%relay, "relay reservation granted");
                }
                self.update_addresses();
            }
            SwarmEvent::ExpiredListenAddr { .. }
            | SwarmEvent::ExternalAddrConfirmed { .. }
            | SwarmEvent::ExternalAddrExpired { .. } => self.update_addresses(),
            _ => {}
        }
    }

    fn connected(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        endpoint: &ConnectedPoint,
        took: Duration,
    ) {
        let relayed = endpoint.is_relayed();
        let remote = endpoint.get_remote_address().clone();
        // Outbound addresses end with the peer ID; inbound ones do not.
        let remote = remote.iter().take_while(|part| *part != Protocol::P2p(peer)).collect();
        let state = self.hub.peers.state(peer);
        let is_duplicate = endpoint.is_dialer() && self.streams().is_linked(&peer, !relayed);
        let allowed = timeouts::to_authenticate(&self.hub.links.settings, took);
        let new = Connection { peer, remote, relayed, is_duplicate, since: Instant::now(), allowed, state };
        self.connections.insert(connection, new);
        self.targets.connected(connection, peer);
        if is_duplicate {
            // No stream is opened here, because an existing link has authenticated both sides.
            if let Some(access) = self.swarm.behaviour().members.access(connection) {
                access.set_answered();
            }
            self.targets.settle(connection, Some(peer), Redial::Duplicate, &self.hub.config);
        }
    }

    fn handle(&mut self, event: DriverEvent) {
        match event {
            DriverEvent::Stream(streams::Event::Opened { peer, connection, stream, dialed }) => {
                let Some(known) = self.connections.get(&connection) else { return };
                let Connection { relayed, allowed, .. } = *known;
                let from = known.remote.to_string();
                let Some(access) = self.swarm.behaviour().members.access(connection) else { return };
                let opened = Opened { peer, connection, stream, dialed, relayed, access, from, allowed };
                if !self.hub.links.is_leaving() {
                    spawn(run(Arc::clone(&self.hub), opened));
                }
            }
            DriverEvent::Stream(streams::Event::Failed { connection, reason }) => {
                self.failed(connection, &reason, false);
                self.swarm.close_connection(connection);
            }
            #[cfg(not(target_family = "wasm"))]
            DriverEvent::Found(found) => {
                for (peer, way) in found {
                    // Any machine on the network can announce an address, so validate it.
                    if let Ok(address) = way.to_string().parse::<Address>() {
                        let address = Address { peer: Some(peer), ..address };
                        self.targets.add(address, false, &self.hub.config);
                    }
                }
            }
            #[cfg(not(target_family = "wasm"))]
            DriverEvent::Expired(expired) => {
                for (peer, way) in expired {
                    let way = way.iter().take_while(|part| *part != Protocol::P2p(peer)).collect();
                    self.targets.expire(peer, &way);
                }
            }
            DriverEvent::Silent(connection) => {
                // Linked nodes exchange their own pings and apply their own timeouts.
                let streams = &self.swarm.behaviour().streams;
                let is_linked = |known: &Connection| streams.is_linked(&known.peer, !known.relayed);
                if !self.connections.get(&connection).is_some_and(is_linked) {
                    self.swarm.close_connection(connection);
                }
            }
            #[cfg(not(target_family = "wasm"))]
            DriverEvent::Unreachable => self.unreachable = true,
            DriverEvent::Nothing => {}
        }
    }

    fn dial_failed(&mut self, connection: ConnectionId, error: &DialError) {
        // The swarm does not dial its own listen addresses, and reports `NoAddresses` instead.
        if let DialError::LocalPeerId { address } = error {
            tracing::warn!(%address, "same peer ID as this node: if it is another node, its data directory was copied");
        }
        if matches!(error, DialError::LocalPeerId { .. } | DialError::NoAddresses) {
            self.targets.settle(connection, None, Redial::Itself, &self.hub.config);
            return;
        }
        let reason = match error {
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
        self.failed(connection, &reason, false);
    }

    /// Reports a failed attempt and schedules the next.
    fn failed(&mut self, connection: ConnectionId, reason: &str, refused: bool) {
        let peer = self.connections.get(&connection).map(|connection| connection.peer);
        if let Some((address, target)) = self.targets.target_of(connection) {
            if refused && target.failures == 0 {
                tracing::warn!(address, reason, "refused");
            } else {
                tracing::debug!(address, reason, refused, "unreachable");
            }
            if target.trusted {
                // If the queue is full, the next attempt reports the failure again.
                let reason = reason.to_owned();
                self.hub.links.try_notify(Event::Unreachable { address, reason, refused });
            }
        }
        let redial = if refused { Redial::Refused } else { Redial::Backoff };
        self.targets.settle(connection, peer, redial, &self.hub.config);
    }

    fn handle_report(&mut self, report: Report) {
        match report {
            Report::Proven { peer } => self.swarm.behaviour().members.grant(peer),
            Report::Up { peer, relayed } => {
                self.streams().link_up(peer, relayed);
                self.update_addresses();
            }
            Report::Ended { peer, connection, relayed, end } => {
                if end.was_up() {
                    self.streams().link_down(peer, relayed);
                    self.update_addresses();
                }
                self.ended(peer, connection, &end);
            }
        }
    }

    fn ended(&mut self, peer: PeerId, connection: ConnectionId, end: &StreamEnd) {
        match end {
            StreamEnd::NoLink(failure) => {
                self.failed(connection, failure.reason(), failure.is_refusal());
            }
            StreamEnd::Link(link) if link.redial() == Redial::Duplicate => {
                // Another link is kept. Leave the connection open for the member-only protocols.
                self.connections.entry(connection).and_modify(|known| known.is_duplicate = true);
                let is_linked = self.streams().is_linked(&peer, false);
                let redial = if is_linked { Redial::Duplicate } else { Redial::Backoff };
                self.targets.settle(connection, Some(peer), redial, &self.hub.config);
                return;
            }
            StreamEnd::Link(link) => {
                let lasted = self.connections.get(&connection).map(|connection| connection.since.elapsed());
                let cap = self.hub.links.settings.backoff_cap;
                if end.was_up() && lasted.is_some_and(|lasted| lasted >= cap) {
                    self.targets.reset(peer);
                }
                self.targets.settle(connection, Some(peer), link.redial(), &self.hub.config);
                self.close_duplicates(peer);
            }
        }
        self.swarm.close_connection(connection);
    }

    /// Over QUIC, the connections of a peer that has exited stay open until they time out. Meanwhile they would count
    /// towards its limit, and the links that it relayed would look alive.
    fn close_duplicates(&mut self, peer: PeerId) {
        if self.streams().is_linked(&peer, false) {
            return;
        }
        for (id, _) in self.connections.iter().filter(|(_, known)| known.peer == peer && known.is_duplicate) {
            self.swarm.close_connection(*id);
        }
    }

    /// Closes connections that have not authenticated in time, and reserves a relay if one is needed.
    fn check(&mut self) {
        let late: Vec<ConnectionId> = self
            .connections
            .iter()
            .filter(|(_, known)| known.since.elapsed() > known.allowed && !known.state.is_proven())
            .map(|(connection, _)| *connection)
            .collect();
        for connection in late {
            self.swarm.close_connection(connection);
        }
        let streams = &self.swarm.behaviour().streams;
        let misses = self.targets.misses_trusted(|peer| streams.is_linked(peer, false));
        if (self.unreachable || misses) && self.relays.are_few() {
            self.reserve();
        }
    }

    /// Requests a relay reservation from a neighbour.
    fn reserve(&mut self) {
        let mut relays = std::mem::take(&mut self.relays);
        let chosen = relays.choose(self.ways_through());
        self.relays = relays;
        let Some((relay, way)) = chosen else { return };
        match self.swarm.listen_on(way) {
            Ok(listener) => {
                tracing::debug!(%relay, "requesting a relay reservation");
                self.relays.ask(relay, listener);
            }
            Err(error) => tracing::debug!(%relay, %error, "cannot request a relay reservation"),
        }
    }

    /// Recomputes the advertised addresses from the listen and external addresses. Loopback addresses are included only
    /// if there are no others.
    fn update_addresses(&mut self) {
        let listening = self.swarm.listeners().filter(|address| !is_relayed(address));
        let found = self.swarm.external_addresses().filter(|address| !is_relayed(address));
        let mut all: Vec<Multiaddr> =
            listening.chain(found).filter(|address| !is_scoped(address)).cloned().collect();
        if self.hub.config.wait_at_relays {
            all.extend(self.ways_through().map(|(_, way)| way));
        }
        if !all.iter().all(is_loopback) {
            all.retain(|address| !is_loopback(address));
        }
        all.sort();
        all.dedup();
        if self.hub.config.relay {
            // A relay needs an external address to give to its clients, which have already reached it.
            all.iter().for_each(|address| self.swarm.add_external_address(address.clone()));
        }
        let me = *self.swarm.local_peer_id();
        let named = all.into_iter().filter_map(|address| address.with_p2p(me).ok());
        self.hub.set_addresses(named.map(|address| address.to_string()).collect());
    }
}

/// `TransportError` displays nothing for an I/O error.
pub(super) fn describe(error: &TransportError<std::io::Error>) -> String {
    match error {
        TransportError::Other(error) => error.to_string(),
        TransportError::MultiaddrNotSupported(_) => error.to_string(),
    }
}
