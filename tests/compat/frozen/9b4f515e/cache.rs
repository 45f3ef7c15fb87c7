//! Uses a watch to keep a local cache of an application's settings. Reads need no network round trip, and changes made
//! on any node reach the cache.

use std::error::Error;
use std::time::Duration;

use paxoskv::native;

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
    let timeout = Duration::from_secs(20);
    let mut settings = cluster.watch_map::<String>("").bucket("settings").timeout(timeout).await?;

    cluster.set("colour", "blue").bucket("settings").timeout(timeout).await?;
    cluster.set("size", "large").bucket("settings").timeout(timeout).await?;
    while settings.snapshot().len() < 2 {
        settings.changed().await?;
    }
    let both = settings.snapshot();
    println!("{} and {}", both["colour"], both["size"]);

    // The cache goes straight from the old value to the new one: the key is never vacant.
    cluster.set("colour", "green").bucket("settings").timeout(timeout).await?;
    while settings.get("colour").as_deref() == Some("blue") {
        settings.changed().await?;
    }
    println!("{}", settings.snapshot()["colour"]);

    node.leave().await;
    Ok(())
}
