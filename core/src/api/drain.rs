//! Draining: letting a node's holders stop before it leaves and releases their claims.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::select;

use super::Cluster;
use crate::codec::Quoted;
use crate::driver::{Deadline, HAS_LOGS, Topic};
use crate::sorted::Map;

/// The locks, leaderships and names that the application requests or holds through a node.
///
/// The atomics are read under the lock of the published state, which `is_held` takes under that of `guards`.
#[derive(Default)]
pub(super) struct Claims {
    is_draining: Arc<AtomicBool>,
    /// The number of [`Claim`] values.
    count: AtomicUsize,
    guards: Mutex<Map<u64, Guard>>,
}

struct Guard {
    name: String,
    is_held: Box<dyn Fn() -> bool + Send>,
}

impl Claims {
    fn guards(&self) -> MutexGuard<'_, Map<u64, Guard>> {
        self.guards.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A request, and then its guard. A drain waits until this is dropped.
#[derive(Debug)]
pub(crate) struct Claim {
    cluster: Cluster,
    number: u64,
}

impl Claim {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        cluster.shared.claims.count.fetch_add(1, SeqCst);
        Self { cluster: cluster.clone(), number: cluster.shared.next_call().0 }
    }

    /// From now on, leaving logs a warning while `is_held` is true.
    pub(crate) fn start_use(&self, name: String, is_held: impl Fn() -> bool + Send + 'static) {
        if HAS_LOGS {
            self.cluster
                .shared
                .claims
                .guards()
                .insert(self.number, Guard { name, is_held: Box::new(is_held) });
        }
    }

    /// The holder has stopped, although its release may still be under way.
    pub(crate) fn end_use(&self) {
        if HAS_LOGS {
            self.cluster.shared.claims.guards().remove(&self.number);
        }
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.end_use();
        let shared = &self.cluster.shared;
        if shared.claims.count.fetch_sub(1, SeqCst) == 1 && self.cluster.is_draining() {
            shared.published.notify_drain();
        }
    }
}

impl Cluster {
    /// Lets this node's holders stop, for up to `limit`, and then [leaves](Self::leave). Use this on shutdown, so that
    /// the next holder of a lock does not start while this node's is still working.
    ///
    /// 1. Pending and new requests for locks, leaderships and names fail with [`Error::Closed`](crate::Error::Closed).
    ///    All other calls keep working.
    /// 2. Guards are notified: [`should_stop`](crate::recipes::LockGuard::should_stop) turns `true`,
    ///    [`stopping`](crate::recipes::LockGuard::stopping) resolves, and their streams of messages end. They are still
    ///    held, and `lost` does not resolve.
    /// 3. Once every guard is released or dropped, the node leaves. After `limit` it logs a warning and leaves anyway.
    ///    That releases what is still held, unless it has a TTL.
    ///
    /// Holders must keep running meanwhile, so spawn them or `join` them with this future. Dropping the future does not
    /// undo the first two steps.
    ///
    /// # Examples
    ///
    /// ```
    /// # use futures::executor::LocalPool;
    /// # use futures::task::LocalSpawnExt;
    /// # use paxoskv_core::{Cluster, memory};
    /// # let (cluster, driver) = Cluster::builder("demo").cluster_size(1).seat(1)
    /// #     .storage(memory::MemoryStorage::new()).timer(memory::SystemTimer::new()).entropy([7; 32]).build()?;
    /// # let mut pool = LocalPool::new();
    /// # pool.spawner().spawn_local(async { driver.await.expect("memory does not fail") })?;
    /// # pool.run_until(async {
    /// use std::time::Duration;
    ///
    /// let guard = cluster.lock("report").await?;
    /// let job = async {
    ///     guard.stopping().await;
    ///     cluster.set("report/progress", 42).await?; // still under the lock
    ///     guard.release().await
    /// };
    /// let (stopped, ()) = futures::join!(job, cluster.drain(Duration::from_secs(10)));
    /// stopped
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn drain(&self, limit: Duration) {
        self.stop_holders(limit).await;
        self.leave().await;
    }

    /// Not part of the API: drains without leaving, for a host that has its own way to leave.
    #[doc(hidden)]
    pub async fn stop_holders(&self, limit: Duration) {
        let (shared, mut waiting) = (&self.shared, self.waiting(Topic::Drain));
        shared.claims.is_draining.store(true, SeqCst);
        shared.published.notify_drain();
        let stopped =
            poll_fn(|cx| waiting.poll(cx, |_| (shared.claims.count.load(SeqCst) == 0).then_some(())));
        select(stopped, pin!(shared.time_out(Deadline::after(self.now(), limit)))).await;
    }

    pub(crate) fn is_draining(&self) -> bool {
        self.shared.claims.is_draining.load(SeqCst)
    }

    /// Resolves once a drain has started. Unlike a call, the future does not keep the node running.
    pub(crate) fn draining(&self) -> impl Future<Output = ()> + Unpin + use<> {
        let (mut waiting, is_draining) = (self.waiting(Topic::Drain), self.shared.claims.is_draining.clone());
        poll_fn(move |cx| waiting.poll(cx, |_| is_draining.load(SeqCst).then_some(())))
    }

    /// For a node that is about to leave.
    pub(super) fn warn_if_holding(&self) {
        if !HAS_LOGS {
            return;
        }
        let guards = self.shared.claims.guards();
        let mut held = guards.values().filter(|guard| (guard.is_held)());
        let Some(name) = held.next().map(|guard| guard.name.clone()) else { return };
        let others = match held.count() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        drop(guards);
        let remedy = match self.is_draining() {
            true => "give `drain` more time, or have holders check `should_stop`",
            false => "release them first, or call `drain` instead of `leave`",
        };
        self.log(|| {
            tracing::warn!(
                "leaving while guards still hold {}{others}, so their work may overlap the next holder's: {remedy}",
                Quoted(&name)
            );
        });
    }
}
