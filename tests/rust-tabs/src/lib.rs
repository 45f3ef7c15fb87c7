//! Lets browser tests call the Rust API of `paxoskv-web`, through the conformance suite's adapter.
//!
//! Building this also checks that an application can have its own allocator and logs, and can export the names that
//! the npm package's bindings use.
#![cfg(target_family = "wasm")]

#[path = "../../e2e/npm/conformance/rust.rs"]
mod adapter;
#[expect(dead_code, reason = "the adapter needs only some conversions")]
#[path = "../../../node/src/json/mod.rs"]
mod json;

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_web::recipes::LockGuard;
use paxoskv_web::{BrowserTimer, Cluster, Error, TabNode};
use serde_json::{Map, Value as Json, json};
use tracing::level_filters::{LevelFilter, STATIC_MAX_LEVEL};
use wasm_bindgen::prelude::*;

#[global_allocator]
static ALLOCATOR: std::alloc::System = std::alloc::System;

const _: () = assert!(matches!(STATIC_MAX_LEVEL, LevelFilter::TRACE));

#[wasm_bindgen]
pub struct Call;

#[wasm_bindgen]
pub struct Items;

#[wasm_bindgen]
pub struct Session;

#[wasm_bindgen]
pub fn checksum() {}

#[wasm_bindgen]
pub fn clock() {}

fn describe(error: Error) -> String {
    json!({ "code": error.code(), "message": error.to_string() }).to_string()
}

#[wasm_bindgen]
pub async fn start(name: String, options: String) -> Result<Node, String> {
    let mut tabs = paxoskv_web::tabs(name).persist(false);
    for (option, value) in serde_json::from_str::<Map<String, Json>>(&options).unwrap() {
        let number = || value.as_u64().unwrap();
        tabs = match option.as_str() {
            "cluster_size" => tabs.cluster_size(number() as u8),
            "seat" => tabs.seat(number() as u8),
            "observer" => tabs.observer(),
            "session_silence" => tabs.session_silence(Duration::from_millis(number())),
            "max_key" => tabs.max_key(number() as usize),
            "max_value" => tabs.max_value(number() as usize),
            "timeout" => tabs.timeout(Duration::from_millis(number())),
            other => panic!("unknown option {other}"),
        };
    }
    Ok(Node(tabs.start().await.map_err(describe)?, adapter::Adapter::default()))
}

#[wasm_bindgen]
pub struct Node(TabNode, adapter::Adapter);

#[wasm_bindgen]
impl Node {
    pub async fn perform(&self, call: String) -> String {
        self.1.outcome(self.0.cluster(), serde_json::from_str(&call).unwrap()).await.to_string()
    }

    pub async fn lock(&self, name: String) -> Result<Holding, String> {
        self.0.cluster().lock(name).await.map(Holding).map_err(describe)
    }

    pub async fn resize(&self, seats: u8) -> Result<(), String> {
        self.0.cluster().resize(seats).without_spares().await.map_err(describe)
    }

    pub fn seats(&self) -> Vec<u8> {
        self.0.seats().iter().map(|seat| seat.get()).collect()
    }

    pub async fn leave(&self) {
        self.0.leave().await;
    }

    pub async fn stopped(&self) -> Result<(), String> {
        self.0.stopped().await.map_err(describe)
    }
}

#[wasm_bindgen]
pub struct Holding(LockGuard);

#[wasm_bindgen]
impl Holding {
    pub fn is_held(&self) -> bool {
        self.0.is_held()
    }

    pub fn token(&self) -> u32 {
        self.0.token().0 as u32
    }
}

/// Builds a node without `tabs`, and returns the error of a wait that only its timer can end.
#[wasm_bindgen]
pub async fn wait_on_custom_node() -> String {
    let builder = Cluster::builder("custom").cluster_size(1).seat(1).storage(MemoryStorage::new());
    let (cluster, driver) =
        builder.timer(BrowserTimer::new()).entropy(paxoskv_web::entropy()).build().unwrap();
    wasm_bindgen_futures::spawn_local(async { driver.await.unwrap() });
    cluster.put("key", &1).await.unwrap();
    cluster.get("never").wait().timeout(Duration::from_millis(50)).await.unwrap_err().code().into()
}
