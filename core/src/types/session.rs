//! The state of a node's own sessions, and the grants that depend on them.

use std::time::Duration;

use std::fmt;

/// The state of a session, as seen by the node that owns it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct SessionState {
    /// Whether the node has been out of contact with a quorum for so long that the cluster may end the session.
    pub suspended: bool,
    /// The number of suspensions so far. Compare it with an earlier value to detect one that is already over.
    pub suspensions: u64,
    /// Whether the session has ended. This is final.
    pub ended: bool,
}

/// Tracks whether something held through a session, such as a lock, a leadership or a name, is still held.
///
/// A grant is lost permanently at the first suspension after its creation. The session may recover, but another node
/// may have been granted the same thing in the meantime.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Grant {
    suspensions: u64,
}

/// The reason why a [`Grant`] was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Loss {
    /// The session was suspended: the node was out of contact with a quorum for so long that the cluster may end it.
    Suspended,
    /// The session has ended.
    Ended,
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Suspended => "no quorum confirmed the session in time",
            Self::Ended => "the session has ended",
        })
    }
}

impl std::error::Error for Loss {}

impl Grant {
    /// Creates a grant that starts in `state`. Returns `None` if the session is suspended or has ended.
    pub fn new(state: SessionState) -> Option<Self> {
        (!state.suspended && !state.ended).then_some(Self { suspensions: state.suspensions })
    }

    /// Returns why the grant was lost, given the session's current state, or `None` if it is still held.
    pub fn loss(self, state: SessionState) -> Option<Loss> {
        if state.ended {
            return Some(Loss::Ended);
        }
        (state.suspended || state.suspensions != self.suspensions).then_some(Loss::Suspended)
    }
}

/// The bucket of the entries that allow extended heartbeats.
pub(crate) const EXTENSIONS: &str = "$grace";

/// No extended heartbeat counts for longer.
pub(crate) const LONGEST_EXTENSION: Duration = Duration::from_secs(64);
