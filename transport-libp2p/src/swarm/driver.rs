//! The task that runs the transport's own swarm: it admits peers, closes connections and reserves relays.

use std::collections::{HashMap, HashSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use libp2p::core::ConnectedPoint;
use libp2p::core::transport::ListenerId;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::{ConnectionId, SwarmEvent};
use libp2p::{Multiaddr, PeerId, Swarm};
use paxoskv_links::LinkSettings;
use paxoskv_links::runtime::{Instant, interval};

use super::events::DriverEvent;
use super::platform::{Root, RootEvent};
use super::relays::Relays;
use crate::address::{circuit_through, is_relayed};
use crate::behaviour::Event;
use crate::config::{Libp2pConfig, Relay};
use crate::peers::{Admission, PeerState, Peers};
use crate::schedule::{Path, Schedule};
use crate::timeouts;

/// The interval between checks for connections that have not authenticated in time, and for missing reservations.
const CHECK: Duration = Duration::from_millis(500);

/// An established connection, direct or relayed.
struct Connection {
    peer: PeerId,
    /// The remote address, without the peer ID.
    remote: Multiaddr,
    path: Path,
    is_dialled: bool,
    /// Whether a link has vouched for it. It may stay open without one of its own.
    is_answered: bool,
    since: Instant,
    /// The time that the peer has to authenticate.
    allowed: Duration,
    state: Arc<PeerState>,
}

pub(super) struct Driver {
    swarm: Swarm<Root>,
    peers: Peers,
    settings: LinkSettings,
    started: Instant,
    connections: HashMap<ConnectionId, Connection>,
    /// The listeners that have reported an address, while the node starts.
    reported: HashSet<ListenerId>,
    relays: Relays,
    /// Whether other nodes dial this one, so that it keeps reservations in case their direct path fails.
    is_dialled: bool,
    has_secret: bool,
}

impl Driver {
    pub(super) fn new(swarm: Swarm<Root>, peers: Peers, config: &Libp2pConfig, relays: &[Relay]) -> Self {
        Self {
            swarm,
            peers,
            settings: config.link.clone(),
            started: Instant::now(),
            connections: HashMap::new(),
            reported: HashSet::new(),
            relays: Relays::new(relays.iter().map(|relay| (relay.peer(), relay.circuit())).collect()),
            is_dialled: config.wait_at_relays || !config.listen.is_empty(),
            has_secret: config.secret.is_some(),
        }
    }

    /// Waits until each listener has reported an address. Other events are handled too, because mDNS reports each
    /// discovery only once.
    pub(super) async fn listening(&mut self, listeners: HashSet<ListenerId>) {
        loop {
            // A listener may report several addresses in a row.
            let event = match self.swarm.next().now_or_never().flatten() {
                Some(event) => event,
                None if listeners.is_subset(&self.reported) => return,
                None => self.swarm.select_next_some().await,
            };
            if let SwarmEvent::NewListenAddr { listener_id, .. } = &event {
                self.reported.insert(*listener_id);
            }
            self.handle_swarm(event);
        }
    }

    /// Runs until the transport is dropped.
    pub(super) async fn run(mut self) {
        let (mut check, mut stopped) = (interval(CHECK), pin!(self.swarm.behaviour().paxoskv.stopped()));
        loop {
            tokio::select! {
                event = self.swarm.select_next_some() => self.handle_swarm(event),
                _ = check.tick() => self.check(),
                () = &mut stopped => return,
            }
        }
    }

    fn schedule(&self) -> &Schedule {
        self.swarm.behaviour().paxoskv.schedule()
    }

    fn handle_swarm(&mut self, event: SwarmEvent<RootEvent>) {
        match event {
            SwarmEvent::Behaviour(event) => self.handle(event.into()),
            SwarmEvent::ConnectionEstablished {
                peer_id, connection_id, endpoint, established_in, ..
            } => {
                self.connected(peer_id, connection_id, &endpoint, established_in);
            }
            SwarmEvent::ConnectionClosed { connection_id, .. } => {
                drop(self.connections.remove(&connection_id))
            }
            SwarmEvent::IncomingConnectionError { send_back_addr, error, .. } => {
                tracing::debug!(from = %send_back_addr, %error, "an incoming connection failed");
            }
            SwarmEvent::ListenerClosed { listener_id, reason, .. } => {
                let error = reason.err().map(|error| error.to_string());
                if !self.relays.ended(self.started.elapsed(), listener_id, error.as_deref())
                    && let Some(error) = error
                {
                    tracing::warn!(error, "no longer listening");
                }
            }
            SwarmEvent::NewListenAddr { listener_id, address } if is_relayed(&address) => {
                self.relays.granted(listener_id, *self.swarm.local_peer_id());
            }
            #[cfg(not(target_family = "wasm"))]
            SwarmEvent::NewListenAddr { .. } => super::platform::offer_listeners(&mut self.swarm),
            _ => {}
        }
    }

    fn connected(&mut self, peer: PeerId, id: ConnectionId, endpoint: &ConnectedPoint, took: Duration) {
        // Outbound addresses end with the peer ID; inbound ones do not.
        let remote = endpoint.get_remote_address().iter().take_while(|part| *part != Protocol::P2p(peer));
        let new = Connection {
            peer,
            remote: remote.collect(),
            path: if endpoint.is_relayed() { Path::Relayed } else { Path::Direct },
            is_dialled: endpoint.is_dialer(),
            is_answered: false,
            since: Instant::now(),
            allowed: timeouts::to_authenticate(&self.settings, took),
            state: self.peers.state(peer),
        };
        // No stream is opened on it, because an existing link has authenticated both sides.
        let is_spare = new.is_dialled && self.schedule().link_to(&peer) >= Some(new.path);
        self.connections.insert(id, new);
        self.answer(|other, _| other == id && is_spare);
    }

    /// Lets this side use the member-only protocols on some connections.
    fn answer(&mut self, is_answered: impl Fn(ConnectionId, &Connection) -> bool) {
        for (id, known) in self.connections.iter_mut().filter(|(id, known)| is_answered(**id, known)) {
            known.is_answered = true;
            self.swarm.behaviour().members.set_answered(*id);
        }
    }

    fn handle(&mut self, event: DriverEvent) {
        match event {
            DriverEvent::Paxoskv(event) => self.handle_paxoskv(event),
            DriverEvent::Relay(event) => self.swarm.behaviour_mut().paxoskv.on_relay_event(&event),
            #[cfg(not(target_family = "wasm"))]
            DriverEvent::Found(found) => self.swarm.behaviour_mut().paxoskv.tell(|schedule, now| {
                found
                    .into_iter()
                    .for_each(|address| schedule.add(now, address, crate::schedule::Origin::Discovered));
            }),
            #[cfg(not(target_family = "wasm"))]
            DriverEvent::Expired(expired) => self.swarm.behaviour_mut().paxoskv.tell(|schedule, _| {
                expired.iter().for_each(|address| schedule.expire(address));
            }),
            DriverEvent::Silent(connection) => {
                // Linked nodes exchange their own pings and apply their own timeouts.
                let is_linked = |known: &Connection| self.schedule().link_to(&known.peer) >= Some(known.path);
                if !self.connections.get(&connection).is_some_and(is_linked) {
                    self.close(connection);
                }
            }
            DriverEvent::LacksPing(connection) => self.swarm.behaviour().members.withdraw_ping(connection),
            DriverEvent::Nothing => {}
        }
    }

    fn handle_paxoskv(&mut self, event: Event) {
        match event {
            Event::Authenticated { peer } => self.swarm.behaviour().members.wake(peer),
            Event::Linked { peer, connection } => {
                self.answer(|id, known| id == connection || known.peer == peer && known.is_dialled);
                // Observers come and go too often for this.
                if self.connections.get(&connection).is_some_and(|known| known.is_dialled) {
                    self.review_relays();
                }
            }
            Event::Unlinked { .. } | Event::Seated { .. } | Event::Unseated { .. } => {}
            Event::Released { peer, connection } => self.release(peer, connection),
            Event::Unsupported { peer, connection } => {
                let is_relay = self.relays.is_configured(peer) || self.schedule().relies_on(peer);
                match self.connections.get(&connection).filter(|known| is_relay && known.path == Path::Direct)
                {
                    Some(known) => {
                        known.state.set_relay();
                        self.swarm.behaviour().members.set_answered(connection);
                    }
                    None => self.close(connection),
                }
            }
        }
    }

    fn close(&mut self, id: ConnectionId) {
        if let Some(known) = self.connections.get(&id) {
            self.swarm.behaviour_mut().paxoskv.tell(|schedule, _| schedule.abandon(id, known.peer));
        }
        self.swarm.close_connection(id);
    }

    /// Over QUIC, the connections of a peer that has exited stay open until they time out. Meanwhile they would count
    /// towards its limit, and the links that it relayed would look alive. So its spare ones go with its last link.
    fn release(&mut self, peer: PeerId, connection: ConnectionId) {
        let is_gone = self.schedule().link_to(&peer).is_none();
        let spare =
            self.connections.iter().filter(|(_, known)| is_gone && known.peer == peer && known.is_answered);
        let closing: Vec<ConnectionId> = spare.map(|(id, _)| *id).chain([connection]).collect();
        closing.into_iter().for_each(|id| self.close(id));
    }

    fn check(&mut self) {
        let is_late = |known: &Connection| {
            known.since.elapsed() > known.allowed && known.state.admission() == Admission::None
        };
        let late = self.connections.iter().filter(|(_, known)| is_late(known));
        for id in late.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.swarm.close_connection(id);
        }
        self.review_relays();
    }

    /// Tells the schedule which relays to try, and requests the reservations that are missing.
    fn review_relays(&mut self) {
        // Without a secret, a reservation at a public relay would admit anyone.
        let foreign = self.connections.values().filter(|known| {
            self.has_secret && known.path == Path::Direct && known.state.admission() == Admission::Relay
        });
        let mut connected: Vec<_> = foreign.map(|known| (known.peer, known.remote.clone())).collect();
        connected.sort();
        connected.extend(self.schedule().neighbours());
        let all =
            self.relays.with(connected.iter().map(|(relay, way)| (*relay, circuit_through(*relay, way))));
        let is_wanted = self.is_dialled || self.schedule().misses_trusted();
        for (relay, way) in self.relays.due(self.started.elapsed(), &all, is_wanted) {
            match self.swarm.listen_on(way) {
                Ok(listener) => self.relays.ask(relay, listener),
                Err(error) => self.relays.failed(self.started.elapsed(), relay, &error.to_string()),
            }
        }
        self.swarm.behaviour_mut().paxoskv.tell(|schedule, now| schedule.set_relays(now, all));
    }
}
