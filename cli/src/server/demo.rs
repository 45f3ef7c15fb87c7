//! `demo`: a cluster in one process, with real sockets and in-memory storage.

use paxoskv::host::FIRST_PORT;
use paxoskv::{NativeNode, native};
use tokio::net::TcpListener;

use super::shell;
use crate::args::DemoArgs;
use crate::failure::{Exit, Failure};

/// The cluster's name.
const NAME: &str = "demo";

/// Runs the cluster, and a shell at its first node.
pub(crate) async fn run(args: DemoArgs) -> Result<Exit, Failure> {
    let mut listeners = Vec::new();
    for seat in 1..=args.cluster_size {
        listeners.push(
            listen(seat).await.map_err(|e| Failure::error(format!("cannot listen on 127.0.0.1: {e}")))?,
        );
    }
    let address = |listener: &TcpListener| listener.local_addr().map(|address| address.to_string());
    let addresses: Vec<String> = listeners
        .iter()
        .map(address)
        .collect::<Result<_, _>>()
        .map_err(|e| Failure::error(format!("cannot listen on 127.0.0.1: {e}")))?;
    let mut nodes = Vec::new();
    for (seat, listener) in (1..).zip(listeners) {
        let mut node =
            native(NAME).cluster_size(args.cluster_size).seat(seat).memory().listener(listener).http();
        for (_, other) in (1..).zip(&addresses).filter(|(other, _)| *other != seat) {
            node = node.join(other);
        }
        nodes.push(node.start().await?);
    }
    shell::run(&nodes, &banner(&nodes)).await
}

/// Binds the seat's default port, or any free port if that fails.
async fn listen(seat: u8) -> std::io::Result<TcpListener> {
    match TcpListener::bind(("127.0.0.1", FIRST_PORT + u16::from(seat))).await {
        Ok(listener) => Ok(listener),
        Err(_) => TcpListener::bind(("127.0.0.1", 0)).await,
    }
}

fn banner(nodes: &[NativeNode]) -> String {
    let mut text = format!("A cluster of {} nodes in this process, in memory:", nodes.len());
    for node in nodes {
        if let (Some(seat), Some(address)) = (node.seat(), node.address()) {
            text += &format!("\n  {seat} listens on {address}");
        }
    }
    let first = nodes.first().and_then(|node| node.address());
    let at = first.filter(|first| first.port() != FIRST_PORT + 1).map(|first| format!(" --at {first}"));
    if let Some(first) = first {
        text += &format!("\nhttp://{first}/ shows the cluster in a browser.");
    }
    text + &format!(
        "\nTry `put greeting hello`, then `get greeting` here, or `paxoskv get greeting{}` in another terminal.",
        at.unwrap_or_default()
    )
}
