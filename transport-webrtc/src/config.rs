//! The transport's options.

use std::time::Duration;

use paxoskv_links::{LinkSettings, Secret};

/// The options of a transport.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WebRtcConfig {
    /// The secret that all nodes share. Use at least 16 random bytes, since a relay could guess a password offline. It
    /// also identifies the room, so it cannot be rotated with [`Secret::accepting`].
    pub secret: Secret,
    /// STUN and TURN servers. Default: none, so devices on different networks usually stay relayed.
    pub ice_servers: Vec<IceServer>,
    /// Whether data channels must use a TURN server, which hides this device's addresses from its peers. This is the
    /// browser's `iceTransportPolicy: "relay"`. Default: `false`.
    pub turn_only: bool,
    /// A text of at most 256 bytes that other nodes see in [`Peer::label`](crate::Peer::label). Default: empty.
    pub label: String,
    /// Whether this node has no seat. Two observers have no use for a link, and do not connect. Default: `false`.
    pub observer: bool,
    /// A random number shared by nodes that are linked in another way, such as those of one page. They do not connect
    /// to each other. Default: none.
    pub group: Option<u32>,
    /// Limits and timeouts. Queues are limited in bytes for each link, so `queue_frames`, `total_queue_bytes`,
    /// `inbound_bytes` and `max_addresses` do not apply.
    pub link: LinkSettings,
    /// The silence that closes the link to an observer that has left the relay. Default: none, so the core decides.
    #[doc(hidden)]
    pub departed_timeout: Option<Duration>,
}

impl WebRtcConfig {
    /// Returns the default options.
    #[must_use]
    pub fn new(secret: Secret) -> Self {
        Self {
            secret,
            ice_servers: Vec::new(),
            turn_only: false,
            label: String::new(),
            observer: false,
            group: None,
            link: LinkSettings::default(),
            departed_timeout: None,
        }
    }
}

/// A STUN or TURN server, like the browser's `RTCIceServer`.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct IceServer {
    /// The server's URLs, such as `stun:example.org:3478`.
    pub urls: Vec<String>,
    /// The user name at a TURN server.
    pub username: Option<String>,
    /// The password at a TURN server. `Debug` omits it.
    pub credential: Option<String>,
}

impl std::fmt::Debug for IceServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IceServer").field("urls", &self.urls).finish_non_exhaustive()
    }
}
