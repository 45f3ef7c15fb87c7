//! Configuration of the native transport.

use std::net::SocketAddr;
use std::time::Duration;

use paxoskv_links::{LinkSettings, NoRandomness, Secret};

use crate::noise;

/// Configuration for a [`WsTransport`](super::WsTransport). The defaults suit most deployments.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WsConfig {
    /// The address that the application's listener is bound to, or `None` if this node only dials.
    ///
    /// It is advertised to other nodes. If its IP is unspecified (`0.0.0.0` or `::`), the local IPs of the node's
    /// connections are advertised instead.
    pub listen: Option<SocketAddr>,
    /// The cluster secret. Without one, any node that can reach the listener is accepted.
    pub secret: Option<Secret>,
    /// The origins of web pages that may connect, such as `https://example.org`. The listener's own origin is always
    /// allowed.
    pub allow_origins: Vec<String>,
    /// The host names allowed in the `Host` header, in addition to IP addresses and `localhost`.
    pub allow_hosts: Vec<String>,
    /// Link limits and timeouts.
    pub link: LinkSettings,
    /// The maximum number of connections that wait at this node or are relayed by it; 0 disables relaying. Default:
    /// 256.
    pub max_relays: usize,
    /// Whether to be reachable through the nodes that this one dials. Enable this for a node that holds a seat but
    /// cannot listen. Default: `false`.
    pub wait_at_relays: bool,
    /// The interval between pings to nodes that wait at this relay. A waiting node reconnects after three intervals
    /// without a ping. Default: 20 s.
    pub relay_ping_interval: Duration,
    /// Additional root certificates (DER) for `wss://`. They supplement the system's roots, or those in `SSL_CERT_FILE`
    /// if it is set.
    pub extra_roots: Vec<Vec<u8>>,
}

impl Default for WsConfig {
    fn default() -> Self {
        Self {
            listen: None,
            secret: None,
            allow_origins: Vec::new(),
            allow_hosts: Vec::new(),
            link: LinkSettings::default(),
            max_relays: 256,
            wait_at_relays: false,
            relay_ping_interval: Duration::from_secs(20),
            extra_roots: Vec::new(),
        }
    }
}

impl WsConfig {
    /// The maximum WebSocket message size: the largest frame plus encryption overhead.
    pub(super) fn max_message(&self) -> usize {
        let max_frame = self.link.max_frame;
        let wire = if self.secret.is_some() { noise::sealed_len(max_frame) } else { max_frame };
        // Handshake messages must fit even if `max_frame` is small.
        wire.max(1024)
    }
}

/// The error returned when a transport cannot be created.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SetupError {
    /// The transport was created outside a Tokio runtime.
    #[error("the WebSocket transport needs a tokio runtime: create it inside one")]
    NoRuntime,
    /// The system's random number generator failed.
    #[error(transparent)]
    NoRandomness(#[from] NoRandomness),
    /// An entry of [`WsConfig::allow_origins`] is invalid.
    #[error(
        "invalid origin {0:?}: expected scheme://host or scheme://host:port, such as https://example.org"
    )]
    Origin(String),
    /// An entry of [`WsConfig::allow_hosts`] is invalid.
    #[error("invalid host name {0:?}: expected a name without scheme or port, such as example.org")]
    Host(String),
}
