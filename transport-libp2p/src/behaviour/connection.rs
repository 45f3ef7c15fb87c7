//! What the behaviour knows about a connection.

use std::sync::Arc;
use std::time::Duration;

use libp2p::{Multiaddr, PeerId};
use paxoskv_links::runtime::Instant;

use super::lingering::Linger;
use super::stream::Lifetime;
use crate::peers::PeerState;
use crate::schedule::Path;

/// What does not change about an established connection, direct or relayed.
#[derive(Clone, Debug)]
pub struct Facts {
    pub(super) peer: PeerId,
    /// The remote address, without the peer ID.
    pub(super) remote: Multiaddr,
    pub(super) path: Path,
    pub(super) since: Instant,
    /// The time allowed for a handshake.
    pub(super) allowed: Duration,
    /// Whether the behaviour has dialled it. It closes no others.
    pub(super) is_own: bool,
}

pub(super) struct Connection {
    pub(super) facts: Facts,
    pub(super) incoming: Incoming,
    pub(super) lifetime: Lifetime,
    /// Whether the peer has declined the protocol on it.
    pub(super) was_declined: bool,
    pub(super) linger: Linger,
    /// Keeps the record of whether the peer has proven the secret.
    pub(super) state: Arc<PeerState>,
}

/// The stream that the peer has opened on a connection. It may have one at a time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Incoming {
    None,
    Handshake,
    Link,
}

impl Connection {
    pub(super) fn new(facts: Facts, state: Arc<PeerState>) -> Self {
        Self {
            facts,
            incoming: Incoming::None,
            lifetime: Lifetime::new(),
            was_declined: false,
            linger: Linger::Never,
            state,
        }
    }
}
