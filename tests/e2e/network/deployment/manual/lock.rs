use std::time::Duration;

use paxoskv::{Cluster, Error, Generation};

/// Returns whether the work was completed.
async fn with_lock(cluster: &Cluster, work: impl AsyncFnOnce(Generation)) -> Result<bool, Error> {
    let guard = cluster.lock("accounts").await?;
    tokio::select! {
        biased;
        _ = guard.lost() => Ok(false),
        () = work(guard.token()) => Ok(true),
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
    let node = paxoskv::native("rust-lock").peers(peers).start().await?;

    let work = async |token: Generation| {
        println!("started with token {token}");
        tokio::time::sleep(Duration::from_millis(300)).await;
        println!("finished");
    };
    if !with_lock(node.cluster(), work).await? {
        eprintln!("the lock was lost");
    }

    tokio::signal::ctrl_c().await?; // the others need this instance's vote
    node.leave().await;
    Ok(())
}
