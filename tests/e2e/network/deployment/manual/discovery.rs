use std::net::SocketAddr;

use paxoskv::{Cluster, Error, PrefixMap, Registration};

/// Lists this instance while the registration exists, and follows all instances.
async fn announce(
    cluster: &Cluster,
    name: &str,
    address: SocketAddr,
) -> Result<(Registration, PrefixMap<SocketAddr>), Error> {
    let registration = cluster.register_key(format!("alive/{name}"), address).await?;
    Ok((registration, cluster.watch_map("alive/").await?))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
    let node = paxoskv::native("rust-discovery").peers(peers).start().await?;

    let address = std::env::var("ADDRESS")?;
    let (_registration, mut instances) = announce(node.cluster(), &address, address.parse()?).await?;
    loop {
        println!("{:?}", Vec::from_iter(instances.snapshot().values()));
        tokio::select! {
            result = instances.changed() => result?,
            _ = tokio::signal::ctrl_c() => break,
        }
    }
    node.leave().await;
    Ok(())
}
