//! A service with live configuration, a job that only its leader runs, and a graceful shutdown.
//!
//! Start it three times.
// `docs/start/rust.md` explains the code.

use std::net::SocketAddr;
use std::time::Duration;

use paxoskv::{Cluster, Error};
use serde::Deserialize;

#[derive(Deserialize)]
struct Config {
    collector: SocketAddr,
}

async fn report(cluster: &Cluster, token: u64) -> Result<(), Error> {
    let config = cluster.get_or("config", Config { collector: ([127, 0, 0, 1], 9000).into() }).await?;
    let count = cluster.update("reports", |count: Option<u64>| count.unwrap_or(0) + 1).await?;
    println!("report {} to {} with token {token}", count.value::<u64>()?, config.collector);
    Ok(())
}

async fn lead(cluster: Cluster, name: u32) -> Result<(), Error> {
    loop {
        let leadership = cluster.election("reporter").campaign(&name).await?;
        let job = async {
            while !leadership.should_stop() {
                if let Err(error) = report(&cluster, leadership.token().0).await {
                    eprintln!("no report: {error}");
                }
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::select! {
            biased;
            loss = leadership.lost() => eprintln!("no longer the leader: {loss}"),
            () = job => {}
        }
    }
}

#[tokio::main]
async fn main() {
    if let Err(error) = run().await {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

async fn run() -> Result<(), Box<dyn std::error::Error>> {
    let peers = std::env::var("PEERS").unwrap_or("localhost:7401,localhost:7402,localhost:7403".into());
    let mut builder = paxoskv::native("service").peers(peers.split(',')).data("data").http();
    if let Ok(secret) = std::env::var("SECRET") {
        builder = builder.secret(paxoskv::Secret::new(secret.as_bytes())?);
    }
    let node = builder.start().await?;
    let leading = tokio::spawn(lead(node.cluster().clone(), std::process::id()));
    let result = tokio::select! {
        result = leading => result?,
        result = node.stopped() => result,
        result = terminated() => Ok(result?),
    };
    node.drain(Duration::from_secs(10)).await;
    Ok(node.stopped().await.and(result)?)
}

async fn terminated() -> std::io::Result<()> {
    #[cfg(unix)]
    let mut signal = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    #[cfg(windows)]
    let mut signal = tokio::signal::windows::ctrl_close()?;
    tokio::select! {
        _ = signal.recv() => Ok(()),
        result = tokio::signal::ctrl_c() => result,
    }
}

#[tokio::test(start_paused = true)]
async fn reports_continue_after_a_partition() -> Result<(), Error> {
    let cluster = paxoskv::testing::TestCluster::new(3).await;
    for name in 1..=3 {
        tokio::spawn(lead(cluster.node(name), name.into()));
    }
    let Some(leader) = cluster.node(1).election("reporter").leader().wait().await? else { unreachable!() };
    let leader: u8 = leader.value()?;

    cluster.partition(&[leader]);
    tokio::time::sleep(Duration::from_secs(60)).await;

    let reports = cluster.node(leader % 3 + 1).get_or("reports", 0).await?;
    assert!((55..=60).contains(&reports), "{reports} reports in a minute");
    Ok(())
}
