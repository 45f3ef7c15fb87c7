//! PaxosKV as a libp2p behaviour. It runs in an application's swarm, and in the transport's own.
//!
//! | Module | Contents |
//! |---|---|
//! | `transport` | The handle that the core polls |
//! | `hub` | The state that the handle, the behaviour and the links' tasks share |
//! | `hooks` | The calls from the swarm |
//! | `handler`, `stream` | Open, accept and end the streams of one connection |
//! | `link`, `opened`, `report` | A link's task, its input, and its reports to the behaviour |
//! | `advertised` | This node's addresses |
//! | `circuits`, `splice`, `splices` | Links through relays that limit each circuit |

mod advertised;
mod circuits;
mod handler;
mod hooks;
mod hub;
mod link;
mod opened;
mod report;
mod splice;
mod splices;
mod stream;
mod transport;

use std::collections::{HashMap, VecDeque};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use libp2p::multiaddr::Protocol;
use libp2p::swarm::dial_opts::{DialOpts, PeerCondition};
use libp2p::swarm::{ConnectionId, NotifyHandler, ToSwarm};
use libp2p::{Multiaddr, PeerId, relay};
use paxoskv_core::transport::Event as CoreEvent;
use paxoskv_links::runtime::{Instant, Runtime, Sleep};
use paxoskv_links::{LinkSettings, Secret};
use tokio::sync::mpsc;

use crate::config::{Libp2pConfig, SetupError};
use crate::peers::Peers;
use crate::schedule::{Failed, Origin, Outcome, Path, Pauses, Schedule};
use circuits::Circuits;
#[cfg(not(target_family = "wasm"))]
pub(crate) use circuits::MEMBER_CIRCUIT;
pub(crate) use handler::NEGOTIATION_CEILING;
use handler::Open;
pub(crate) use hooks::describe;
use hub::Hub;
pub(crate) use hub::Role;
use report::{Report, StreamEnd};
use stream::Lifetime;
pub use transport::Libp2pTransport;
use transport::Request;

/// Configuration for a [`Behaviour`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct BehaviourConfig {
    /// The cluster name, or `None` to accept any. The handshake refuses members of other clusters.
    pub cluster: Option<String>,
    /// The cluster secret. It is required, because any peer of the swarm can open a stream.
    pub secret: Secret,
    /// Link limits and timeouts.
    pub link: LinkSettings,
}

impl BehaviourConfig {
    /// Returns a configuration with the default link settings.
    #[must_use]
    pub fn new(cluster: impl Into<String>, secret: Secret) -> Self {
        Self { cluster: Some(cluster.into()), secret, link: LinkSettings::default() }
    }
}

/// What a [`Behaviour`] reports. An application need not handle any of it.
#[derive(Debug)]
#[non_exhaustive]
pub enum Event {
    /// A peer has proven that it has the cluster's secret.
    Authenticated {
        /// The member.
        peer: PeerId,
    },
    /// A link to a member is up.
    Linked {
        /// The member.
        peer: PeerId,
        /// The connection on which the link has started.
        connection: ConnectionId,
    },
    /// A link is down. The behaviour tries to establish another.
    Unlinked {
        /// The member.
        peer: PeerId,
        /// A human-readable reason.
        reason: String,
    },
    /// A connection's link or handshake is over. The behaviour needs it no more, but leaves it open.
    Released {
        /// The peer.
        peer: PeerId,
        /// The connection.
        connection: ConnectionId,
    },
    /// A peer that this node has dialled lacks the protocol.
    Unsupported {
        /// The peer.
        peer: PeerId,
        /// The connection, which stays open.
        connection: ConnectionId,
    },
}

/// Links a PaxosKV node to the members among a swarm's peers.
///
/// Put it into the application's `#[derive(NetworkBehaviour)]`, and keep polling the swarm. `docs/start/libp2p.md` has a
/// whole program.
///
/// * It opens a stream on each connection that the swarm has dialled, and both sides prove the secret. A peer that lacks
///   the protocol is not asked again.
/// * It also dials the seats, whose addresses it learns from members. A seat announces the swarm's listen addresses
///   and its confirmed external addresses.
/// * It never closes or denies a connection. If a link's connection closes, the link moves to another. A peer's sessions
///   end after the session grace if none is left.
///
/// A swarm can have one such behaviour.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use libp2p::swarm::NetworkBehaviour;
/// use libp2p::{identity::Keypair, ping};
/// use paxoskv_transport_libp2p::{Behaviour, BehaviourConfig, Secret};
///
/// #[derive(NetworkBehaviour)]
/// struct Application {
///     ping: ping::Behaviour,
///     paxoskv: Behaviour,
/// }
///
/// let key = Keypair::generate_ed25519();
/// let config = BehaviourConfig::new("demo", Secret::new(b"the cluster's secret")?);
/// let (paxoskv, transport) = Behaviour::new(key.public().to_peer_id(), config)?;
/// let application = Application { ping: ping::Behaviour::default(), paxoskv };
/// // Give `application` to the swarm, and `transport` to `Cluster::builder(…).transport(transport)`.
/// # Ok(()) }
/// ```
pub struct Behaviour {
    hub: Arc<Hub>,
    runtime: Runtime,
    /// The start of the schedule's times.
    started: Instant,
    requests: mpsc::Receiver<Request>,
    reports: mpsc::UnboundedReceiver<Report>,
    schedule: Schedule,
    /// Whether the schedule has had an input since it was last run.
    is_stale: bool,
    timer: Option<Pin<Box<Sleep>>>,
    /// When each connection that is not established yet was started.
    pending: HashMap<ConnectionId, Instant>,
    connections: HashMap<ConnectionId, Connection>,
    circuits: Circuits,
    actions: VecDeque<ToSwarm<Event, Open>>,
}

/// An established connection, direct or relayed.
struct Connection {
    peer: PeerId,
    /// The remote address, without the peer ID.
    remote: Multiaddr,
    path: Path,
    since: Instant,
    /// The time allowed for a handshake.
    allowed: Duration,
    incoming: Incoming,
    lifetime: Lifetime,
}

/// The stream that the peer has opened on a connection. It may have one at a time.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Incoming {
    None,
    Handshake,
    Link,
}

impl fmt::Debug for Behaviour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Behaviour").field("peer", &self.hub.me).finish_non_exhaustive()
    }
}

impl Behaviour {
    /// Creates a behaviour for the swarm whose peer ID is `peer`, and the transport for its node.
    ///
    /// # Errors
    ///
    /// Returns an error if called outside a Tokio runtime.
    pub fn new(peer: PeerId, config: BehaviourConfig) -> Result<(Self, Libp2pTransport), SetupError> {
        let BehaviourConfig { cluster, secret, link } = config;
        let role = Role { cluster, secret: Some(secret), waits_at_relays: false, hears_only_members: false };
        Self::with(peer, role, link, Libp2pConfig::UNAUTHENTICATED_PAUSE, Peers::default())
    }

    pub(crate) fn with(
        me: PeerId,
        role: Role,
        link: LinkSettings,
        after_stranger: Duration,
        peers: Peers,
    ) -> Result<(Self, Libp2pTransport), SetupError> {
        let runtime = Runtime::current().ok_or(SetupError::NoRuntime)?;
        // The seed only spreads redials.
        let seed = paxoskv_links::random().map(u64::from_le_bytes).unwrap_or_default();
        let schedule = Schedule::new(me, link.max_addresses, Pauses::new(&link, after_stranger, seed));
        let (hub, events, reports) = Hub::new(me, role, link, peers);
        let (transport, requests) = Libp2pTransport::of(Arc::clone(&hub), events, runtime.clone());
        let behaviour = Self {
            hub,
            runtime,
            started: Instant::now(),
            requests,
            reports,
            schedule,
            is_stale: false,
            timer: None,
            pending: HashMap::new(),
            connections: HashMap::new(),
            circuits: Circuits::default(),
            actions: VecDeque::new(),
        };
        Ok((behaviour, transport))
    }

    /// Learns a relay's limits from an event of the swarm's relay client.
    ///
    /// A link moves to a new circuit before its limits are reached. Without these events, every relay is assumed to
    /// allow 2 minutes and 128 KiB.
    pub fn on_relay_event(&mut self, event: &relay::client::Event) {
        self.circuits.record(event);
    }

    pub(crate) fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    /// Gives the schedule an input, with the current time.
    pub(crate) fn tell<T>(&mut self, input: impl FnOnce(&mut Schedule, Duration) -> T) -> T {
        self.is_stale = true;
        input(&mut self.schedule, self.started.elapsed())
    }

    /// Resolves when the transport has been dropped.
    pub(crate) fn stopped(&self) -> impl Future<Output = ()> + use<> {
        let links = Arc::clone(&self.hub.links);
        async move { links.stopped().await }
    }

    fn emit(&mut self, event: Event) {
        self.actions.push_back(ToSwarm::GenerateEvent(event));
    }

    /// Returns whether there was any input.
    fn take_input(&mut self, cx: &mut Context<'_>) -> bool {
        if let Poll::Ready(Some(report)) = self.reports.poll_recv(cx) {
            self.handle_report(report);
            return true;
        }
        match self.requests.poll_recv(cx) {
            Poll::Ready(Some(Request::Dial(addresses))) => self.tell(|schedule, now| {
                addresses.into_iter().for_each(|address| schedule.add(now, address, Origin::Trusted));
            }),
            Poll::Ready(Some(Request::Redial)) => self.tell(Schedule::redial),
            Poll::Ready(None) => {
                self.hub.is_stopped.store(true, Relaxed);
                return false;
            }
            Poll::Pending => return false,
        }
        true
    }

    /// Starts the dials and links that are due. Returns whether it has run.
    fn run_schedule(&mut self, cx: &mut Context<'_>) -> bool {
        let is_due = self.timer.as_mut().is_some_and(|timer| timer.as_mut().poll(cx).is_ready());
        if !std::mem::take(&mut self.is_stale) && !is_due {
            return false;
        }
        self.timer = None;
        if self.hub.links.is_leaving() {
            return false;
        }
        let now = self.started.elapsed();
        for (peer_id, id) in self.schedule.take_openings(now) {
            let (handler, event) = (NotifyHandler::One(id), self.opening(id));
            self.actions.extend(event.map(|event| ToSwarm::NotifyHandler { peer_id, handler, event }));
        }
        self.schedule.dial(now, &mut |peer, way| {
            let opts = dial_options(peer, way.clone());
            let id = opts.connection_id();
            self.actions.push_back(ToSwarm::Dial { opts });
            id
        });
        self.timer =
            self.schedule.next_due().map(|due| Box::pin(self.runtime.sleep(due.saturating_sub(now))));
        true
    }

    fn opening(&self, id: ConnectionId) -> Option<Open> {
        let connection = self.connections.get(&id)?;
        Some(Open::link(self.circuits.limit_of(&connection.remote).is_some(), connection.allowed))
    }

    fn set_incoming(&mut self, id: ConnectionId, incoming: Incoming) {
        self.connections.entry(id).and_modify(|connection| connection.incoming = incoming);
    }

    fn handle_report(&mut self, report: Report) {
        match report {
            Report::Proven { peer } => self.emit(Event::Authenticated { peer }),
            Report::Up(link) => {
                if !link.dialed {
                    self.set_incoming(link.connection, Incoming::Link);
                }
                self.tell(|schedule, _| schedule.link_up(link.connection, link.peer, link.path));
                self.emit(Event::Linked { peer: link.peer, connection: link.connection });
            }
            Report::Ended(link, end) => self.ended(link, &end),
            Report::Spliced { connection } => self.set_incoming(connection, Incoming::None),
            Report::Retired { peer, connection } => self.emit(Event::Released { peer, connection }),
            Report::NeedsCircuit { peer, way, reply } => {
                let opts = dial_options(Some(peer), way);
                self.circuits.await_stream(opts.connection_id(), reply);
                self.actions.push_back(ToSwarm::Dial { opts });
            }
        }
    }

    fn ended(&mut self, report::Link { peer, connection, path, dialed }: report::Link, end: &StreamEnd) {
        if !dialed {
            self.set_incoming(connection, Incoming::None);
        }
        if let Some(lasted) = end.lasted() {
            self.tell(|schedule, _| schedule.link_down(peer, path, lasted));
            self.emit(Event::Unlinked { peer, reason: end.reason() });
        }
        let outcome = end.outcome();
        let failed = self.tell(|schedule, now| schedule.ended(now, connection, peer, outcome));
        if dialed && !matches!(end, StreamEnd::Link { .. }) {
            self.report_failure(failed, outcome, end.reason());
        }
        match outcome {
            // The other link may need the connection for a relay.
            Outcome::Duplicate => {}
            Outcome::Unsupported => self.emit(Event::Unsupported { peer, connection }),
            _ => self.emit(Event::Released { peer, connection }),
        }
    }

    fn report_failure(&self, Failed { address, origin, is_first }: Failed, outcome: Outcome, reason: String) {
        let (refused, is_trusted) = (outcome == Outcome::Refused, origin == Origin::Trusted);
        match outcome {
            Outcome::Refused if is_first => tracing::warn!(address, reason, "refused"),
            Outcome::Unsupported if is_first && is_trusted => {
                tracing::warn!(
                    address,
                    "{reason}; if it is a circuit relay, configure it as one (--libp2p-relay)"
                );
            }
            _ => tracing::debug!(address, reason, refused, "unreachable"),
        }
        if is_trusted {
            // If the queue is full, the next attempt reports the failure again.
            self.hub.links.try_notify(CoreEvent::Unreachable { address, reason, refused });
        }
    }
}

fn dial_options(peer: Option<PeerId>, way: Multiaddr) -> DialOpts {
    // From the listen port, two nodes that dial each other over TCP would get one connection with two dialling ends. A
    // pending dial would also keep hole punching from using that port.
    let is_tcp = way.iter().any(|part| matches!(part, Protocol::Tcp(_)));
    match peer {
        Some(peer) => {
            let options = DialOpts::peer_id(peer).condition(PeerCondition::Always).addresses(vec![way]);
            if is_tcp { options.allocate_new_port() } else { options }.build()
        }
        None => {
            let options = DialOpts::unknown_peer_id().address(way);
            if is_tcp { options.allocate_new_port() } else { options }.build()
        }
    }
}
