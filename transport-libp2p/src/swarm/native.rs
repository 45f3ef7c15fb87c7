//! The behaviours and swarm for native targets.

use std::time::Duration;

use libp2p::connection_limits::{self, ConnectionLimits};
use libp2p::core::muxing::StreamMuxerBox;
use libp2p::core::transport::Boxed;
use libp2p::core::upgrade::Version;
use libp2p::identity::Keypair;
use libp2p::swarm::NetworkBehaviour;
use libp2p::swarm::behaviour::toggle::Toggle;
use libp2p::{
    PeerId, Swarm, SwarmBuilder, Transport, autonat, dcutr, dns, identify, mdns, noise, ping, relay, tcp,
    websocket, yamux,
};
use paxoskv_links::LinkSettings;

use super::config::{Libp2pConfig, SetupError};
use super::dials::Dials;
use super::events::DriverEvent;
use super::handshakes::Handshakes;
use super::timeouts;
use crate::address::is_loopback;
use crate::members::Members;
use crate::peers::Peers;
use crate::streams::Streams;

/// The maximum number of streams per connection: one for the link, and some for the member-only protocols.
const MAX_STREAMS: u16 = 64;
/// The maximum number of inbound streams per connection that are negotiating a protocol.
const MAX_NEGOTIATING: usize = 8;
/// The maximum number of connections per peer. It allows for simultaneous dials, a relayed connection, AutoNAT probes
/// and dead connections that have not been detected yet.
const MAX_PER_PEER: u32 = 16;

/// The relay's limit on reservations, and on circuits. Each relayed link uses one circuit.
const MAX_RELAYED: usize = 256;
const MAX_RELAYED_PER_PEER: usize = 32;

/// The root behaviour. Fields are consulted in order when admitting a connection.
#[derive(NetworkBehaviour)]
pub(super) struct Behaviour {
    limits: connection_limits::Behaviour,
    pub(super) streams: Streams,
    pub(super) members: Members<Offers>,
    mdns: Toggle<mdns::tokio::Behaviour>,
}

/// The member-only protocols.
#[derive(NetworkBehaviour)]
pub(super) struct Offers {
    identify: identify::Behaviour,
    ping: ping::Behaviour,
    relay_server: Toggle<relay::Behaviour>,
    relay_client: relay::client::Behaviour,
    reachable: Toggle<autonat::v2::client::Behaviour>,
    tell_reachable: autonat::v2::server::Behaviour,
    hole_punching: dcutr::Behaviour,
}

impl From<BehaviourEvent> for DriverEvent {
    fn from(event: BehaviourEvent) -> Self {
        match event {
            BehaviourEvent::Streams(event) => Self::Stream(event),
            BehaviourEvent::Mdns(mdns::Event::Discovered(found)) => Self::Found(found),
            BehaviourEvent::Mdns(mdns::Event::Expired(expired)) => Self::Expired(expired),
            BehaviourEvent::Members(OffersEvent::Ping(event)) => event.into(),
            BehaviourEvent::Members(OffersEvent::Reachable(autonat::v2::client::Event {
                tested_addr,
                result,
                ..
            })) => {
                tracing::debug!(address = %tested_addr, reachable = result.is_ok(), "reachability probe finished");
                if result.is_err() { Self::Unreachable } else { Self::Nothing }
            }
            BehaviourEvent::Members(OffersEvent::HolePunching(event)) => {
                tracing::debug!(peer = %event.remote_peer_id, result = ?event.result, "hole punching finished");
                Self::Nothing
            }
            _ => Self::Nothing,
        }
    }
}

/// Builds the swarm, without listeners.
pub(super) fn swarm(config: &Libp2pConfig, peers: &Peers) -> Result<Swarm<Behaviour>, SetupError> {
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
        .with_behaviour(|_, relay_client| behaviour(config, peers, relay_client).map_err(Box::from))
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

/// WebSocket, TCP and QUIC. `SwarmBuilder` cannot assemble them, because it fails on a system without name servers.
fn transport(
    key: &Keypair,
    peers: &Peers,
    settings: &LinkSettings,
) -> Result<Boxed<(PeerId, StreamMuxerBox)>, noise::Error> {
    let tcp = || responsive_tcp(settings.handshake_timeout);
    let guard = peers.guard()(key)?;
    let direct = || {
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
    let direct = resolving(direct);
    // WebSocket comes first, because TLS needs the host name and the resolver accepts every address.
    let sockets = websocket::Config::new(resolving(tcp));
    let sockets = sockets.upgrade(Version::V1Lazy).authenticate(guard).multiplex(muxer()).boxed();
    Ok(sockets.or_transport(direct).map(|either, _| either.into_inner()).boxed())
}

/// TCP that gives up if a dialled peer does not accept, or an accepted one sends nothing.
fn responsive_tcp(timeout: Duration) -> Boxed<tcp::tokio::TcpStream> {
    let tcp = tcp::tokio::Transport::new(tcp::Config::new().nodelay(true));
    let tcp = tcp.and_then(move |socket, endpoint| async move {
        if endpoint.is_listener() {
            tokio::time::timeout(timeout, socket.0.peek(&mut [0])).await??;
        }
        Ok::<_, std::io::Error>(socket)
    });
    Dials::new(tcp.boxed(), timeout).boxed()
}

/// Adds name resolution to a transport. Without name servers, IP addresses and the hosts file still work.
fn resolving<T>(inner: impl Fn() -> T) -> dns::tokio::Transport<T> {
    dns::tokio::Transport::system(inner()).unwrap_or_else(|error| {
        tracing::info!(%error, "libp2p runs without DNS");
        let no_servers = dns::ResolverConfig::from_parts(None, Vec::new(), Vec::new());
        dns::tokio::Transport::custom(inner(), no_servers, dns::ResolverOpts::default())
    })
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

fn behaviour(
    config: &Libp2pConfig,
    peers: &Peers,
    relay_client: relay::client::Behaviour,
) -> Result<Behaviour, std::io::Error> {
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
        // A node without listeners has no addresses to probe.
        reachable: (!config.listen.is_empty()).then(autonat::v2::client::Behaviour::default).into(),
        tell_reachable: autonat::v2::server::Behaviour::default(),
        hole_punching: dcutr::Behaviour::new(me),
    };
    let beyond = config.listen.iter().filter_map(|text| text.parse().ok()).any(|way| !is_loopback(&way));
    let mdns = (config.mdns && beyond).then(|| {
        let settings = mdns::Config {
            query_interval: Duration::from_secs(60),
            ttl: Duration::from_secs(180),
            ..mdns::Config::default()
        };
        mdns::tokio::Behaviour::new(settings, me)
    });
    Ok(Behaviour {
        limits: connection_limits::Behaviour::new(limits),
        streams: Streams::new(config.link.max_handshakes, peers),
        members: Members::new(offers, peers),
        mdns: mdns.transpose()?.into(),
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
        // A relayed link reconnects after a year.
        max_circuit_duration: Duration::from_secs(365 * 24 * 60 * 60),
        max_circuit_bytes: 0,
        circuit_src_rate_limiters: Vec::new(),
        ..relay::Config::default()
    }
}
