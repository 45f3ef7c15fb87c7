//! Calls awaiting replies, and their deadlines.
//!
//! The replica also enforces timeouts, and reports more precise errors. But its replies wait for the disk, which can be
//! slow or hang, so the driver enforces each deadline as well.

use std::time::Duration;

use futures::channel::oneshot;

use super::command::Deadline;
use crate::sorted::{Set, Table};
use crate::types::{CallId, Error, SessionId};
use crate::wire::Outcome;

/// The channel for a call's reply.
pub(super) enum Reply {
    Outcome(oneshot::Sender<Outcome>),
    Session(oneshot::Sender<Result<SessionId, Error>>),
}

impl Reply {
    /// Fails the call. Does nothing if the caller has stopped waiting.
    pub(super) fn fail(self, error: Error) {
        match self {
            Self::Outcome(reply) => drop(reply.send(Outcome::Failed { error })),
            Self::Session(reply) => drop(reply.send(Err(error))),
        }
    }
}

#[derive(Default)]
pub(super) struct Pending {
    replies: Table<CallId, (Deadline, Reply)>,
    /// The calls that have a deadline, earliest first.
    due: Set<(Duration, CallId)>,
}

impl Pending {
    pub(super) fn insert(&mut self, call: CallId, due: Deadline, reply: Reply) {
        if let Some(at) = due.at() {
            self.due.insert((at, call));
        }
        self.replies.insert(call, (due, reply));
    }

    pub(super) fn remove(&mut self, call: CallId) -> Option<Reply> {
        let (due, reply) = self.replies.remove(&call)?;
        if let Some(at) = due.at() {
            self.due.remove(&(at, call));
        }
        Some(reply)
    }

    /// Returns the earliest deadline.
    pub(super) fn next_due(&self) -> Option<Duration> {
        self.due.first().map(|(at, _)| *at)
    }

    /// Removes and returns a call whose deadline has passed.
    pub(super) fn take_overdue(&mut self, now: impl FnOnce() -> Duration) -> Option<(CallId, Reply)> {
        let (_, call) = *self.due.first().filter(|(at, _)| *at <= now())?;
        Some((call, self.remove(call)?))
    }
}
