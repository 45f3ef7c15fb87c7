//! Cluster status.

use std::future::IntoFuture;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::Stream;
use futures::channel::oneshot;

use crate::api::Cluster;
use crate::api::call::{BoxFuture, Call, Caller, Limit, due_method, timeout_method, unexpected};
use crate::codec::{Wire, decode};
use crate::driver::{Command, Waiting};
use crate::types::{ClusterId, Error, Health, SeatState, Status, StoreId, Usage};
use crate::wire::{Op, Outcome, Report};

/// A request for the cluster's status. Created by [`Cluster::status`](crate::Cluster::status).
#[must_use = "a status request does nothing until it is awaited"]
pub struct StatusCall {
    pub(in crate::api) caller: Caller,
}

impl StatusCall {
    timeout_method!(caller);
    due_method!(caller);
}

impl IntoFuture for StatusCall {
    type Output = Result<Status, Error>;
    type IntoFuture = BoxFuture<Status>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let call = self.caller.begin();
            if let Some(Outcome::Status { status }) = call.at(call.cluster.own_seat(), Op::Status {}).await {
                return Ok(status);
            }
            let status = call.status_of_any_seat().await?;
            Ok(if call.cluster.is_paired() { without_own_seat(status) } else { status })
        })
    }
}

/// Converts a seat's status for a node that has none.
fn without_own_seat(mut status: Status) -> Status {
    for seat in status.seats.iter_mut().filter(|seat| seat.state == SeatState::Own) {
        seat.state = SeatState::Connected;
    }
    status
}

impl Cluster {
    /// Like [`status`](Self::status), but no observer marks the seat that has answered as its own. This is not a stable
    /// API.
    #[doc(hidden)]
    pub async fn own_status(&self, timeout: Duration) -> Result<Status, Error> {
        let status = self.status().timeout(timeout).await?;
        Ok(if self.shared.has_seat || self.is_paired() { status } else { without_own_seat(status) })
    }

    /// Whether the seat that serves this node's calls has a quorum. For an instance, that need not be its own. This is
    /// not a stable API.
    #[doc(hidden)]
    pub async fn reaches_quorum(&self, timeout: Duration) -> Result<bool, Error> {
        let call = Caller { limit: Limit::Within(timeout), ..self.caller() }.begin();
        Ok(call.status_of_any_seat().await?.quorum)
    }

    /// Returns the cluster's ID, once this node knows it. Each bootstrap and each restore creates a new one.
    pub fn id(&self) -> Option<ClusterId> {
        self.shared.published.cluster_id()
    }

    /// The ID of this node's store, once it is loaded.
    pub(crate) fn store(&self) -> Option<StoreId> {
        self.shared.published.store()
    }

    /// Returns the number of vacant keys awaiting compaction, as one seat sees it. See
    /// [`Settings::keep_names`](crate::Settings::keep_names).
    ///
    /// # Errors
    /// [`Error::Closed`] if this node has left, or [`Error::Overloaded`] if too many requests are in flight.
    pub async fn vacant_keys(&self) -> Result<u64, Error> {
        self.caller().begin().report(Report::VacantKeys).await
    }

    /// Returns the store's size and quota, as one seat sees them.
    ///
    /// # Errors
    /// Like [`vacant_keys`](Self::vacant_keys).
    pub async fn usage(&self) -> Result<Usage, Error> {
        self.caller().begin().report(Report::Usage).await
    }

    /// Returns one seat's report. With `compare`, that seat starts to compare all entries with those of the others.
    /// This is not a stable API.
    #[doc(hidden)]
    pub async fn health(&self, compare: bool) -> Result<Health, Error> {
        self.caller().begin().report(Report::Health { compare }).await
    }

    /// Returns the addresses last advertised by the node that has `store`, in the formats of its transports.
    ///
    /// Store IDs are listed in the [`status`](Self::status). The result is empty if this node knows no address, or has
    /// left.
    pub async fn addresses(&self, store: StoreId) -> Vec<String> {
        let (reply, addresses) = oneshot::channel();
        self.shared.send(Command::Addresses { store, reply }).ok();
        addresses.await.unwrap_or_default()
    }
}

impl Call {
    async fn status_of_any_seat(&self) -> Result<Status, Error> {
        match self.clone().run_boxed(Op::Status {}).await? {
            Outcome::Status { status } => Ok(status),
            other => Err(unexpected(&other)),
        }
    }

    /// Requests one seat's report. Those that accompany a status come from the same seat.
    pub(crate) async fn report<T: Wire>(&self, report: Report) -> Result<T, Error> {
        let own = match report {
            // A spare has a disk too.
            Report::Health { .. } => self.cluster.partner(),
            Report::Usage | Report::Findings | Report::Releases => self.cluster.own_seat(),
            _ => None,
        };
        let op = Op::Report { report };
        let outcome = match self.at(own, op.clone()).await {
            Some(outcome) => outcome,
            None => self.clone().run_boxed(op).await?,
        };
        let Outcome::Value { entry, .. } = &outcome else { return Err(unexpected(&outcome)) };
        decode(entry.value.cbor()).map_err(|_| unexpected(&outcome))
    }
}

/// A stream of one node's view of the cluster. Created by [`Cluster::statuses`](crate::Cluster::statuses).
#[must_use = "a stream does nothing until it is polled"]
pub struct Statuses {
    pub(in crate::api) waiting: Waiting,
    pub(in crate::api) seen: u64,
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
