//! What servers spend on connected clients that each hold a key and a watch, and otherwise do nothing.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::{join_all, try_join_all};
use futures::{StreamExt, TryStreamExt, stream};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::rows::Rows;
use crate::load::{Client, Coordinator, RENEWALS_PER_TTL, TTL, Values, new_key};
use crate::servers::{Process, Site, settle};
use crate::systems::paxoskv::Cluster;

const CLIENTS: usize = 1000;

/// How many clients connect, or are checked, concurrently.
const AT_ONCE: usize = 16;

/// One system's cost. Each list has a value for every server, and the last two also for every round.
#[derive(Serialize, Deserialize)]
pub(crate) struct Upkeep {
    /// Resident memory in bytes, before the clients connect and with all of them.
    pub(crate) empty: Vec<u64>,
    pub(crate) memory: Vec<u64>,
    /// CPU time as a share of one core.
    pub(crate) cpu: Vec<f64>,
}

/// Measures the systems one after another, each on new servers.
pub(crate) async fn connected(site: &Site, rounds: usize) -> Result<Rows<Upkeep>> {
    let (_, most_files) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, most_files, most_files)?;
    let mut rows = Rows::default();
    rows.add("PaxosKV, observers", observers(site, rounds).await);
    rows.add("PaxosKV, HTTP", http(site, rounds).await);
    #[cfg(feature = "others")]
    rows.add("etcd", etcd(site, rounds).await);
    Ok(rows)
}

async fn observers(site: &Site, rounds: usize) -> Result<Upkeep> {
    let cluster = Cluster::new(site, "connected-observers", 3)?;
    let servers = cluster.start_all()?;
    let (upkeep, nodes) = measure(&servers, rounds, async |_| cluster.observer().await).await?;
    // Dropped nodes would keep running.
    join_all(nodes.iter().map(|node| node.cluster().leave())).await;
    Ok(upkeep)
}

async fn http(site: &Site, rounds: usize) -> Result<Upkeep> {
    let cluster = Cluster::new(site, "connected-http", 3)?;
    let servers = cluster.start_all()?;
    cluster.observer().await?.cluster().leave().await;
    let connect = async |n: usize| Ok(cluster.http(n % servers.len() + 1));
    Ok(measure(&servers, rounds, connect).await?.0)
}

#[cfg(feature = "others")]
async fn etcd(site: &Site, rounds: usize) -> Result<Upkeep> {
    use crate::systems::others::{Ensemble, Etcd, Layout};

    let Ensemble { servers, addresses, .. } = Ensemble::<Etcd>::start(site, &Layout::new()?)?;
    let connect = async |n: usize| {
        let address = std::slice::from_ref(&addresses[n % servers.len()]);
        Etcd::connect(&servers, address, TTL.as_secs().cast_signed()).await
    };
    Ok(measure(&servers, rounds, connect).await?.0)
}

/// A client with the key that it holds, and its watch.
struct Holder<C> {
    client: C,
    key: String,
    watch: Values,
}

impl<C: Client + Coordinator> Holder<C> {
    async fn new(client: C, watched: &str) -> Result<Self> {
        let key = new_key();
        client.put_leased(&key, &"v".repeat(64)).await?;
        let watch = client.watch(watched, 1).await?.pop().context("there is no watch")?;
        let mut holder = Self { client, key, watch };
        holder.receive(0).await?;
        Ok(holder)
    }

    async fn receive(&mut self, expected: u64) -> Result<()> {
        let value = self.watch.try_next().await?.context("a watch has ended")?;
        ensure!(value == expected, "a watcher received {value} instead of {expected}");
        Ok(())
    }

    async fn check_key(&self) -> Result<()> {
        ensure!(self.client.get(&self.key).await?, "a client has lost its key");
        Ok(())
    }
}

/// A round lasts for one renewal of every session. Fails unless all keys and watches survive. Also returns the clients.
async fn measure<C: Client + Coordinator>(
    servers: &[Process],
    rounds: usize,
    connect: impl AsyncFn(usize) -> Result<C>,
) -> Result<(Upkeep, Vec<C>)> {
    let memory = || servers.iter().map(Process::memory).collect::<Result<Vec<_>>>();
    let cpu = || servers.iter().map(Process::cpu).collect::<Result<Vec<_>>>();
    let (writer, watched) = (connect(0).await?, new_key());
    writer.prepare(&watched).await?;
    let mut upkeep = Upkeep { empty: memory()?, memory: Vec::new(), cpu: Vec::new() };

    eprintln!("connecting {CLIENTS} clients");
    let holders = stream::iter(0..CLIENTS).map(async |n| Holder::new(connect(n).await?, &watched).await);
    let mut holders: Vec<Holder<C>> = holders.buffer_unordered(AT_ONCE).try_collect().await?;
    settle(servers, Duration::from_secs(1)).await?;
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        let (start, before) = (Instant::now(), cpu()?);
        sleep(TTL / RENEWALS_PER_TTL).await;
        let used = cpu()?.into_iter().zip(before).map(|(after, before)| after.saturating_sub(before));
        upkeep.cpu.extend(used.map(|used| used.div_duration_f64(start.elapsed())));
        upkeep.memory.extend(memory()?);
    }

    writer.set(&watched, 1).await?;
    try_join_all(holders.iter_mut().map(|holder| holder.receive(1))).await?;
    stream::iter(&holders).map(Holder::check_key).buffer_unordered(AT_ONCE).try_collect::<()>().await?;
    Ok((upkeep, holders.into_iter().map(|holder| holder.client).chain([writer]).collect()))
}
