//! Behaviour events in a platform-independent form, for the driver.

use libp2p::ping;
use libp2p::swarm::ConnectionId;
#[cfg(not(target_family = "wasm"))]
use libp2p::{Multiaddr, PeerId};

use crate::streams;

#[allow(clippy::large_enum_variant, reason = "there is one at a time, and it is handled at once")]
pub(super) enum DriverEvent {
    /// A link stream opened or failed to open.
    Stream(streams::Event),
    /// mDNS discovered these nodes.
    #[cfg(not(target_family = "wasm"))]
    Found(Vec<(PeerId, Multiaddr)>),
    /// These mDNS records expired.
    #[cfg(not(target_family = "wasm"))]
    Expired(Vec<(PeerId, Multiaddr)>),
    /// A ping on this connection failed.
    Silent(ConnectionId),
    /// AutoNAT found one of this node's addresses unreachable.
    #[cfg(not(target_family = "wasm"))]
    Unreachable,
    /// An event that the driver ignores.
    Nothing,
}

impl From<ping::Event> for DriverEvent {
    fn from(event: ping::Event) -> Self {
        match event.result {
            Ok(_) | Err(ping::Failure::Unsupported) => Self::Nothing,
            Err(error) => {
                tracing::debug!(peer = %event.peer, %error, "ping failed");
                Self::Silent(event.connection)
            }
        }
    }
}
