//! Clients that increment one key: throughput, fairness, and whether the total is exact.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;

use crate::servers::{Place, Site};
use crate::systems::paxoskv::{Cluster, Link};

/// An increment that takes longer fails the benchmark.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The result for one placement of the clients.
pub(crate) struct Contention {
    pub(crate) placement: &'static str,
    pub(crate) clients: Vec<Increments>,
    /// The counter's final value.
    pub(crate) total: u64,
}

/// What one client achieved.
#[derive(Default)]
pub(crate) struct Increments {
    pub(crate) acknowledged: u64,
    /// Excludes the increment that was in flight at the end, which even a starved client completes.
    pub(crate) in_time: u64,
    pub(crate) slowest: Duration,
}

impl Contention {
    pub(crate) fn acknowledged(&self) -> u64 {
        self.clients.iter().map(|client| client.acknowledged).sum()
    }

    /// Fails if an increment was lost or repeated, or a client starved.
    pub(crate) fn check(&self) -> Result<()> {
        let (placement, total, acknowledged) = (self.placement, self.total, self.acknowledged());
        ensure!(total == acknowledged, "{placement}: the counter is {total} after {acknowledged} increments");
        ensure!(
            self.clients.iter().all(|client| client.in_time > 0),
            "{placement}: a client made no progress"
        );
        Ok(())
    }
}

/// Runs the clients for `time` in each placement.
pub(crate) async fn counter(site: &Site, clients: usize, time: Duration) -> Result<Vec<Contention>> {
    let cluster = Cluster::new(site, Place::Disk, "counter", Link::Ws, 3)?;
    let _servers = cluster.start_all()?;
    let mut observers = Vec::new();
    for _ in 0..clients {
        observers.push(cluster.observer().await?.cluster().clone());
    }
    let separate = contend("an observer each", &observers, clients, time).await?;
    let shared = contend("one shared observer", &observers[..1], clients, time).await?;

    let embedded = Cluster::new(site, Place::Disk, "embedded counter", Link::Ws, 3)?;
    let seats = embedded.embed_all().await?;
    Ok(vec![separate, shared, contend("spread over three embedded seats", &seats, clients, time).await?])
}

async fn contend(
    placement: &'static str,
    nodes: &[paxoskv::Cluster],
    clients: usize,
    time: Duration,
) -> Result<Contention> {
    let key = placement;
    nodes[0].put(key, &0_u64).mutable().timeout(TIMEOUT).await?;
    let end = Instant::now() + time;
    let tasks =
        nodes.iter().cycle().take(clients).map(|node| tokio::spawn(increment(node.clone(), key, end)));
    let clients = try_join_all(tasks).await?.into_iter().collect::<Result<_>>()?;
    let total = nodes[0].get(key).timeout(TIMEOUT).await?.context("the counter is absent")?.value()?;
    Ok(Contention { placement, clients, total })
}

async fn increment(node: paxoskv::Cluster, key: &'static str, end: Instant) -> Result<Increments> {
    let mut done = Increments::default();
    while Instant::now() < end {
        let started = Instant::now();
        node.update(key, |old: Option<u64>| old.unwrap_or(0) + 1).timeout(TIMEOUT).await?;
        done.acknowledged += 1;
        done.in_time += u64::from(Instant::now() < end);
        done.slowest = done.slowest.max(started.elapsed());
    }
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_an_inexact_total_and_a_starved_client() {
        let passes = |in_time: [u64; 2], total| {
            let client = |in_time| Increments { acknowledged: in_time + 1, in_time, ..Increments::default() };
            Contention { placement: "here", clients: in_time.map(client).into(), total }.check().is_ok()
        };
        assert!(passes([3, 5], 10));
        assert!(!passes([3, 5], 9) && !passes([3, 5], 11) && !passes([0, 8], 10));
    }
}
