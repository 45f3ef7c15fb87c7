//! The state of the cluster, once or as it changes.

use std::future::IntoFuture;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures::Stream;
use futures::channel::oneshot;

use super::Cluster;
use super::call::{BoxFuture, Caller, timeout_method, unexpected};
use crate::driver::{Command, Waiting};
use crate::types::{Error, KeyId, Status, StoreId};
use crate::wire::{Op, Outcome};

/// A status to be awaited: see [`Cluster::status`](crate::Cluster::status).
#[must_use = "a status does nothing until it is awaited"]
pub struct StatusCall {
    pub(super) caller: Caller,
}

impl StatusCall {
    timeout_method!(caller);
}

impl IntoFuture for StatusCall {
    type Output = Result<Status, Error>;
    type IntoFuture = BoxFuture<Status>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            match self.caller.begin().run(Op::Status {}).await? {
                Outcome::Status { status } => Ok(status),
                other => Err(unexpected(&other)),
            }
        })
    }
}

impl Cluster {
    /// How many vacant keys there are whose names are yet to be forgotten, as one seat knows it: see
    /// [`Settings::keep_names`](crate::Settings::keep_names).
    ///
    /// # Errors
    /// [`Error::Closed`] and [`Error::Overloaded`].
    pub async fn vacant_keys(&self) -> Result<u64, Error> {
        match self.caller().begin().run(Op::Peek { id: KeyId::of_vacancies() }).await? {
            Outcome::Value { entry, .. } => entry.value.decode(),
            // The seat is of an earlier release.
            _ => Ok(0),
        }
    }

    /// Where the node of a store, as a [status](Self::status) names it, has said last that it can be reached: addresses in the notations
    /// of its transports. There are none where this node has not heard of any, or has left.
    pub async fn addresses(&self, store: StoreId) -> Vec<String> {
        let (reply, addresses) = oneshot::channel();
        self.shared.send(Command::Addresses { store, reply }).ok();
        addresses.await.unwrap_or_default()
    }
}

/// The states of a cluster, as one node sees them: see [`Cluster::statuses`](crate::Cluster::statuses).
#[must_use = "a stream does nothing until it is polled"]
pub struct Statuses {
    pub(super) waiting: Waiting,
    pub(super) seen: u64,
}

impl Stream for Statuses {
    type Item = Status;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Status>> {
        let seen = self.seen;
        let next = self.waiting.poll(cx, |state| match state.status_after(seen) {
            None if !state.is_closed() => None,
            next => Some(next),
        });
        next.map(|next| {
            let (status, version) = next?;
            self.seen = version;
            Some(status)
        })
    }
}
