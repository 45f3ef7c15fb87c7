//! Reports from link tasks to the swarm's driver.

use libp2p::PeerId;
use libp2p::swarm::ConnectionId;
use paxoskv_links::{Failure, LinkEnd};

/// A change in a link task's state.
#[derive(Debug)]
pub(super) enum Report {
    /// The peer has authenticated.
    Proven { peer: PeerId },
    /// The link is up.
    Up { peer: PeerId, relayed: bool },
    /// The stream has ended.
    Ended { peer: PeerId, connection: ConnectionId, relayed: bool, end: StreamEnd },
}

/// How a stream ended.
#[derive(Debug)]
pub(super) enum StreamEnd {
    /// The handshake failed.
    NoLink(Failure),
    /// The handshake succeeded, and the link later ended.
    Link(LinkEnd),
}

impl StreamEnd {
    /// A human-readable reason.
    pub(super) fn reason(&self) -> String {
        match self {
            Self::NoLink(failure) => failure.reason().to_owned(),
            Self::Link(end) => end.reason(),
        }
    }

    /// Whether the link ever came up.
    pub(super) fn was_up(&self) -> bool {
        matches!(self, Self::Link(end) if *end != LinkEnd::TooMany)
    }
}
