//! A cluster with many keys: its memory and disk use, and HTTP beside the native protocol.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::comparison::PUTS;
use super::rounds::{Rounds, take_turns, warm_up};
use crate::load::{Op, fill};
use crate::results::Results;
use crate::servers::{Process, Site, disk_use, settle};
use crate::systems::paxoskv::{Cluster, CountHedges};
use crate::systems::{Name, Served, System};

/// The results of one run.
#[derive(Serialize, Deserialize)]
pub(crate) struct Large {
    /// Stored keys before and after the puts were measured.
    pub(crate) keys: [u64; 2],
    /// Each seat's growth in resident memory, and its disk use, in bytes per key.
    pub(crate) memory: Vec<f64>,
    pub(crate) disk: Vec<f64>,
    pub(crate) results: Results,
}

/// Stores `count` keys. Then both protocols take turns on that cluster, so that they see the same size.
pub(crate) async fn large(site: &Site, count: u64, rounds: Rounds) -> Result<Large> {
    let cluster = Cluster::new(site, "large", 3)?;
    let servers = Arc::new(cluster.start_all()?);
    let native = Served::new(Name::Ws, servers.clone(), vec![cluster.observer().await?], Op::ALL);
    let keys = native.keys.clone();
    let empty = servers.iter().map(Process::memory).collect::<Result<Vec<_>>>()?;
    eprintln!("storing {count} keys");
    fill(&native.clients, &keys, count).await?;
    settle(&servers, Duration::from_secs(5)).await?;
    let (mut memory, mut disk) = (Vec::new(), Vec::new());
    for (n, server) in servers.iter().enumerate() {
        memory.push(server.memory()?.saturating_sub(empty[n]) as f64 / count as f64);
        disk.push(disk_use(&cluster.data(n + 1))? as f64 / count as f64);
    }
    let connections = cluster.http_clients(PUTS.callers);
    let http = Served { keys: keys.clone(), ..Served::new(Name::Http, servers, connections, Op::ALL) };
    let systems: [&dyn System; 2] = [&CountHedges::new(native, &cluster), &CountHedges::new(http, &cluster)];
    warm_up(&systems, Op::Put, rounds.warm_up / 5).await;
    let results = take_turns(&systems, &[PUTS], rounds).await;
    Ok(Large { keys: [count, keys.count()], memory, disk, results })
}
