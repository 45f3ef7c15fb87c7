//! Tells a node that hangs from one that is gone.
//!
//! Both are silent on their links. But the system of a process that hangs still takes connections for it, and nobody ever reads them.

use std::time::Duration;

use futures::future::join_all;
use paxoskv::ws::address::Address;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// How long a machine has to take a connection, and then a process to close it.
const PATIENCE: Duration = Duration::from_secs(1);

/// Whether a process that hangs listens on one of these addresses, of WebSockets or of libp2p over TCP.
pub(super) async fn hangs(addresses: &[String]) -> bool {
    let probes = addresses.iter().filter_map(|address| host_and_port(address)).map(hangs_at);
    join_all(probes).await.contains(&true)
}

async fn hangs_at(address: (String, u16)) -> bool {
    let Ok(Ok(mut stream)) = timeout(PATIENCE, TcpStream::connect(address)).await else { return false };
    // A process that runs closes a connection on which nothing will come.
    stream.shutdown().await.is_ok() && timeout(PATIENCE, stream.read(&mut [0])).await.is_err()
}

/// Where TCP leads to the node itself. The address of a relay says nothing of the node behind it.
fn host_and_port(address: &str) -> Option<(String, u16)> {
    if let Ok(Address { host, port, path, .. }) = address.parse() {
        return (path == "/ws").then_some((host, port));
    }
    match address.split('/').collect::<Vec<_>>()[..] {
        ["", _, host, "tcp", port, ref rest @ ..] if !rest.contains(&"p2p-circuit") => {
            Some((host.to_owned(), port.parse().ok()?))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_listener_hangs_while_it_is_there_and_takes_no_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let addresses = [format!("ws://127.0.0.1:{port}"), format!("/ip4/127.0.0.1/tcp/{port}/p2p/name")];
        assert!(hangs(&addresses[..1]).await && hangs(&addresses[1..]).await);
        assert!(!hangs(&[format!("/ip4/127.0.0.1/tcp/{port}/p2p/name/p2p-circuit")]).await);
        let runs = async {
            loop {
                drop(listener.accept().await);
            }
        };
        assert!(tokio::select! { hangs = hangs(&addresses) => !hangs, () = runs => false });
        drop(listener);
        assert!(!hangs(&addresses).await);
    }
}
