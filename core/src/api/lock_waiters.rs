//! A node's waiters in the line of a lock, and their link to the one task that follows the line for them.
//!
//! The task runs in the driver, so no waiter depends on another being polled. It ends with its last waiter.

use std::pin::pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::channel::{mpsc, oneshot};
use futures::future::{Either, select};
use futures::{FutureExt, StreamExt};

use super::Cluster;
use crate::driver::{Command, Task};
use crate::sorted::Map;
use crate::types::{Error, Generation, RequestId};

/// A lock's name, and the limit of the waiters that share a task. Shared requests have none.
pub(crate) type LineId = (String, Option<u32>);

/// A request that has its ticket. Waiters sort by that.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Waiter {
    pub(crate) ticket: Generation,
    /// The ID of its entry in the line.
    pub(crate) entry: RequestId,
    /// How long it gives a rival with a TTL to publish its ticket.
    pub(crate) max_arrival: Duration,
}

/// The inboxes of the node's tasks.
#[derive(Default)]
pub(super) struct Lines(Mutex<Map<LineId, mpsc::UnboundedSender<Event>>>);

enum Event {
    Join(Waiter, Signals),
    Leave(Waiter),
}

struct Signals {
    blocked: Option<oneshot::Sender<()>>,
    turn: oneshot::Sender<Result<(), Error>>,
}

impl Cluster {
    fn lines(&self) -> MutexGuard<'_, Map<LineId, mpsc::UnboundedSender<Event>>> {
        self.shared.lines.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn has_waiters(&self, name: &str) -> bool {
        self.lines().keys().any(|(other, _)| other == name)
    }

    /// Adds a waiter. `start` creates the line's task if there is none.
    pub(crate) fn join_line(
        &self,
        line: LineId,
        waiter: Waiter,
        start: impl FnOnce(Waiters) -> Task,
    ) -> Joined {
        let ((blocked, is_blocked), (turn, has_turn)) = (oneshot::channel(), oneshot::channel());
        let mut lines = self.lines();
        let task = lines.entry(line.clone()).or_insert_with(|| {
            let (task, inbox) = mpsc::unbounded();
            let waiters =
                Waiters { cluster: self.clone(), line, inbox, all: Map::new(), newcomers: Vec::new() };
            self.shared.send(Command::Spawn(start(waiters))).ok();
            task
        });
        // If the node has stopped, this drops the signals, and the waiter fails.
        task.unbounded_send(Event::Join(waiter, Signals { blocked: Some(blocked), turn })).ok();
        Joined { waiter, task: task.clone(), is_blocked, has_turn }
    }
}

/// A waiter's side. Dropping it removes the waiter.
pub(crate) struct Joined {
    waiter: Waiter,
    task: mpsc::UnboundedSender<Event>,
    is_blocked: oneshot::Receiver<()>,
    has_turn: oneshot::Receiver<Result<(), Error>>,
}

impl Joined {
    /// Whether the waiter has to await its [turn](Self::turn). Otherwise there was room at once.
    pub(crate) async fn is_blocked(&mut self) -> Result<bool, Error> {
        if (&mut self.is_blocked).await.is_ok() { Ok(true) } else { self.turn().await.map(|()| false) }
    }

    pub(crate) async fn turn(&mut self) -> Result<(), Error> {
        (&mut self.has_turn).await.unwrap_or(Err(Error::Closed))
    }
}

impl Drop for Joined {
    fn drop(&mut self) {
        self.task.unbounded_send(Event::Leave(self.waiter)).ok();
    }
}

/// The task's side.
pub(crate) struct Waiters {
    cluster: Cluster,
    line: LineId,
    inbox: mpsc::UnboundedReceiver<Event>,
    all: Map<Waiter, Signals>,
    /// Those that have joined since the last call of `block_all`.
    newcomers: Vec<Waiter>,
}

impl Waiters {
    /// The waiter with the lowest ticket. After `None` the task must end, because the next waiter starts another.
    pub(crate) fn first(&mut self) -> Option<Waiter> {
        let cluster = self.cluster.clone();
        // Nobody can join while this is locked.
        let mut lines = cluster.lines();
        while let Some(Some(event)) = self.inbox.next().now_or_never() {
            self.apply(event);
        }
        if self.all.is_empty() {
            lines.remove(&self.line);
        }
        self.all.first_key_value().map(|(first, _)| *first)
    }

    pub(crate) fn last_ticket(&self) -> Generation {
        self.all.keys().last().map_or(Generation(0), |last| last.ticket)
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Join(waiter, signals) => {
                self.all.insert(waiter, signals);
                self.newcomers.push(waiter);
            }
            Event::Leave(waiter) => drop(self.all.remove(&waiter)),
        }
    }

    /// Waits until a waiter has joined or left. It is cancel-safe.
    pub(crate) async fn changed(&mut self) {
        let event = self.inbox.select_next_some().await;
        self.apply(event);
    }

    /// Cancels `work` if all waiters leave.
    pub(crate) async fn unless_abandoned(
        &mut self,
        work: impl Future<Output = Result<(), Error>>,
    ) -> Result<(), Error> {
        let mut work = pin!(work);
        while !self.all.is_empty() {
            if let Either::Left((result, _)) = select(work.as_mut(), pin!(self.changed())).await {
                return result;
            }
        }
        Ok(())
    }

    /// Notifies all waiters that they have to wait.
    pub(crate) fn block_all(&mut self) {
        for waiter in self.newcomers.drain(..) {
            if let Some(blocked) = self.all.get_mut(&waiter).and_then(|signals| signals.blocked.take()) {
                blocked.send(()).ok();
            }
        }
    }

    /// Removes a waiter, and gives it its turn or an error.
    pub(crate) fn finish(&mut self, waiter: Waiter, result: Result<(), Error>) {
        if let Some(signals) = self.all.remove(&waiter) {
            signals.turn.send(result).ok();
        }
    }
}
