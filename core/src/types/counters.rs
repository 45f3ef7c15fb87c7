//! A node's metrics.

use std::time::Duration;

use super::Seats;

/// A snapshot of a node's metrics, for monitoring and diagnosing performance.
///
/// Fields that describe a current state are gauges. The others count from the start of the node.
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
/// cluster.put("region", "eu").await?;
/// let counters = cluster.counters();
/// assert!(counters.requests >= 1 && counters.batches >= 1);
/// # Ok::<(), paxoskv_core::Error>(())
/// # })?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counters {
    /// Requests received, from local callers and from observers.
    pub requests: u64,
    /// Requests currently in flight, including watches.
    pub waiting: u64,
    /// Proposals that this node made as the key's home seat, skipping phase 1.
    pub proposed_at_home: u64,
    /// Proposals forwarded to the key's home seat.
    pub forwarded: u64,
    /// Times that this node stopped waiting for a slow seat, and executed a request itself or sent it to another seat.
    /// Requests that avoid a slow seat from the start do not count.
    pub hedged: u64,
    /// Ballots started with phase 1.
    pub ballots: u64,
    /// Ballots abandoned because acceptors had promised higher ones. A high rate indicates contention.
    pub outbid: u64,
    /// Gets received. Those that needed no [quorum read](Self::quorum_reads) were answered from local state.
    pub gets: u64,
    /// Gets that asked only for what this seat has learned.
    pub local_gets: u64,
    /// Reads that queried a quorum, for both gets and puts.
    pub quorum_reads: u64,
    /// Batches written durably to storage.
    pub batches: u64,
    /// The total time spent writing those batches.
    pub batch_time: Duration,
    /// Whether a batch has been in progress for so long that the storage seems to hang. The seat cannot vote meanwhile.
    pub is_stalled: bool,
    /// Keys whose decided entries currently differ from another seat's, because a storage has lost durable writes.
    pub differing: u64,
    /// Keys for which this node currently holds state.
    pub keys: u64,
    /// Vacant keys currently awaiting compaction, as of the last count.
    pub vacant: u64,
    /// The current size of this node's store, in bytes. 0 at an observer.
    pub store_bytes: u64,
    /// The cluster's [quota](crate::Builder::quota), in bytes. 0 at an observer.
    pub quota_bytes: u64,
    /// This seat's own quota, in bytes, which is below the cluster's while it is short of space. 0 at an observer.
    pub seat_quota_bytes: u64,
    /// Leases that currently have keys attached.
    pub leases: u64,
    /// Leases whose end this node has learned.
    pub ended: u64,
    /// Decisions that this node knows it has missed and is currently fetching.
    pub missed: u64,
    /// Whether this seat has stopped because another process runs on a copy of its store. Do not start it again: it
    /// would pass for a restart of that process.
    pub is_copied: bool,
    /// The largest difference between this seat's wall clock and that of a linked seat. 0 at an observer.
    pub clock_skew: Duration,
    /// The seats to which this node has a direct link. This and the next field are updated every second.
    pub direct_links: Seats,
    /// The seats to which its link passes through a relay.
    pub relayed_links: Seats,
}

impl Counters {
    /// The [`clock_skew`](Self::clock_skew) above which a seat warns.
    pub const MAX_CLOCK_SKEW: Duration = Duration::from_secs(5);
}
