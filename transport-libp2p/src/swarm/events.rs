//! The behaviours' events in a platform-independent form, for the driver.

use libp2p::swarm::ConnectionId;
use libp2p::{ping, relay};

#[cfg(not(target_family = "wasm"))]
use crate::address::Address;
use crate::behaviour::Event;

pub(super) enum DriverEvent {
    Paxoskv(Event),
    Relay(relay::client::Event),
    /// mDNS discovered these nodes.
    #[cfg(not(target_family = "wasm"))]
    Found(Vec<Address>),
    /// These mDNS records expired.
    #[cfg(not(target_family = "wasm"))]
    Expired(Vec<Address>),
    /// The peer on this connection does not serve ping.
    LacksPing(ConnectionId),
    /// A ping on this connection failed.
    Silent(ConnectionId),
    /// An event that the driver ignores.
    Nothing,
}

impl From<ping::Event> for DriverEvent {
    fn from(event: ping::Event) -> Self {
        match event.result {
            Ok(_) => Self::Nothing,
            Err(ping::Failure::Unsupported) => Self::LacksPing(event.connection),
            Err(error) => {
                tracing::debug!(peer = %event.peer, %error, "ping failed");
                Self::Silent(event.connection)
            }
        }
    }
}
