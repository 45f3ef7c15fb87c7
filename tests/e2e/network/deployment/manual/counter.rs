use std::ops::RangeInclusive;

use paxoskv::{Cluster, Error};

async fn reserve(cluster: &Cluster, count: u64) -> Result<RangeInclusive<u64>, Error> {
    let last: u64 = cluster.update("orders", |last| last.unwrap_or(0) + count).await?.value()?;
    Ok(last - count + 1..=last)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
    let node = paxoskv::native("rust-counter").peers(peers).start().await?;

    let ids = reserve(node.cluster(), 100).await?;
    println!("{} to {}", ids.start(), ids.end());

    tokio::signal::ctrl_c().await?; // the others need this instance's vote
    node.leave().await;
    Ok(())
}
