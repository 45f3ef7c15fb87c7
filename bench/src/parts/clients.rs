//! What short-lived clients leave behind, also while a seat is down.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::ValueEnum;
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use tokio::time::{interval, sleep};

use crate::load::{TTL, name};
use crate::servers::{Site, disk_use};
use crate::systems::paxoskv::Cluster;

const OPTIONS: &[&str] = &["--keep-names-for=2s"];
const KEYS: u64 = 1000;
const AT_ONCE: usize = 32;

/// The idle time at the end. It outlasts the TTL, and the minute for which seats remember a node.
const REST: Duration = Duration::from_secs(80);

/// Seat 3 is down for the middle half of these.
const STAGES: u64 = 8;

/// What each client does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Errand {
    /// Sets, swaps, erases and locks with a TTL, on 1,000 names
    Mixed,
    /// Takes and releases a lock with a new name, as `paxoskv lock` does by default
    Lock,
    /// Takes and releases a shared lock with a new name and a TTL
    SharedLock,
    /// Passes a new barrier of two parties
    Barrier,
}

/// The peaks of any seat during one stage. Sizes are in bytes.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Stage {
    /// The clients that have finished by the end of the stage.
    pub(crate) clients: u64,
    pub(crate) per_second: f64,
    pub(crate) seats: usize,
    pub(crate) records: u64,
    pub(crate) memory: u64,
    pub(crate) disk: u64,
}

/// The most that any seat still has once the cluster has been idle.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Remains {
    pub(crate) records: u64,
    /// In bytes.
    pub(crate) quota_use: u64,
}

/// The results of one run.
#[derive(Serialize, Deserialize)]
pub(crate) struct Churn {
    pub(crate) errand: Errand,
    pub(crate) stages: Vec<Stage>,
    pub(crate) remains: Remains,
}

/// Each errand that uses new names, on a cluster of its own. They run concurrently, because no time is measured.
pub(crate) async fn new_names(site: &Site, count: u64) -> Result<Vec<Churn>> {
    try_join_all(
        [Errand::Lock, Errand::SharedLock, Errand::Barrier].map(|errand| clients(site, count, errand)),
    )
    .await
}

/// Runs at least `count` clients.
pub(crate) async fn clients(site: &Site, count: u64, errand: Errand) -> Result<Churn> {
    let cluster = Cluster::new(site, &format!("clients-{errand:?}"), 3)?.with(OPTIONS);
    let mut seats = cluster.start_all()?;
    cluster.observer().await?.cluster().leave().await;
    // Seats drop records only once they know that all of them support it.
    sleep(Duration::from_secs(2)).await;
    let (mut stages, mut samples) = (Vec::new(), interval(Duration::from_millis(200)));
    let per_stage = count.div_ceil(STAGES);
    for n in 0..STAGES {
        if n == STAGES / 4 {
            seats.pop();
        } else if n == 3 * STAGES / 4 {
            seats.push(cluster.start(3)?);
        }
        let mut stage = Stage { clients: (n + 1) * per_stage, seats: seats.len(), ..Stage::default() };
        let all = stream::iter(n * per_stage..stage.clients).map(|n| {
            let task = tokio::spawn(client(cluster.node(), n, errand));
            async move { task.await?.with_context(|| format!("client {n} failed")) }
        });
        let (mut all, start) = (all.buffer_unordered(AT_ONCE).try_collect::<()>(), Instant::now());
        loop {
            tokio::select! {
                done = &mut all => break done?,
                _ = samples.tick() => {}
            }
            for (process, seat) in seats.iter().zip(1..) {
                process.check()?;
                stage.memory = stage.memory.max(process.take_peak_memory()?);
                // These fail while a rewrite deletes files, and while the seat starts.
                stage.disk = stage.disk.max(disk_use(&cluster.data(seat)).unwrap_or(0));
                stage.records = stage.records.max(cluster.records(seat).await.unwrap_or(0));
            }
        }
        stage.per_second = per_stage as f64 / start.elapsed().as_secs_f64();
        eprintln!("{stage:?}");
        stages.push(stage);
    }
    sleep(REST).await;
    let mut remains = Remains::default();
    for seat in 1..=seats.len() {
        remains.records = remains.records.max(cluster.records(seat).await?);
        remains.quota_use = remains.quota_use.max(cluster.quota_use(seat).await?);
    }
    Ok(Churn { errand, stages, remains })
}

/// Joins as a new node, does its errand and leaves. Each key sees every kind of change in turn.
async fn client(node: paxoskv::NativeBuilder, n: u64, errand: Errand) -> Result<()> {
    let node = node.start().await?;
    let (cluster, key, value) = (node.cluster(), name(n % KEYS), format!("{n:064}"));
    match (errand, (n + n / KEYS) % 4) {
        (Errand::Mixed, 0) => drop(cluster.set(&key, &value).await?),
        (Errand::Mixed, 1) => {
            let version = cluster.put(&key, &value).mutable().await?.version();
            cluster.swap(&key, version, &value).await?;
        }
        (Errand::Mixed, 2) => drop(cluster.erase(&key).await?),
        (Errand::Mixed, _) => cluster.lock(key).ttl(TTL).await?.release().await?,
        (Errand::Lock, _) => cluster.lock(name(n)).before_leaving().await?.release().await?,
        (Errand::SharedLock, _) => cluster.lock(name(n)).shared().ttl(TTL).await?.release().await?,
        (Errand::Barrier, _) => {
            let party = || cluster.barrier(name(n), 2).wait().into_future();
            tokio::try_join!(party(), party())?;
        }
    }
    node.leave().await;
    Ok(())
}
