//! Frees what a native node holds besides its driver.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use futures::FutureExt;
use paxoskv_core::{Cluster, Error};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tracing::warn;

#[cfg(feature = "disk")]
use crate::storage::{Aside, LogStorage};

/// How long to wait for libp2p's ports, which another process may have bound meanwhile. A closed QUIC connection keeps
/// its port for up to nine round trips, and those take seconds on a slow link or a starved CPU.
const PORT_TIMEOUT: Duration = Duration::from_secs(60);
const PORT_PROBE_INTERVAL: Duration = Duration::from_millis(2);

pub(crate) struct Resources {
    pub(crate) server: Option<JoinHandle<()>>,
    pub(crate) multiaddrs: Vec<String>,
    pub(crate) folder: Option<PathBuf>,
}

impl Resources {
    /// The node's driver must have stopped.
    pub(crate) async fn free(self, node: &Cluster) {
        #[cfg(feature = "disk")]
        if let Some(folder) = &self.folder {
            super::copied::mark_if_found(node, folder).await;
        }
        if let Some(server) = self.server {
            server.abort();
            server.await.ok();
        }
        if let (Some(Error::Removed { .. }), Some(_folder)) = (node.refused().now_or_never(), self.folder) {
            #[cfg(feature = "disk")]
            set_aside(_folder).await;
        }
        // QUIC closes its socket in a task of its own, for which libp2p offers no way to wait.
        let deadline = Instant::now() + PORT_TIMEOUT;
        for multiaddr in &self.multiaddrs {
            while bind_error(multiaddr) == Some(ErrorKind::AddrInUse) {
                if Instant::now() >= deadline {
                    return warn!("{multiaddr} is still in use");
                }
                sleep(PORT_PROBE_INTERVAL).await;
            }
        }
    }
}

/// Why the port of a listen address such as `/ip4/127.0.0.1/tcp/7411` cannot be bound.
fn bind_error(multiaddr: &str) -> Option<ErrorKind> {
    let [_, _, ip, protocol, port, ..] = multiaddr.split('/').collect::<Vec<_>>()[..] else { return None };
    let address = SocketAddr::new(ip.parse().ok()?, port.parse().ok()?);
    let error =
        if protocol == "udp" { UdpSocket::bind(address).err() } else { TcpListener::bind(address).err() };
    error.map(|error| error.kind())
}

/// Moves away a store that has been removed from the roster and can never vote again.
#[cfg(feature = "disk")]
async fn set_aside(folder: PathBuf) {
    let place = folder.display().to_string();
    match tokio::task::spawn_blocking(move || LogStorage::set_aside(&folder, Aside::TakenOut)).await {
        Ok(Ok(())) => tracing::info!("moved this node's store to {place}/taken-out"),
        Ok(Err(error)) => warn!("{error}"),
        Err(_) => {}
    }
}
