//! The application on hiqlite, with the default settings apart from `wal_sync`.
//!
//! A put inserts a row into SQLite. Sets and locks use the cache, which is a second Raft group with its log on disk.

use std::time::Duration;

use anyhow::Result;
use embedded_app::Store;
use embedded_app::protocol::Instance;
use hiqlite::{CacheVariants, Client, Lock, LogSync, Node, NodeConfig};

const CREATE: &str =
    "CREATE TABLE IF NOT EXISTS kv (key TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID";
const INSERT: &str = "INSERT OR IGNORE INTO kv (key, value) VALUES ($1, $2)";

/// The only cache.
#[derive(Debug)]
struct Cache;

impl CacheVariants for Cache {
    fn hiqlite_cache_index(&self) -> usize {
        0
    }

    fn hiqlite_cache_variants() -> &'static [(usize, &'static str)] {
        &[(0, "Cache")]
    }
}

#[derive(Clone)]
struct Hiqlite(Client);

impl Store for Hiqlite {
    type Guard = Lock;

    async fn start(instance: Instance) -> Result<Self> {
        let members = instance.addresses.len();
        let node = |(id, [addr_raft, addr_api]): (u64, [String; 2])| Node { id, addr_raft, addr_api };
        let mut config = NodeConfig {
            node_id: instance.number as u64,
            nodes: (1..).zip(instance.addresses).map(node).collect(),
            listen_addr_api: "127.0.0.1".into(),
            listen_addr_raft: "127.0.0.1".into(),
            data_dir: instance.data.display().to_string().into(),
            secret_raft: instance.secret.clone(),
            secret_api: instance.secret,
            ..NodeConfig::default()
        };
        if instance.sync {
            config.wal_sync = LogSync::Immediate;
        }
        let client = hiqlite::start_node_with_cache::<Cache>(config).await?;
        client.wait_until_healthy_db().await;
        client.wait_until_healthy_cache().await;
        // The first member starts as a cluster of one.
        while client.metrics_db().await?.membership_config.voter_ids().count() < members
            || client.metrics_cache().await?.membership_config.voter_ids().count() < members
        {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        client.execute(CREATE, Vec::new()).await?;
        Ok(Self(client))
    }

    async fn leader(&self) -> Result<Option<usize>> {
        Ok(self.0.metrics_db().await?.current_leader.map(|id| id as usize))
    }

    async fn put(&self, key: &str, value: &str) -> Result<bool> {
        Ok(self.0.execute(INSERT, vec![key.into(), value.into()]).await? == 1)
    }

    async fn set(&self, key: &str, value: &str) -> Result<()> {
        Ok(self.0.put_bytes(Cache, key.to_owned(), value.into(), None).await?)
    }

    async fn lock(&self, name: &str) -> Result<Lock> {
        Ok(self.0.lock(name.to_owned()).await?)
    }

    /// hiqlite releases in the background, and has no call that waits for it.
    async fn unlock(guard: Lock) -> Result<()> {
        drop(guard);
        Ok(())
    }
}

fn main() -> Result<()> {
    embedded_app::run::<Hiqlite>()
}
