//! The behaviours and swarm for browsers.
//!
//! A browser can dial WebSockets but not listen. Peers reach it through a relay that it is linked to.

use libp2p::swarm::NetworkBehaviour;
use libp2p::{Multiaddr, Swarm, SwarmBuilder, Transport, identify, ping, relay, yamux};

use super::events::DriverEvent;
use super::socket::WebSockets;
use crate::behaviour::Behaviour;
use crate::config::Libp2pConfig;
use crate::error::SetupError;
use crate::members::Members;
use crate::peers::Peers;
use crate::timeouts;

/// The root behaviour. Fields are consulted in order when admitting a connection.
#[derive(NetworkBehaviour)]
pub(super) struct Root {
    pub(super) members: Members<Offers>,
    pub(super) paxoskv: Behaviour,
}

/// The member-only protocols.
#[derive(NetworkBehaviour)]
pub(super) struct Offers {
    identify: identify::Behaviour,
    ping: ping::Behaviour,
    relay_client: relay::client::Behaviour,
}

impl From<RootEvent> for DriverEvent {
    fn from(event: RootEvent) -> Self {
        match event {
            RootEvent::Paxoskv(event) => Self::Paxoskv(event),
            RootEvent::Members(OffersEvent::Ping(event)) => event.into(),
            RootEvent::Members(OffersEvent::RelayClient(event)) => Self::Relay(event),
            RootEvent::Members(OffersEvent::Identify(_)) => Self::Nothing,
        }
    }
}

/// No port is free in a browser.
pub(super) fn check_free(address: &Multiaddr) -> Result<(), SetupError> {
    Err(SetupError::Listen { address: address.clone(), reason: "a browser cannot listen".into() })
}

/// Builds the swarm, which cannot listen.
pub(super) fn swarm(
    config: &Libp2pConfig,
    peers: &Peers,
    paxoskv: Behaviour,
) -> Result<Swarm<Root>, SetupError> {
    let failed = |what: &str, error: &dyn std::fmt::Display| SetupError::System(format!("{what}: {error}"));
    let builder = SwarmBuilder::with_existing_identity(config.identity.key_pair().clone())
        .with_wasm_bindgen()
        .with_other_transport(|key| {
            Ok(WebSockets
                .upgrade(libp2p::core::upgrade::Version::V1Lazy)
                .authenticate(peers.guard()(key)?)
                .multiplex(yamux::Config::default()))
        })
        .map_err(|error| failed("WebSocket", &error))?
        .with_relay_client(peers.guard(), yamux::Config::default)
        .map_err(|error| failed("relays", &error))?
        .with_behaviour(|key, relay_client| Root {
            paxoskv,
            members: Members::new(
                Offers {
                    identify: identify::Behaviour::new(
                        identify::Config::new("/paxoskv/1".into(), key.public())
                            .with_agent_version(concat!("paxoskv/", env!("CARGO_PKG_VERSION")).into()),
                    ),
                    ping: ping::Behaviour::new(
                        ping::Config::new()
                            .with_interval(config.ping_interval)
                            .with_timeout(config.ping_interval * 2),
                    ),
                    relay_client,
                },
                peers,
                config.link.max_handshakes,
            ),
        })
        .map_err(|error| failed("libp2p", &error))?;
    let idle = config.link.handshake_timeout;
    Ok(builder
        .with_swarm_config(|swarm| swarm.with_idle_connection_timeout(idle))
        .with_connection_timeout(timeouts::ceiling(&config.link))
        .build())
}
