//! Runs a job every second, on one of its instances.
// The program of `docs/recipes/job-once.md`.

use std::env::var;
use std::error::Error;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use paxoskv::{Cluster, Secret};

const HOUR: Duration = Duration::from_secs(3600);

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let peers = var("PEERS").unwrap_or_else(|_| "localhost:7401".into());
    let mut builder = paxoskv::native("jobs").peers(peers.split(','));
    if let Ok(secret) = var("SECRET") {
        builder = builder.secret(Secret::new(secret.as_bytes())?);
    }
    if let Ok(data) = var("DATA") {
        builder = builder.data(data);
    }
    let node = builder.start().await?;

    let serve = async {
        node.ready().await?;
        println!("ready");
        node.stopped().await
    };
    tokio::select! {
        result = serve => result?,
        result = schedule(node.cluster()) => result?,
        result = terminated() => result?,
    }
    node.drain(Duration::from_secs(10)).await;
    Ok(())
}

async fn schedule(cluster: &Cluster) -> Result<(), Box<dyn Error>> {
    for tick in UNIX_EPOCH.elapsed()?.as_secs() + 1.. {
        let due = UNIX_EPOCH + Duration::from_secs(tick);
        tokio::time::sleep(due.duration_since(SystemTime::now()).unwrap_or_default()).await;
        // The key names the job and its tick. No instance can claim it once it has expired.
        let claim = cluster.put(&format!("report:{tick}"), &std::process::id()).until(due + HOUR);
        match claim.await {
            Ok(chosen) if chosen.won() => println!("{} runs tick {tick}", std::process::id()),
            Ok(_) => {}
            Err(error) => eprintln!("skipped tick {tick}: {error}"),
        }
    }
    Ok(())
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
