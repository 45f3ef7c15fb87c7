//! Concurrency limits for HTTP clients, taken from the node's [budget](crate::limits).
//!
//! Each kind of request has its own permits, so that watchers and waiters cannot starve reads, reads cannot starve
//! writes, and nothing can starve renewals. Health checks need no permit.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use axum::http::StatusCode;
use paxoskv_transport_ws::capacity::{Eviction, Queue, ThrottledLog};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::http::problem::Problem;
use crate::limits::HttpBudget;

/// The limit on single-key watches. Each counts towards the core's request limit, which defaults to 16,384.
const KEY_WATCHES: usize = 12_000;

/// The limit on prefix watches. Each tracks the generation of every matching key.
const PREFIX_WATCHES: usize = 256;

/// The limit on request bodies being received.
const UPLOADS: usize = 384;

/// A limit, and the log of its refusals.
struct Limit {
    what: &'static str,
    most: usize,
    log: ThrottledLog,
}

impl Limit {
    fn new(what: &'static str, most: usize) -> Self {
        Self { what, most, log: ThrottledLog::default() }
    }

    fn refuse(&self) -> Problem {
        let Self { what, most, log } = self;
        log.warn(format_args!("overloaded: refused a request at the limit of {most} {what}"));
        let why = format!("this node is at its limit of {most} {what}: retry later, or use another node");
        Problem::new(StatusCode::TOO_MANY_REQUESTS, "Overloaded", why)
    }
}

struct Pool {
    limit: Limit,
    free: Arc<Semaphore>,
}

impl Pool {
    fn new(what: &'static str, most: usize) -> Self {
        Self { limit: Limit::new(what, most), free: Arc::new(Semaphore::new(most)) }
    }

    /// Takes a permit from this pool, or else borrows one from the pools of less important requests.
    fn take(&self, lenders: &[&Self]) -> Result<OwnedSemaphorePermit, Problem> {
        let mut pools = std::iter::once(&self).chain(lenders);
        pools
            .find_map(|pool| Arc::clone(&pool.free).try_acquire_owned().ok())
            .ok_or_else(|| self.limit.refuse())
    }

    fn in_use(&self) -> usize {
        self.limit.most - self.free.available_permits()
    }
}

/// Permits for requests and watches.
pub(in crate::http) struct Permits {
    requests: Pool,
    writes: Pool,
    holders: Pool,
    waiters: Pool,
    streams: Pool,
    key_watches: Pool,
    prefix_watches: Pool,
    uploads: Queue,
    upload_limit: Limit,
}

impl Permits {
    pub(in crate::http) fn new(budget: HttpBudget) -> Self {
        Self {
            requests: Pool::new("concurrent requests", budget.requests),
            writes: Pool::new("writes beyond its other requests", budget.writes),
            holders: Pool::new("renewals and releases beyond its other requests", budget.holders),
            waiters: Pool::new("waiting requests", budget.waiters),
            streams: Pool::new("watch connections", budget.streams.min(KEY_WATCHES + PREFIX_WATCHES)),
            key_watches: Pool::new("key watches", KEY_WATCHES),
            prefix_watches: Pool::new("prefix watches", PREFIX_WATCHES),
            uploads: Queue::default(),
            upload_limit: Limit::new("unfinished uploads", UPLOADS),
        }
    }

    /// Acquires a permit for a read.
    pub(in crate::http) fn for_request(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.requests.take(&[])
    }

    /// Acquires a permit for a write whose body has been [received](Self::upload).
    pub(in crate::http) fn for_write(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.writes.take(&[&self.requests])
    }

    /// Acquires a permit for a renewal or a release. These block without a quorum, so they need a limit too.
    pub(in crate::http) fn for_holder(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.holders.take(&[&self.requests, &self.writes])
    }

    /// Acquires a permit to wait for a value, a lock or a leadership. A waiter must hold no other permit.
    pub(in crate::http) fn for_waiter(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.waiters.take(&[])
    }

    /// Acquires a permit for a connection that carries watches.
    pub(in crate::http) fn for_socket(&self) -> Result<OwnedSemaphorePermit, Problem> {
        self.streams.take(&[])
    }

    /// Acquires a permit for a single-key watch or, with `of_many`, a prefix watch.
    pub(in crate::http) fn for_watch(&self, of_many: bool) -> Result<OwnedSemaphorePermit, Problem> {
        if of_many { &self.prefix_watches } else { &self.key_watches }.take(&[])
    }

    /// Receives a request body. At the limit, the oldest upload is refused, so that slow clients cannot block writes.
    pub(in crate::http) async fn upload<T>(
        &self,
        body: impl Future<Output = Result<T, Problem>>,
    ) -> Result<T, Problem> {
        let mut body = pin!(body);
        // A small body usually arrives with its headers.
        if let Poll::Ready(received) = poll_fn(|cx| Poll::Ready(body.as_mut().poll(cx))).await {
            return received;
        }
        let eviction = Eviction::default();
        let _place = self.uploads.enter(1, &eviction);
        if self.uploads.weight() > UPLOADS {
            self.uploads.evict(Duration::ZERO);
        }
        tokio::select! {
            biased;
            received = body => received,
            () = eviction.wait() => Err(self.upload_limit.refuse()),
        }
    }

    /// The number of open watches.
    pub(in crate::http) fn watchers(&self) -> usize {
        self.key_watches.in_use() + self.prefix_watches.in_use()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_request_leaves_permits_for_more_important_ones() {
        let permits = Permits::new(HttpBudget { streams: 5, waiters: 4, requests: 3, writes: 2, holders: 1 });
        let kinds = [
            Permits::for_socket,
            Permits::for_waiter,
            Permits::for_request,
            Permits::for_write,
            Permits::for_holder,
        ];
        let taken = kinds.map(|take| std::iter::from_fn(|| take(&permits).ok()).collect::<Vec<_>>());
        assert_eq!(taken.map(|held| held.len()), [5, 4, 3, 2, 1]);
    }
}
