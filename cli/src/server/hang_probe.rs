//! Distinguishes a hung node from a dead one.
//!
//! Both are silent, but the kernel still accepts connections for a hung process, which then never reads them.

use std::time::Duration;

use futures::future::join_all;
use paxoskv::ws::address::Address;
use paxoskv_links::Multiaddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// The time limit for connecting, and again for the peer to close the connection, in a fast network.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// Each limit grows by this many round trips. Connecting may need one to resolve a name.
const ROUND_TRIPS: u32 = 3;

/// Whether a hung process is listening on any of these WebSocket or libp2p TCP addresses.
pub(super) async fn is_hung(addresses: &[String], round_trip: Duration) -> bool {
    let limit = PROBE_TIMEOUT + round_trip * ROUND_TRIPS;
    let probes =
        addresses.iter().filter_map(|address| host_and_port(address)).map(|at| is_hung_at(at, limit));
    join_all(probes).await.contains(&true)
}

async fn is_hung_at(address: (String, u16), limit: Duration) -> bool {
    let Ok(Ok(mut stream)) = timeout(limit, TcpStream::connect(address)).await else { return false };
    // A responsive process closes the connection when it reads end-of-file.
    stream.shutdown().await.is_ok() && timeout(limit, stream.read(&mut [0])).await.is_err()
}

/// The node's direct TCP endpoint. Relayed addresses are skipped, because they would probe the relay.
fn host_and_port(address: &str) -> Option<(String, u16)> {
    if let Ok(Address { host, port, path, .. }) = address.parse() {
        return (path == "/ws").then_some((host, port));
    }
    let direct = Multiaddr::parse(address).filter(|address| !address.is_udp && !address.is_relayed())?;
    Some((direct.host, direct.port))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn allows_for_the_round_trip() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("ws://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let _connection = listener.accept().await;
            tokio::time::sleep(2 * PROBE_TIMEOUT).await;
        });
        assert!(!is_hung(&[address], 10 * PROBE_TIMEOUT).await);
    }

    #[tokio::test]
    async fn detects_listener_that_never_accepts() {
        let is_hung = async |addresses: &[String]| is_hung(addresses, Duration::ZERO).await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let addresses = [format!("ws://127.0.0.1:{port}"), format!("/ip4/127.0.0.1/tcp/{port}/p2p/name")];
        assert!(is_hung(&addresses[..1]).await && is_hung(&addresses[1..]).await);
        assert!(!is_hung(&[format!("/ip4/127.0.0.1/tcp/{port}/p2p/name/p2p-circuit")]).await);
        let runs = async {
            loop {
                drop(listener.accept().await);
            }
        };
        assert!(tokio::select! { hung = is_hung(&addresses) => !hung, () = runs => false });
        drop(listener);
        assert!(!is_hung(&addresses).await);
    }
}
