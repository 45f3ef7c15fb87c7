//! The clients of the native Rust API.

use std::collections::HashMap;
use std::time::Duration;

use paxoskv::{NativeNode, Settings};
use paxoskv_harness::processes::Cluster;
use serde_json::Value as Json;

use super::rust::Adapter;

#[derive(Default)]
pub(super) struct Observers {
    nodes: HashMap<&'static str, NativeNode>,
    adapter: Adapter,
}

impl Observers {
    pub(super) async fn join(cluster: &Cluster) -> Self {
        let (mut clients, session_grace) = (Self::default(), Duration::from_millis(super::GRACE_MS));
        for (name, seat) in [("alice", 1), ("bob", 2)] {
            let settings =
                Settings { session_grace, suspend_after: session_grace / 2, ..Settings::default() };
            let node = paxoskv::native(cluster.name()).settings(settings).join(cluster.address(seat));
            clients.nodes.insert(name, node.start().await.unwrap());
        }
        clients
    }

    pub(super) async fn outcome(&self, request: Json) -> Json {
        let node = &self.nodes[request["client"].as_str().unwrap()];
        self.adapter.outcome(node.cluster(), request).await
    }
}
