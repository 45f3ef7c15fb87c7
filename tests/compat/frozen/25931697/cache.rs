//! Uses a watch to keep a local cache of an application's settings. Reads need no network round trip, and changes made
//! on any node reach the cache.

use std::collections::HashMap;
use std::error::Error;
use std::time::Duration;

use futures::StreamExt;
use paxoskv::{Cluster, native};
use tokio::sync::watch;

type Settings = HashMap<String, String>;

/// Watches the bucket `settings`. The receiver always has the latest state that the watch has delivered.
fn follow(cluster: &Cluster) -> watch::Receiver<Settings> {
    let (sender, receiver) = watch::channel(Settings::new());
    // The watch yields the current values, then changes. Each key's states arrive in order, and its latest state is
    // never missed.
    let mut states = cluster.watch_prefix("").bucket("settings");
    tokio::spawn(async move {
        while let Some(Ok((key, state))) = states.next().await {
            let Ok(key) = key.decode::<String>() else { continue };
            let value = state.found.and_then(|found| found.value::<String>().ok());
            sender.send_modify(|settings| match value {
                Some(value) => drop(settings.insert(key, value)),
                None => drop(settings.remove(&key)),
            });
        }
    });
    receiver
}

#[tokio::main]
async fn main() {
    if let Err(error) = run().await {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

pub(crate) async fn run() -> Result<(), Box<dyn Error>> {
    let node = native("demo").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").start().await?;
    let cluster = node.cluster();
    let mut settings = follow(cluster);
    let timeout = Duration::from_secs(20);

    cluster.set("colour", "blue").bucket("settings").timeout(timeout).await?;
    cluster.set("size", "large").bucket("settings").timeout(timeout).await?;
    let both = settings.wait_for(|settings| settings.len() == 2).await?.clone();
    println!("{} and {}", both["colour"], both["size"]);

    // The cache goes straight from the old value to the new one: the key is never vacant.
    cluster.set("colour", "green").bucket("settings").timeout(timeout).await?;
    let green = settings.wait_for(|settings| settings.get("colour").is_some_and(|colour| colour == "green"));
    println!("{}", green.await?["colour"]);

    node.leave().await;
    Ok(())
}
