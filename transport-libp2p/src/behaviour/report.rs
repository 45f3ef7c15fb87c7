//! Reports from the links' tasks to the behaviour.

use std::time::Duration;

use libp2p::swarm::ConnectionId;
use libp2p::{Multiaddr, PeerId};
use paxoskv_core::transport::CloseReason;
use paxoskv_links::{Failure, LinkEnd, Redial};
use tokio::sync::{mpsc, oneshot};

use super::stream::Stream;
use crate::schedule::{Outcome, Path};

/// Identifies a link, or the attempt to establish one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) peer: PeerId,
    /// The connection of its first stream.
    pub(super) connection: ConnectionId,
    pub(super) path: Path,
    /// Whether this side has opened that stream.
    pub(super) dialed: bool,
}

/// A link's use of a circuit that this side has dialled. Dropping it retires the circuit.
#[derive(Debug)]
pub(super) struct Lease {
    pub(super) peer: PeerId,
    pub(super) connection: ConnectionId,
    pub(super) reports: mpsc::UnboundedSender<Report>,
}

impl Drop for Lease {
    fn drop(&mut self) {
        let _ = self.reports.send(Report::Retired { peer: self.peer, connection: self.connection });
    }
}

/// One of a spliced link's streams.
#[derive(Debug)]
pub(super) struct Circuit {
    pub(super) stream: Stream,
    pub(super) lease: Option<Lease>,
}

/// Receives a stream on a new circuit. It is dropped if there will be none.
pub(super) type StreamReply = oneshot::Sender<Circuit>;

/// A change in the state of a link's task.
#[derive(Debug)]
pub(super) enum Report {
    /// The peer has authenticated.
    Proven {
        peer: PeerId,
    },
    Up(Link),
    Ended(Link, StreamEnd),
    /// A link is about to reach the limits of its circuit.
    NeedsCircuit {
        peer: PeerId,
        way: Multiaddr,
        reply: StreamReply,
    },
    /// The incoming stream on this connection continues a link.
    Spliced {
        connection: ConnectionId,
    },
    /// A link has no more use for this circuit.
    Retired {
        peer: PeerId,
        connection: ConnectionId,
    },
    /// A retired circuit has had its time to punch a hole.
    Lingered {
        peer: PeerId,
        connection: ConnectionId,
    },
    /// Is answered when the swarm is polled.
    Probe(oneshot::Sender<()>),
}

/// How a stream ended.
#[derive(Debug)]
pub(super) enum StreamEnd {
    /// The peer lacks the protocol.
    Unsupported,
    /// The handshake failed.
    NoLink(Failure),
    /// The handshake succeeded, and the link later ended.
    Link { end: LinkEnd, lasted: Duration },
}

impl StreamEnd {
    /// A human-readable reason.
    pub(super) fn reason(&self) -> String {
        match self {
            Self::Unsupported => "the peer speaks libp2p but is not a PaxosKV node".into(),
            Self::NoLink(failure) => failure.reason().to_owned(),
            Self::Link { end, .. } => end.reason(),
        }
    }

    /// How long the link was up, if it ever was.
    pub(super) fn lasted(&self) -> Option<Duration> {
        match self {
            Self::Link { end, lasted } if *end != LinkEnd::TooMany => Some(*lasted),
            _ => None,
        }
    }

    pub(super) fn outcome(&self) -> Outcome {
        match self {
            Self::Unsupported => Outcome::Unsupported,
            Self::NoLink(Failure::Refused(_)) => Outcome::Refused,
            Self::NoLink(Failure::Broken(_))
            | Self::Link { end: LinkEnd::Broken(_) | LinkEnd::ClosedHere(CloseReason::Faulty(_)), .. } => {
                Outcome::Broken
            }
            Self::Link { end, .. } => match end.redial() {
                Redial::Backoff => Outcome::Closed,
                Redial::Refused | Redial::Itself => Outcome::Refused,
                Redial::Duplicate => Outcome::Duplicate,
            },
        }
    }
}
