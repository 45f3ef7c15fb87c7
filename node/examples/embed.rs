//! Embeds three nodes in one process. Each has its own port and store, as it would on a separate machine.

use std::error::Error;
use std::time::Duration;

use paxoskv::{NativeNode, native};
use tokio::net::TcpListener;

const TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::main]
async fn main() {
    if let Err(error) = run().await {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

async fn run() -> Result<(), Box<dyn Error>> {
    // Bind free ports to avoid conflicts. By default, seat 1 listens on 127.0.0.1:7401, and so on.
    let mut listeners = Vec::new();
    for _ in 0..3 {
        listeners.push(TcpListener::bind("127.0.0.1:0").await?);
    }
    let addresses: Vec<String> = listeners
        .iter()
        .map(|listener| Ok(listener.local_addr()?.to_string()))
        .collect::<std::io::Result<_>>()?;

    let mut nodes: Vec<NativeNode> = Vec::new();
    for (seat, listener) in (1..).zip(listeners) {
        // A seat that must survive a restart needs `.data(directory)` instead of `.memory()`.
        let mut builder = native("demo").seat(seat).memory().listener(listener);
        for address in &addresses {
            builder = builder.join(address);
        }
        nodes.push(builder.start().await?);
    }

    // The first put wins, and every node gets the same value.
    for (node, name) in nodes.iter().zip(["anna", "bert", "carla"]) {
        let chosen = node.cluster().put("author", name).timeout(TIMEOUT).await?;
        println!("{name} finds {}, token {}", chosen.value::<String>()?, chosen.generation());
        assert_eq!(chosen.value::<String>()?, "anna");
    }

    for node in nodes {
        node.leave().await;
        node.stopped().await?;
    }
    Ok(())
}
