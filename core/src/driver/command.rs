//! Commands from handles to the driver.

use std::time::Duration;

use futures::channel::oneshot;

use crate::types::{CallId, ClusterId, Epoch, Error, Lease, NodeView, SessionId, StoreId};
use crate::wire::{Op, Outcome};

/// A call's deadline, by the node's timer. It is computed when the call starts, and applies to all its steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Deadline(Option<Duration>);

impl Deadline {
    /// No deadline.
    pub(crate) const NEVER: Self = Self(None);

    /// Returns the deadline `timeout` after `now`. An overflow means no deadline.
    pub(crate) fn after(now: Duration, timeout: Duration) -> Self {
        Self(now.checked_add(timeout))
    }

    pub(crate) fn later(self, other: Self) -> Self {
        Self(self.0.zip(other.0).map(|(one, other)| one.max(other)))
    }

    pub(crate) fn at(self) -> Option<Duration> {
        self.0
    }

    /// Returns the remaining time, or `None` if there is no deadline.
    pub(super) fn left(self, now: Duration) -> Option<Duration> {
        self.0.map(|at| at.saturating_sub(now))
    }
}

/// Background work of a handle, which the driver polls.
pub(crate) type Task = futures::future::BoxFuture<'static, ()>;

/// Creates the work that follows the start of an epoch.
pub(crate) type AfterEpoch = Box<dyn Fn(Epoch) -> Task + Send>;

pub(crate) enum Command {
    Call {
        call: CallId,
        op: Op,
        due: Deadline,
        reply: oneshot::Sender<Outcome>,
    },
    Cancel {
        call: CallId,
    },
    OpenSession {
        call: CallId,
        due: Deadline,
        reply: oneshot::Sender<Result<SessionId, Error>>,
    },
    CloseSession {
        n: u64,
    },
    /// Ends a lease in the background.
    End(Lease),
    /// A call that does nothing but time out.
    Wait {
        call: CallId,
        due: Deadline,
        reply: oneshot::Sender<Outcome>,
    },
    Spawn(Task),
    /// Replaces the problems that the host reports.
    Problems(Vec<String>),
    Addresses {
        store: StoreId,
        reply: oneshot::Sender<Vec<String>>,
    },
    View {
        reply: oneshot::Sender<NodeView>,
    },
    /// Ends the transport's backoff.
    Redial,
    /// Moves an observer to a recovered cluster.
    MoveTo {
        cluster: ClusterId,
        done: oneshot::Sender<()>,
    },
    Leave {
        done: oneshot::Sender<()>,
    },
}
