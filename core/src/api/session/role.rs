//! What a [`Session`](super::Session) value stands for, and how it ends.

use crate::types::SessionState;

/// Where the state of a session's lease is kept.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// A session without a TTL, whose state the replica tracks.
    Connected,
    /// A TTL session, whose state this value keeps.
    Ttl,
    /// One claim within another value's session. This value keeps the state of the claim's latch.
    Scope,
    /// Another value for a session or scope, which neither renews nor ends it.
    View,
    /// A view that ignores suspensions, because it only serves a request that is still waiting.
    WaitingView,
}

impl Role {
    /// Whether the published state ends with this value.
    pub(super) fn keeps_state(self) -> bool {
        matches!(self, Self::Ttl | Self::Scope)
    }

    /// The session's state as a value of this role reports it.
    pub(super) fn sees(self, state: SessionState) -> SessionState {
        if self == Self::WaitingView {
            SessionState { ended: state.ended, ..SessionState::default() }
        } else {
            state
        }
    }
}

/// What dropping a value does to its session or scope in the cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnDrop {
    End,
    /// It is the node's own session, another value's, or already closed.
    Keep,
}

/// What closing a value ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Closing {
    /// Its session or scope.
    Lease,
    /// It is a granted claim whose TTL session was opened for it, and may since have taken further claims. So the
    /// claim ends, and the session only if it has no other.
    OpeningClaim,
}
