//! The inputs, outputs and initial configuration of a replica.

use std::time::Duration;

use crate::settings::Settings;
use crate::storage::Batch;
use crate::timer::Moment;
use crate::transport::{CloseReason, LinkId};
use crate::types::{CallId, Error, Incarnation, Seat, SessionId, SessionState, Status};
use crate::wire::{Op, Outcome};

/// An event for [`Replica::handle`](crate::replica::Replica::handle).
#[derive(Clone, Debug)]
pub enum Input {
    /// A link was established.
    LinkUp {
        /// The new link.
        link: LinkId,
        /// Whether this node opened the link.
        dialed: bool,
        /// Whether the transport can tell that the peer is alive without receiving from it.
        attested: bool,
        /// The addresses at which this node can be reached, as far as the transport currently knows.
        addresses: Vec<String>,
    },
    /// A link was closed or has failed.
    LinkDown {
        /// The link that is down.
        link: LinkId,
        /// Whether the peer is known to have terminated.
        gone: bool,
    },
    /// A node is known to have terminated. It need not have had a link to this one.
    Left {
        /// The run of the node that has terminated.
        incarnation: Incarnation,
    },
    /// A frame was received.
    Frame {
        /// The link that it arrived on.
        link: LinkId,
        /// The encoded frame.
        bytes: Vec<u8>,
    },
    /// A connection was refused before it became a link.
    Refused {
        /// The reason for the refusal.
        reason: String,
    },
    /// The batch of the latest [`Output::Persist`] is durable.
    Persisted,
    /// The batch of the latest [`Output::Persist`] has failed. The state of the storage is unknown, so the replica
    /// stops.
    PersistFailed {
        /// The storage's error message.
        why: String,
    },
    /// A local client requests an operation.
    Call {
        /// Identifies the call in [`Output::Reply`] and [`Input::Cancel`].
        call: CallId,
        /// The operation to perform.
        op: Op,
        /// How long the client waits. `None` means no timeout.
        timeout: Option<Duration>,
    },
    /// A local client has abandoned a call.
    Cancel {
        /// The call to cancel.
        call: CallId,
    },
    /// A local client requests a new session.
    OpenSession {
        /// Identifies the call in [`Output::Opened`].
        call: CallId,
        /// How long the client waits for a quorum. `None` means no timeout.
        timeout: Option<Duration>,
    },
    /// A session of this node is no longer in use and should end.
    CloseSession {
        /// The session's number, as in [`SessionId`].
        n: u64,
    },
    /// Time has passed. Due at [`Replica::wake_at`](crate::replica::Replica::wake_at).
    Tick,
    /// The node shuts down. It notifies its peers, and then only persists its remaining state.
    Leave,
}

/// An action for the driver, from [`Replica::next_output`](crate::replica::Replica::next_output).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Make this batch durable, then report [`Input::Persisted`] or [`Input::PersistFailed`].
    Persist(Batch),
    /// Send a frame.
    Send {
        /// The link to send it on.
        link: LinkId,
        /// The encoded frame.
        frame: Vec<u8>,
    },
    /// Close a link.
    Close {
        /// The link to close.
        link: LinkId,
        /// The reason, from which the transport decides whether to dial again.
        reason: CloseReason,
    },
    /// Maintain links to these addresses. Some may have appeared in an earlier `Dial`. An empty list is a request to
    /// [redial](crate::Transport::redial) the known addresses.
    Dial(Vec<String>),
    /// Deliver the outcome of an [`Input::Call`].
    Reply {
        /// The call that is answered.
        call: CallId,
        /// The call's result.
        outcome: Outcome,
    },
    /// Deliver the outcome of an [`Input::OpenSession`].
    Opened {
        /// The call that requested the session.
        call: CallId,
        /// The new session's ID, or why it could not be opened.
        result: Result<SessionId, Error>,
    },
    /// A session's state has changed.
    Session {
        /// The number of a session of this node, as in [`SessionId`].
        n: u64,
        /// The new state.
        state: SessionState,
    },
    /// A quorum suspects that a session's node has failed, so this seat proposes to end the session.
    Lost {
        /// The session whose end is proposed.
        session: SessionId,
    },
    /// The cluster's status has changed.
    Status(Status),
    /// The cluster does not accept this node: every reachable seat has refused it, its store was removed, or its
    /// protocol version is outdated.
    Refused(Error),
}

/// The configuration with which a replica starts.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The cluster's name. Only an observer may omit it.
    pub cluster: Option<String>,
    /// The number of seats, for a node that takes part in the bootstrap. With `None` the node joins an existing
    /// cluster, and may wait for a seat that the cluster does not have yet.
    pub cluster_size: Option<u8>,
    /// This node's seat (a voting member's slot), or `None` for an observer.
    pub seat: Option<Seat>,
    /// Limits and timeouts.
    pub settings: Settings,
    /// The seed of all randomness. It must differ for each start of each node.
    pub entropy: [u8; 32],
}

/// An observer's limits, once it knows those of the seats.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Adopted {
    pub(crate) max_key: usize,
    pub(crate) max_value: usize,
    /// The time from the suspension of a session until the seats can end it.
    pub(crate) notice: Duration,
}

/// The state that all sessions of a node share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Liveness {
    /// When the sessions become suspended unless another heartbeat is acknowledged; `None` while they are suspended.
    pub(crate) deadline: Option<Moment>,
    /// The number of suspensions so far.
    pub(crate) suspensions: u64,
    /// Whether the seats keep replying, but too late.
    pub(crate) is_too_slow: bool,
}
