//! Three seats on one thread, on memory: what the core does by itself.

use anyhow::Result;
use paxoskv::host::TokioTimer;
use paxoskv_core::Cluster;
use paxoskv_core::memory::{MemoryStorage, Network};

use super::client::Node;

/// Starts three seats on the runtime that this is called on; a client of each.
pub(crate) async fn three_seats() -> Result<Vec<Node>> {
    let network = Network::new();
    let mut nodes = Vec::new();
    for seat in 1..=3 {
        let (cluster, driver) = Cluster::builder("bench")
            .seat(seat)
            .storage(MemoryStorage::new())
            .transport(network.endpoint(&format!("seat {seat}")))
            .timer(TokioTimer::new())
            .entropy(std::array::from_fn(|_| fastrand::u8(..)))
            .dial(["seat 1".to_owned(), "seat 2".to_owned()])
            .build()?;
        tokio::spawn(driver);
        nodes.push(Node::new(cluster));
    }
    for node in &nodes {
        node.until_up(3).await?;
    }
    Ok(nodes)
}
