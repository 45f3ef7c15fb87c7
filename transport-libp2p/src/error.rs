//! Errors at start-up.

use libp2p::Multiaddr;

/// The error returned when a transport cannot be created.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// The transport was created outside a Tokio runtime.
    #[error("the libp2p transport needs a tokio runtime: create it inside one")]
    NoRuntime,
    /// A listen address is invalid.
    #[error(
        "invalid listen address {0:?}: expected a multiaddr with an IP address, such as /ip4/127.0.0.1/tcp/0, \
         /ip4/127.0.0.1/udp/0/quic-v1 or /ip4/127.0.0.1/tcp/0/ws"
    )]
    Address(String),
    /// A listen address or a relay uses QUIC or WebSocket, but that feature is disabled.
    #[error("{address} needs a feature that this build lacks: enable `{feature}` of paxoskv, or use TCP")]
    MissingFeature {
        /// The listen address, or the relay's.
        address: Multiaddr,
        /// The feature, as [`missing_feature`](crate::address::missing_feature) names it.
        feature: &'static str,
    },
    /// A listen address is not a loopback address, and there is no secret.
    #[error(
        "{0} is reachable from other machines, so it needs a cluster secret: set one, or listen on /ip4/127.0.0.1/…"
    )]
    NeedsSecret(Multiaddr),
    /// A listen address uses WebSocket and there is no secret, so any page in a local browser could connect.
    #[error(
        "any web page could connect to {0} because libp2p does not check origins, so it needs a cluster secret: \
         set one, or admit pages with --listen and --allow-origin"
    )]
    PagesNeedSecret(Multiaddr),
    /// A listen address is already in use.
    #[error("{address} is in use, perhaps by a node in the same seat: stop it, or use another address")]
    InUse {
        /// The listen address.
        address: Multiaddr,
    },
    /// Listening failed for another reason.
    #[error("cannot listen on {address}: {reason}; use a free port on a local address")]
    Listen {
        /// The listen address.
        address: Multiaddr,
        /// The underlying error.
        reason: String,
    },
    /// A libp2p component failed to initialise.
    #[error("libp2p cannot start: {0}")]
    System(String),
}
