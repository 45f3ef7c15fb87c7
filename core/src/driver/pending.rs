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
use crate::wire::{Op, Outcome};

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

/// What a call waits for.
#[derive(Clone, Copy)]
pub(super) struct Awaits {
    /// Only a quorum, as opposed to a change, a lock, a message or a time.
    quorum: bool,
}

impl Awaits {
    pub(super) const QUORUM: Self = Self { quorum: true };
    pub(super) const EVENT: Self = Self { quorum: false };

    pub(super) fn of(op: &Op) -> Self {
        match op {
            Op::Put { turn: None, within: None, .. }
            | Op::Get { .. }
            | Op::Peek { .. }
            | Op::Guess { .. }
            | Op::Swap { .. }
            | Op::Update { .. }
            | Op::Set { .. }
            | Op::End { .. }
            | Op::Keys { .. }
            | Op::List { .. }
            | Op::Range { .. }
            | Op::Attached { .. }
            | Op::Names { .. }
            | Op::Clock {}
            | Op::Status {} => Self::QUORUM,
            _ if op.starts_prefix_watch() => Self::QUORUM,
            _ => Self::EVENT,
        }
    }
}

#[derive(Default)]
pub(super) struct Pending {
    replies: Table<CallId, (Deadline, Reply, Awaits)>,
    due: Timers,
}

impl Pending {
    pub(super) fn insert(&mut self, call: CallId, due: Deadline, reply: Reply, awaits: Awaits) {
        if let Some(at) = due.at() {
            self.due.set(at, Timer::Call(call));
        }
        self.replies.insert(call, (due, reply, awaits));
    }

    pub(super) fn remove(&mut self, call: CallId) -> Option<Reply> {
        let (due, reply, _) = self.replies.remove(&call)?;
        if due.at().is_some() {
            self.due.cancel(Timer::Call(call));
        }
        Some(reply)
    }

    pub(super) fn oldest_awaiting_quorum(&self) -> Option<CallId> {
        self.replies.iter().filter(|(_, (.., awaits))| awaits.quorum).map(|(call, _)| *call).min()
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
