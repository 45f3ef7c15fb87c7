//! The native client: an observer or an embedded seat.

use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt};
use paxoskv::{Chosen, Generation};
use paxoskv_core::KeyVersion;

use crate::load::{Client, TTL, Version};

/// A node. An application has one, and all its callers share it.
#[derive(Clone)]
pub(crate) struct Node {
    cluster: paxoskv::Cluster,
}

impl Node {
    pub(crate) fn new(cluster: paxoskv::Cluster) -> Self {
        Self { cluster }
    }

    pub(crate) fn cluster(&self) -> &paxoskv::Cluster {
        &self.cluster
    }

    /// Waits until this node reaches this many seats.
    pub(crate) async fn until_up(&self, seats: usize) -> Result<()> {
        let mut statuses = self.cluster.statuses();
        while statuses.next().await.context("the node has stopped")?.up() < seats {}
        Ok(())
    }
}

fn version_if_won(key: &str, chosen: &Chosen) -> Result<Version> {
    let version = chosen.version();
    ensure!(chosen.won(), "a write of {key} lost to version {version}");
    Ok(Version { generation: version.generation.0, revision: version.revision })
}

/// Reads the JSON response to a write. It is an error if the write lost.
pub(super) fn version_from_json(response: &str) -> Result<Version> {
    #[derive(serde::Deserialize)]
    struct Written {
        won: bool,
        generation: u64,
        #[serde(default)]
        revision: u64,
    }
    let Written { won, generation, revision } = serde_json::from_str(response)?;
    ensure!(won, "a write lost to version {generation}.{revision}");
    Ok(Version { generation, revision })
}

impl Client for Node {
    async fn put(&self, key: &str, value: &str) -> Result<()> {
        ensure!(self.cluster.put(key, value).await?.won(), "the key {key} has a value");
        Ok(())
    }

    async fn get(&self, key: &str) -> Result<bool> {
        Ok(self.cluster.get(key).await?.is_some())
    }

    async fn list(&self, prefix: &str) -> Result<usize> {
        Ok(self.cluster.keys(prefix).consistent().try_collect::<Vec<_>>().await?.len())
    }

    async fn put_leased(&self, key: &str, value: &str) -> Result<()> {
        let session = self.cluster.open_session().ttl(TTL).await?;
        version_if_won(key, &self.cluster.put(key, value).bound_to(&session).await?)?;
        // The node renews the session until it is dropped.
        tokio::spawn(async move { session.ended().await });
        Ok(())
    }

    async fn take_over(&self, key: &str) -> Result<()> {
        let mut states = self.cluster.watch(key);
        loop {
            let state = states.next().await.context("the node has stopped")??;
            if state.found.is_none() && self.cluster.put(key, "taken over").await?.won() {
                return Ok(());
            }
        }
    }

    async fn put_mutable(&self, key: &str, value: &str) -> Result<Version> {
        version_if_won(key, &self.cluster.put(key, value).mutable().await?)
    }

    async fn swap(&self, key: &str, expected: Version, value: &str) -> Result<Version> {
        let expected =
            KeyVersion { generation: Generation(expected.generation), revision: expected.revision };
        let chosen = self.cluster.swap(key, expected, value).await?;
        version_if_won(key, &chosen.with_context(|| format!("the key {key} is absent"))?)
    }

    fn hedged(&self) -> u64 {
        self.cluster.counters().hedged
    }
}
