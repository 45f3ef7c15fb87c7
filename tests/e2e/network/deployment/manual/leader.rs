use std::time::Duration;

use paxoskv::{Cluster, Error};

async fn lead(cluster: Cluster, name: u32) -> Result<(), Error> {
    loop {
        let leadership = cluster.election("scheduler").campaign(&name).await?;
        println!("{name} leads with token {}", leadership.token());
        let work = async {
            while !leadership.should_stop() {
                tokio::time::sleep(Duration::from_millis(100)).await; // one step of the leader's work
            }
        };
        tokio::select! {
            biased;
            loss = leadership.lost() => eprintln!("no longer the leader: {loss}"),
            () = work => {}
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
    let node = paxoskv::native("rust-leader").peers(peers).start().await?;

    let leading = tokio::spawn(lead(node.cluster().clone(), std::process::id()));
    tokio::select! {
        result = leading => result??,
        result = tokio::signal::ctrl_c() => result?,
    }
    node.drain(Duration::from_secs(10)).await;
    Ok(())
}
