//! Shared keys, locks and watches, natively and over HTTP.

use anyhow::{Context, Result};
use futures::StreamExt;
use serde::Deserialize;

use super::client::Node;
use super::http::{Grant, Http};
use crate::load::{Coordinator, Values};

impl Coordinator for Node {
    async fn set(&self, key: &str, value: u64) -> Result<()> {
        Ok(self.cluster().set(key, &value).await.map(drop)?)
    }

    async fn read(&self, key: &str) -> Result<u64> {
        Ok(self.cluster().get(key).await?.context("the key is absent")?.value()?)
    }

    async fn increment(&self, key: &str) -> Result<()> {
        Ok(self.cluster().update(key, |old: Option<u64>| old.unwrap_or(0) + 1).await.map(drop)?)
    }

    async fn with_lock(&self, _: &str, name: &str, work: impl Future<Output = ()> + Send) -> Result<()> {
        let guard = self.cluster().lock(name).await?;
        work.await;
        Ok(guard.release().await?)
    }

    async fn watch(&self, key: &str, count: usize) -> Result<Vec<Values>> {
        let watcher = |_| -> Values {
            let states = self.cluster().watch(key);
            states.map(|state| Ok(state?.found.context("the key is absent")?.value()?)).boxed()
        };
        Ok((0..count).map(watcher).collect())
    }
}

#[derive(Deserialize)]
struct Entry {
    value: u64,
    generation: u64,
    revision: u64,
    #[serde(default)]
    won: bool,
}

impl Coordinator for Http {
    async fn set(&self, key: &str, value: u64) -> Result<()> {
        self.json::<Entry>(&format!("PUT /v1/kv/{key}?set"), "", &value.to_string()).await.map(drop)
    }

    async fn read(&self, key: &str) -> Result<u64> {
        Ok(self.json::<Entry>(&format!("GET /v1/kv/{key}"), "", "").await?.value)
    }

    /// A swap that loses returns the current entry.
    async fn increment(&self, key: &str) -> Result<()> {
        let mut entry: Entry = self.json(&format!("GET /v1/kv/{key}"), "", "").await?;
        while !entry.won {
            let (id, Entry { generation, revision, .. }) = (self.next_swap_id(), &entry);
            let condition = format!("If-Match: \"{generation}.{revision}\"\r\nPaxoskv-Swap-Id: {id}\r\n");
            entry =
                self.json(&format!("PUT /v1/kv/{key}"), &condition, &(entry.value + 1).to_string()).await?;
        }
        Ok(())
    }

    async fn session(&self) -> Result<String> {
        Ok(self.json::<Grant>("POST /v1/sessions?ttl=1h", "", "").await?.session)
    }

    async fn with_lock(
        &self,
        session: &str,
        name: &str,
        work: impl Future<Output = ()> + Send,
    ) -> Result<()> {
        let request = self.next_lock_request();
        let lock = format!("/v1/locks/{name}?session={session}&request={request}");
        self.json::<Grant>(&format!("POST {lock}&wait=1m"), "", "").await?;
        work.await;
        self.request(&format!("DELETE {lock}"), "", "", |_| Ok(())).await?.context("the lock was lost")
    }

    async fn watch(&self, key: &str, count: usize) -> Result<Vec<Values>> {
        let value = |data: &str| Ok(serde_json::from_str::<Entry>(&data["data: ".len()..])?.value);
        self.streams(count, &format!("GET /v1/watch/{key}"), "", r#"data: {"generation""#, value).await
    }
}
