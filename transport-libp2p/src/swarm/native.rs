//! The behaviours and swarm for native targets.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use libp2p::connection_limits::{self, ConnectionLimits};
use libp2p::core::muxing::StreamMuxerBox;
use libp2p::core::transport::Boxed;
use libp2p::core::upgrade::Version;
use libp2p::identity::Keypair;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::behaviour::ExternalAddrConfirmed;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::swarm::{FromSwarm, NetworkBehaviour};
use libp2p::{
    Multiaddr, PeerId, Swarm, SwarmBuilder, Transport, identify, mdns, noise, ping, relay, tcp, yamux,
};
use paxoskv_links::LinkSettings;
use socket2::{Domain, Socket, Type};

use super::dials::Dials;
use super::events::DriverEvent;
use super::handshakes::Handshakes;
use super::punching::Punching;
use super::resolver::Resolving;
use crate::address::{Address, is_loopback, is_relayed, is_scoped};
use crate::behaviour::{Behaviour, MEMBER_CIRCUIT};
use crate::config::Libp2pConfig;
use crate::error::SetupError;
use crate::members::Members;
use crate::peers::Peers;
use crate::timeouts;

/// The maximum number of streams per connection: one for the link, and some for the member-only protocols.
const MAX_STREAMS: u16 = 64;
/// The maximum number of inbound streams per connection that are negotiating a protocol.
const MAX_NEGOTIATING: usize = 8;
/// The maximum number of connections per peer. It allows for simultaneous dials, a relayed connection and dead
/// connections that have not been detected yet.
const MAX_PER_PEER: u32 = 16;

/// The relay's limit on reservations, and on circuits. Each relayed link uses one circuit.
const MAX_RELAYED: usize = 256;
const MAX_RELAYED_PER_PEER: usize = 32;

/// The root behaviour. Fields are consulted in order when admitting a connection.
#[derive(NetworkBehaviour)]
pub(super) struct Root {
    limits: connection_limits::Behaviour,
    pub(super) members: Members<Offers>,
    pub(super) paxoskv: Behaviour,
    mdns: Toggle<mdns::tokio::Behaviour>,
    mdns_ipv6: Toggle<mdns::tokio::Behaviour>,
}

/// The member-only protocols.
#[derive(NetworkBehaviour)]
pub(super) struct Offers {
    identify: identify::Behaviour,
    ping: ping::Behaviour,
    relay_server: Toggle<relay::Behaviour>,
    relay_client: relay::client::Behaviour,
    hole_punching: Punching,
}

impl From<RootEvent> for DriverEvent {
    fn from(event: RootEvent) -> Self {
        match event {
            RootEvent::Paxoskv(event) => Self::Paxoskv(event),
            RootEvent::Mdns(event) | RootEvent::MdnsIpv6(event) => match event {
                mdns::Event::Discovered(found) => Self::Found(dialable(found)),
                mdns::Event::Expired(expired) => Self::Expired(dialable(expired)),
            },
            RootEvent::Members(OffersEvent::Ping(event)) => event.into(),
            RootEvent::Members(OffersEvent::RelayClient(event)) => Self::Relay(event),
            RootEvent::Members(OffersEvent::HolePunching(event)) => {
                tracing::debug!(peer = %event.remote_peer_id, result = ?event.result, "hole punching finished");
                Self::Nothing
            }
            _ => Self::Nothing,
        }
    }
}

/// Any machine on the network can announce an address, so each is validated.
fn dialable(found: Vec<(PeerId, Multiaddr)>) -> Vec<Address> {
    let parsed = found
        .into_iter()
        .filter_map(|(peer, way)| Some(Address { peer: Some(peer), ..way.to_string().parse().ok()? }));
    parsed.filter(|address| !is_scoped(&address.way) && !is_relayed(&address.way)).collect()
}

/// Gives the relay the addresses that it must name in each reservation. If they were the swarm's external addresses,
/// hole punching would not get them.
pub(super) fn offer_listeners(swarm: &mut Swarm<Root>) {
    for addr in swarm.listeners().filter(|way| !is_relayed(way)).cloned().collect::<Vec<_>>() {
        let confirmed = FromSwarm::ExternalAddrConfirmed(ExternalAddrConfirmed { addr: &addr });
        swarm.behaviour_mut().members.inner.relay_server.on_swarm_event(confirmed);
    }
}

/// Checks that a port is free. The swarm's own sockets would silently share it with another process.
pub(super) fn check_free(address: &Multiaddr) -> Result<(), SetupError> {
    let mut parts = address.iter();
    let ip = match parts.next() {
        Some(Protocol::Ip4(ip)) => ip.into(),
        Some(Protocol::Ip6(ip)) => ip.into(),
        _ => return Ok(()),
    };
    let (kind, at) = match parts.next() {
        Some(Protocol::Tcp(port)) => (Type::STREAM, SocketAddr::new(ip, port)),
        Some(Protocol::Udp(port)) => (Type::DGRAM, SocketAddr::new(ip, port)),
        _ => return Ok(()),
    };
    let bound = Socket::new(Domain::for_address(at), kind, None).and_then(|socket| {
        // Like libp2p's listeners, it leaves the IPv4 port alone.
        if at.is_ipv6() {
            socket.set_only_v6(true)?;
        }
        // Connections that are closing do not count. On Windows this option would let two processes share the port.
        socket.set_reuse_address(kind == Type::STREAM && cfg!(not(windows)))?;
        socket.bind(&at.into())
    });
    bound.map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => SetupError::InUse { address: address.clone() },
        _ => SetupError::Listen { address: address.clone(), reason: error.to_string() },
    })
}

/// Builds the swarm, without listeners.
pub(super) fn swarm(
    config: &Libp2pConfig,
    peers: &Peers,
    paxoskv: Behaviour,
) -> Result<Swarm<Root>, SetupError> {
    let failed = |what: &str, error: &dyn std::fmt::Display| SetupError::System(format!("{what}: {error}"));
    let key = config.identity.key_pair();
    let transport = transport(key, peers, &config.link).map_err(|error| failed("Noise", &error))?;
    let transport = Dials::new(transport, timeouts::to_connect(&config.link)).boxed();
    let transport = Handshakes::new(transport, config.link.max_handshakes);
    let Ok(builder) =
        SwarmBuilder::with_existing_identity(key.clone()).with_tokio().with_other_transport(|_| transport);
    let builder = builder
        .with_relay_client(peers.guard(), muxer)
        .map_err(|error| failed("relays", &error))?
        .with_behaviour(|_, relay_client| root(config, peers, relay_client, paxoskv).map_err(Box::from))
        .map_err(|error| failed("multicast DNS", &error))?;
    // A link keeps its connection alive, so an idle connection is a failed or redundant one.
    let idle = config.link.handshake_timeout;
    Ok(builder
        .with_swarm_config(|swarm| {
            swarm.with_idle_connection_timeout(idle).with_max_negotiating_inbound_streams(MAX_NEGOTIATING)
        })
        .with_connection_timeout(timeouts::ceiling(&config.link))
        .build())
}

/// TCP, and WebSocket and QUIC if they are built. `SwarmBuilder` cannot assemble them, because it fails on a system
/// without name servers.
fn transport(
    key: &Keypair,
    peers: &Peers,
    settings: &LinkSettings,
) -> Result<Boxed<(PeerId, StreamMuxerBox)>, noise::Error> {
    let tcp = || responsive_tcp(settings.handshake_timeout);
    let guard = peers.guard()(key)?;
    let direct = {
        let direct = tcp().upgrade(Version::V1Lazy).authenticate(guard.clone()).multiplex(muxer()).boxed();
        #[cfg(feature = "quic")]
        let direct = {
            let quic = libp2p::quic::tokio::Transport::new(quic_config(key, settings));
            let quic = quic.map(|(peer, connection), _| (peer, StreamMuxerBox::new(connection)));
            let quic = Dials::new(quic.boxed(), settings.handshake_timeout);
            direct.or_transport(quic).map(|either, _| either.into_inner())
        };
        direct
    };
    let all = Resolving::new(direct.boxed());
    #[cfg(feature = "websocket")]
    let all = {
        let sockets = libp2p::websocket::Config::new(Resolving::new(tcp()));
        let sockets = sockets.upgrade(Version::V1Lazy).authenticate(guard).multiplex(muxer()).boxed();
        // WebSocket comes first, because TLS needs the host name and the resolver accepts every address.
        sockets.or_transport(all).map(|either, _| either.into_inner())
    };
    Ok(all.boxed())
}

/// TCP that gives up if a dialled peer does not accept, or an accepted one sends nothing.
fn responsive_tcp(timeout: Duration) -> Boxed<tcp::tokio::TcpStream> {
    let tcp = tcp::tokio::Transport::new(tcp::Config::new().nodelay(true));
    let tcp = tcp.and_then(move |socket, endpoint| async move {
        if endpoint.is_listener() {
            tokio::time::timeout(timeout, socket.0.peek(&mut [0])).await??;
        }
        Ok::<_, io::Error>(socket)
    });
    Dials::new(tcp.boxed(), timeout).boxed()
}

fn muxer() -> yamux::Config {
    let mut muxer = yamux::Config::default();
    muxer.set_max_num_streams(MAX_STREAMS.into());
    muxer
}

#[cfg(feature = "quic")]
fn quic_config(key: &Keypair, settings: &LinkSettings) -> libp2p::quic::Config {
    let mut quic = libp2p::quic::Config::new(key);
    quic.handshake_timeout = timeouts::ceiling(settings);
    // The idle timeout follows the round trip only once QUIC has measured one, so it must cover the longest dial.
    let longest = settings.handshake_timeout.saturating_mul(paxoskv_links::dialing::MAX_TIMEOUT_FACTOR);
    quic.max_idle_timeout = quic.max_idle_timeout.max(longest.as_millis().try_into().unwrap_or(u32::MAX));
    quic.max_concurrent_stream_limit = MAX_STREAMS.into();
    // These windows limit the unread data buffered for any peer, authenticated or not. They also limit a link's
    // throughput, to 5 MiB/s at a round-trip time of 100 ms.
    quic.max_stream_data = 512 << 10;
    quic.max_connection_data = 1 << 20;
    quic
}

fn root(
    config: &Libp2pConfig,
    peers: &Peers,
    relay_client: relay::client::Behaviour,
    paxoskv: Behaviour,
) -> Result<Root, io::Error> {
    let me = config.identity.peer_id();
    let links = u32::try_from(config.link.max_links).unwrap_or(u32::MAX);
    let handshakes = u32::try_from(config.link.max_handshakes).unwrap_or(u32::MAX);
    let limits = ConnectionLimits::default()
        // `Handshakes` limits the sockets. This also covers relayed connections, and leaves room for replacements.
        .with_max_pending_incoming(Some(handshakes.saturating_mul(2)))
        .with_max_established_per_peer(Some(MAX_PER_PEER))
        .with_max_established(Some(links.saturating_mul(2).saturating_add(handshakes)));
    let key = config.identity.key_pair().public();
    let identify = identify::Config::new("/paxoskv/1".into(), key)
        .with_agent_version(concat!("paxoskv/", env!("CARGO_PKG_VERSION")).into());
    let offers = Offers {
        identify: identify::Behaviour::new(identify),
        ping: ping::Behaviour::new(
            ping::Config::new().with_interval(config.ping_interval).with_timeout(config.ping_interval * 2),
        ),
        relay_server: config.relay.then(|| relay_server(me)).into(),
        relay_client,
        hole_punching: Punching::new(me),
    };
    let listeners = config.listen.iter().filter_map(|text| text.trim().parse::<Multiaddr>().ok());
    let beyond: Vec<Multiaddr> = listeners.filter(|way| config.mdns && !is_loopback(way)).collect();
    let has_ipv6 = beyond.iter().any(|way| matches!(way.iter().next(), Some(Protocol::Ip6(_))));
    let discovery = |enable_ipv6| {
        // A network that comes up late is noticed with the next query.
        let (query_interval, ttl) = (Duration::from_secs(20), Duration::from_secs(180));
        mdns::tokio::Behaviour::new(mdns::Config { query_interval, ttl, enable_ipv6 }, me)
    };
    Ok(Root {
        limits: connection_limits::Behaviour::new(limits),
        members: Members::new(offers, peers, config.link.max_handshakes),
        paxoskv,
        mdns: (!beyond.is_empty()).then(|| discovery(false)).transpose()?.into(),
        mdns_ipv6: has_ipv6.then(|| discovery(true)).transpose()?.into(),
    })
}

/// Creates a relay that is always enabled, whether or not this node considers itself reachable. A status change
/// notifies all connections, which libp2p-relay 0.22 cannot handle if one of them is itself relayed.
fn relay_server(me: PeerId) -> relay::Behaviour {
    let mut relay = relay::Behaviour::new(me, relayed());
    relay.set_status(Some(relay::Status::Enable));
    relay
}

/// Links are long-lived, so the default circuit limits of two minutes and 128 KiB are lifted. The rate limiters are off
/// because peers behind one address would share them, and only a limited number of members can connect.
fn relayed() -> relay::Config {
    relay::Config {
        max_reservations: MAX_RELAYED,
        max_reservations_per_peer: 4,
        reservation_rate_limiters: Vec::new(),
        max_circuits: MAX_RELAYED,
        max_circuits_per_peer: MAX_RELAYED_PER_PEER,
        max_circuit_duration: MEMBER_CIRCUIT,
        max_circuit_bytes: 0,
        circuit_src_rate_limiters: Vec::new(),
        ..relay::Config::default()
    }
}
