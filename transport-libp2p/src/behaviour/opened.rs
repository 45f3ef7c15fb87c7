//! What the behaviour hands to a link's task.

use std::time::Duration;

use libp2p::Multiaddr;
use paxoskv_links::runtime::Instant;

use super::circuits::Limit;
use super::framing::Framing;
use super::report::Link;

/// A stream that is ready for the handshake.
pub(super) struct Opened {
    pub(super) link: Link,
    pub(super) framing: Framing,
    /// The connection's remote address, and when it was established.
    pub(super) remote: Multiaddr,
    pub(super) since: Instant,
    /// The time allowed for the handshake.
    pub(super) allowed: Duration,
    /// The limits of the relay, for the side that has opened a spliced stream.
    pub(super) limit: Limit,
}
