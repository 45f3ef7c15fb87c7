//! PaxosKV as a libp2p behaviour. It runs in an application's swarm, and in the transport's own.
//!
//! | Module | Contents |
//! |---|---|
//! | `transport` | The handle that the core polls |
//! | `hub` | The state that the handle, the behaviour and the links' tasks share |
//! | `hooks`, `requests`, `outcomes` | The calls from the swarm, the node and the links' tasks |
//! | `connection`, `handler`, `framing`, `stream` | One connection, and how its streams open and end |
//! | `link`, `opened`, `report` | A link's task, its input, and its reports to the behaviour |
//! | `advertised`, `review` | This node's addresses, and the seats' peer IDs |
//! | `circuits`, `splice`, `splices`, `chunks`, `backlog` | Links through relays that limit each circuit |
//! | `lingering` | Circuits that stay open to punch a hole |
//! | `refusal`, `watchdog` | Faults in an application's swarm |
//! | `succession` | Replacing the behaviour in a running swarm |

mod advertised;
mod backlog;
mod chunks;
mod circuits;
mod connection;
mod framing;
mod handler;
mod hooks;
mod hub;
mod lingering;
mod link;
mod opened;
mod outcomes;
mod refusal;
mod report;
mod requests;
mod review;
mod splice;
mod splices;
mod stream;
mod succession;
mod transport;
mod watchdog;

use std::collections::{HashMap, HashSet, VecDeque};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use libp2p::multiaddr::Protocol;
use libp2p::swarm::dial_opts::{DialOpts, PeerCondition};
use libp2p::swarm::{ConnectionId, NotifyHandler, PeerAddresses, ToSwarm};
use libp2p::{Multiaddr, PeerId, relay};
use paxoskv_core::Seat;
use paxoskv_links::runtime::{Instant, Runtime, Sleep};
use paxoskv_links::{LinkSettings, Secret};
use tokio::sync::{mpsc, watch};
use tracing::Instrument;

use crate::error::SetupError;
use crate::peers::Peers;
use crate::schedule::{Pauses, Schedule};
use crate::timeouts::STRANGER_PAUSE;
use circuits::Circuits;
#[cfg(all(feature = "swarm", not(target_family = "wasm")))]
pub(crate) use circuits::MEMBER_CIRCUIT;
use connection::{Connection, Incoming};
#[cfg(feature = "swarm")]
pub(crate) use handler::NEGOTIATION_CEILING;
use handler::{Open, ToHandler};
#[cfg(feature = "swarm")]
pub(crate) use hooks::describe;
pub use hub::Fault;
use hub::Hub;
pub(crate) use hub::Role;
use refusal::Refusal;
use report::Report;
use review::Reviewed;
use succession::{Legacy, Succession};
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
    /// A connection's link or handshake is over. The behaviour needs it no more. It closes it only if it has dialled it
    /// itself, and the link broke.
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
    /// A peer holds a seat (a voting member's slot), so an application should exempt it from its connection limits.
    ///
    /// The peer need not be connected yet. This node's own seat is not reported.
    Seated {
        /// The seat.
        seat: Seat,
        /// Its holder.
        peer: PeerId,
    },
    /// A peer no longer holds a seat, or has a new peer ID. A holder that is merely down stays seated.
    ///
    /// It precedes the [`Seated`](Self::Seated) of the same change.
    Unseated {
        /// The seat.
        seat: Seat,
        /// Its former holder.
        peer: PeerId,
    },
}

/// Links a PaxosKV node to the members among a swarm's peers.
///
/// Put it into the application's `#[derive(NetworkBehaviour)]`, and keep polling the swarm. Never await a call in the
/// swarm's loop, because the reply may need the swarm. The example `scheduler` of `paxoskv` is a whole program.
///
/// * It opens a stream on each connection that the swarm has dialled, and both sides prove the secret. A peer that lacks
///   the protocol is not asked again, unless identify reports that it has it.
/// * It also dials the seats, at the addresses that they announce, and then at those in the swarm's address book. A seat
///   announces the swarm's listen addresses and its confirmed external addresses.
/// * It never denies a connection. It closes only those that it has dialled itself: used circuits of a relay, and
///   connections whose link broke. If a link's connection closes, the link moves to another. A peer's sessions end
///   after the session grace if none is left.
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
    /// Those among them that the behaviour has dialled.
    own_dials: HashSet<ConnectionId>,
    connections: HashMap<ConnectionId, Connection>,
    circuits: Circuits,
    /// The addresses that the application and the other behaviours have reported.
    book: PeerAddresses,
    reviewed: Reviewed,
    refusal: Refusal,
    succession: Succession,
    actions: VecDeque<ToSwarm<Event, ToHandler>>,
}

impl Drop for Behaviour {
    fn drop(&mut self) {
        self.hub.fault.send_replace(Some(Fault::Dropped));
        let legacy = self.legacy();
        self.succession.bequeath(legacy);
    }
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
        let role = Role { cluster, secret: Some(secret), waits_at_relays: false, owns_swarm: false };
        let (mut behaviour, transport) = Self::with(peer, role, link, STRANGER_PAUSE, Peers::default())?;
        behaviour.schedule.use_address_book();
        behaviour.runtime.spawn(watchdog::run(Arc::clone(&behaviour.hub)).in_current_span());
        Ok((behaviour, transport))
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
            own_dials: HashSet::new(),
            connections: HashMap::new(),
            circuits: Circuits::default(),
            book: PeerAddresses::default(),
            reviewed: Reviewed::default(),
            refusal: Refusal::default(),
            succession: Succession::new(),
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

    /// Puts a new node's behaviour in the place of this one, in a running swarm.
    ///
    /// The new node links on the swarm's present connections, and announces its addresses. An assignment does the same,
    /// but loses those addresses if the swarm has no connection at that moment.
    pub fn replace(&mut self, mut successor: Self) {
        successor.inherit(&self.legacy());
        *self = successor;
    }

    /// For `paxoskv`; not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn faults(&self) -> watch::Receiver<Option<Fault>> {
        self.hub.fault.subscribe()
    }

    fn legacy(&self) -> Legacy {
        Legacy { advertised: self.hub.advertised().clone(), limits: self.circuits.limits.clone() }
    }

    fn inherit(&mut self, legacy: &Legacy) {
        if !std::mem::replace(&mut self.succession.has_inherited, true) {
            self.hub.advertised().inherit(&legacy.advertised);
            self.circuits.limits.extend(&legacy.limits);
        }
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
            Poll::Ready(Some(request)) => self.handle_request(request),
            Poll::Ready(None) => {
                self.succession.owner.is_stopped.store(true, Relaxed);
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
        self.schedule.take_openings(now).into_iter().for_each(|(_, id)| self.open_link(id));
        self.schedule.dial(now, &mut |peer, way| {
            let opts = dial_options(peer, way, &mut self.book);
            let id = opts.connection_id();
            self.own_dials.insert(id);
            self.actions.push_back(ToSwarm::Dial { opts });
            id
        });
        self.report_refusal(now);
        let due = self.schedule.next_due().into_iter().chain(self.refusal.due()).min();
        self.timer = due.map(|due| Box::pin(self.runtime.sleep(due.saturating_sub(now))));
        true
    }

    fn opening(&self, id: ConnectionId) -> Option<Open> {
        let facts = &self.connections.get(&id)?.facts;
        let is_limited = self.circuits.limit_of(&facts.remote).is_some();
        Some(if is_limited { Open::spliced(facts.allowed) } else { Open::plain(facts.allowed) })
    }

    fn open_link(&mut self, id: ConnectionId) {
        if let Some(open) = self.opening(id) {
            self.notify(id, ToHandler::Open(open));
        }
    }

    fn notify(&mut self, id: ConnectionId, event: ToHandler) {
        if let Some(peer_id) = self.connections.get(&id).map(|known| known.facts.peer) {
            self.actions.push_back(ToSwarm::NotifyHandler {
                peer_id,
                handler: NotifyHandler::One(id),
                event,
            });
        }
    }

    fn set_incoming(&mut self, id: ConnectionId, incoming: Incoming) {
        self.connections.entry(id).and_modify(|connection| connection.incoming = incoming);
    }
}

/// An empty `way` stands for the peer's addresses in `book`, and those that other behaviours have.
fn dial_options(peer: Option<PeerId>, way: &Multiaddr, book: &mut PeerAddresses) -> DialOpts {
    // From the listen port, two nodes that dial each other over TCP would get one connection with two dialling ends. A
    // pending dial would also keep hole punching from using that port.
    let is_tcp = way.iter().any(|part| matches!(part, Protocol::Tcp(_)));
    let Some(peer) = peer else {
        let options = DialOpts::unknown_peer_id().address(way.clone());
        return if is_tcp { options.allocate_new_port() } else { options }.build();
    };
    let options = DialOpts::peer_id(peer).condition(PeerCondition::Always);
    if way.is_empty() {
        let options = options.addresses(book.get(&peer).collect()).extend_addresses_through_behaviour();
        return options.allocate_new_port().build();
    }
    let options = options.addresses(vec![way.clone()]);
    if is_tcp { options.allocate_new_port() } else { options }.build()
}
