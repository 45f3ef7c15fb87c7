//! etcd's JSON gateway, with the same HTTP client as PaxosKV and the same recipes as over gRPC.

use anyhow::{Context, Result};
use data_encoding::BASE64;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use crate::load::{Coordinator, Values};
use crate::systems::paxoskv::Http;

#[derive(Clone)]
pub(crate) struct Gateway(Http);

impl Gateway {
    pub(crate) fn new(url: &str) -> Self {
        Self(Http::new(url.trim_start_matches("http://"), None))
    }

    async fn post<T: DeserializeOwned>(&self, path: &str, body: Value) -> Result<T> {
        self.0.json(&format!("POST /v3/{path}"), "", &body.to_string()).await
    }

    async fn range(&self, key: &str) -> Result<Value> {
        self.post("kv/range", json!({ "key": encode(key) })).await
    }
}

fn encode(text: impl ToString) -> String {
    BASE64.encode(text.to_string().as_bytes())
}

fn decode(value: &Value) -> Result<u64> {
    let bytes = BASE64.decode(value.as_str().context("the key is absent")?.as_bytes())?;
    Ok(str::from_utf8(&bytes)?.parse()?)
}

/// Skips all but the value, because the client's CPU time counts towards the latency.
fn watched(line: &str) -> Result<u64> {
    #[derive(Deserialize)]
    struct Line {
        result: Response,
    }
    #[derive(Deserialize)]
    struct Response {
        events: Option<[Event; 1]>,
    }
    #[derive(Deserialize)]
    struct Event {
        kv: Entry,
    }
    #[derive(Deserialize)]
    struct Entry {
        value: Value,
    }
    serde_json::from_str::<Line>(line)?.result.events.map_or(Ok(0), |[event]| decode(&event.kv.value))
}

impl Coordinator for Gateway {
    async fn set(&self, key: &str, value: u64) -> Result<()> {
        self.post::<IgnoredAny>("kv/put", json!({ "key": encode(key), "value": encode(value) }))
            .await
            .map(drop)
    }

    async fn read(&self, key: &str) -> Result<u64> {
        decode(&self.range(key).await?["kvs"][0]["value"])
    }

    async fn increment(&self, key: &str) -> Result<()> {
        let (mut range, key) = (self.range(key).await?, encode(key));
        loop {
            let entry = &range["kvs"][0];
            let swap = json!({
                "compare": [{ "key": key, "target": "MOD", "mod_revision": entry["mod_revision"] }],
                "success": [{ "request_put": { "key": key, "value": encode(decode(&entry["value"])? + 1) } }],
                "failure": [{ "request_range": { "key": key } }],
            });
            let response: Value = self.post("kv/txn", swap).await?;
            if response["succeeded"] == true {
                return Ok(());
            }
            range = response["responses"][0]["response_range"].clone();
        }
    }

    async fn session(&self) -> Result<String> {
        let lease: Value = self.post("lease/grant", json!({ "TTL": 3600 })).await?;
        Ok(lease["ID"].as_str().context("the lease has no ID")?.to_owned())
    }

    async fn with_lock(
        &self,
        session: &str,
        name: &str,
        work: impl Future<Output = ()> + Send,
    ) -> Result<()> {
        let held: Value = self.post("lock/lock", json!({ "name": encode(name), "lease": session })).await?;
        work.await;
        self.post::<IgnoredAny>("lock/unlock", json!({ "key": held["key"] })).await.map(drop)
    }

    async fn watch(&self, key: &str, count: usize) -> Result<Vec<Values>> {
        // A member that lags would report the key's creation.
        self.read(key).await?;
        let request = json!({ "create_request": { "key": encode(key) } }).to_string();
        self.0.streams(count, "POST /v3/watch", &request, "{", watched).await
    }
}
