//! Frees what a native node holds besides its driver.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
#[cfg(feature = "disk")]
use paxoskv_core::codec::Escaped;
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

/// The same in a process that is about to exit. It lets QUIC notify the peers, which the kernel would not.
const EXIT_PORT_TIMEOUT: Duration = Duration::from_millis(250);

/// Process-wide, so that it also applies to the nodes within an instance.
static IS_EXITING: AtomicBool = AtomicBool::new(false);

pub(super) fn expect_exit() {
    IS_EXITING.store(true, Ordering::Relaxed);
}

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
        wait_for_ports(&self.multiaddrs, &IS_EXITING).await;
    }
}

/// QUIC closes its socket in a task of its own, for which libp2p offers no way to wait.
async fn wait_for_ports(multiaddrs: &[String], is_exiting: &AtomicBool) {
    let started = Instant::now();
    for multiaddr in multiaddrs {
        while bind_error(multiaddr) == Some(ErrorKind::AddrInUse) {
            if is_exiting.load(Ordering::Relaxed) && started.elapsed() >= EXIT_PORT_TIMEOUT {
                return;
            }
            if started.elapsed() >= PORT_TIMEOUT {
                return warn!("{multiaddr} is still in use");
            }
            sleep(PORT_PROBE_INTERVAL).await;
        }
    }
}

/// Why the port of a listen address such as `/ip4/127.0.0.1/tcp/7411` cannot be bound.
fn bind_error(multiaddr: &str) -> Option<ErrorKind> {
    let multiaddr = paxoskv_links::Multiaddr::parse(multiaddr)?;
    let address = SocketAddr::new(multiaddr.ip()?, multiaddr.port);
    let error =
        if multiaddr.is_udp { UdpSocket::bind(address).err() } else { TcpListener::bind(address).err() };
    error.map(|error| error.kind())
}

/// Moves away a store that has been removed from the roster and can never vote again.
#[cfg(feature = "disk")]
async fn set_aside(folder: PathBuf) {
    let place = folder.display().to_string();
    match tokio::task::spawn_blocking(move || LogStorage::set_aside(&folder, Aside::TakenOut)).await {
        Ok(Ok(())) => tracing::info!("moved this node's store to {}/taken-out", Escaped(&place)),
        Ok(Err(error)) => warn!("{}", Escaped(&error.to_string())),
        Err(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_an_exiting_process_leaves_a_port_in_use() {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let held = [format!("/ip4/127.0.0.1/udp/{}/quic-v1", socket.local_addr().unwrap().port())];
        for is_exiting in [false, true] {
            let flag = AtomicBool::new(is_exiting);
            let waited = timeout(2 * EXIT_PORT_TIMEOUT, wait_for_ports(&held, &flag)).await;
            assert_eq!(waited.is_ok(), is_exiting);
        }
    }
}
