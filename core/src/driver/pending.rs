//! Calls awaiting replies, and their deadlines.
//!
//! The replica also enforces timeouts, and reports more precise errors. But its replies wait for the disk, which can be
//! slow or hang, so the driver enforces each deadline as well.

use std::time::Duration;

use futures::channel::oneshot;

use super::command::Deadline;
use crate::replica::{Timer, Timers};
use crate::sorted::Table;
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
    due: Timers,
}

impl Pending {
    pub(super) fn insert(&mut self, call: CallId, due: Deadline, reply: Reply) {
        if let Some(at) = due.at() {
            self.due.set(at, Timer::Call(call));
        }
        self.replies.insert(call, (due, reply));
    }

    pub(super) fn remove(&mut self, call: CallId) -> Option<Reply> {
        let (due, reply) = self.replies.remove(&call)?;
        if due.at().is_some() {
            self.due.cancel(Timer::Call(call));
        }
        Some(reply)
    }

    /// Returns the earliest deadline, which may be that of a call that has since finished.
    pub(super) fn next_due(&self) -> Option<Duration> {
        self.due.next()
    }

    /// Removes and returns a call whose deadline has passed.
    pub(super) fn take_overdue(&mut self, now: impl FnOnce() -> Duration) -> Option<(CallId, Reply)> {
        self.due.next()?;
        let Timer::Call(call) = self.due.take_due(now())? else { return None };
        Some((call, self.remove(call)?))
    }
}
