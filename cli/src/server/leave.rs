//! Leaving the cluster.

use std::time::Duration;

use paxoskv::{Error, NativeNode};
use tracing::warn;

use crate::failure::Failure;
use crate::output::logs;

/// The time limit for notifying the other nodes and stopping.
pub(crate) const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The further time in which a node that is leaving finds its disk stalled.
const STALL_TIMEOUT: Duration = Duration::from_millis(2500);

/// When a process whose nodes have not stopped exits anyway. The systemd unit would kill it after 10 s.
pub(super) const EXIT_TIMEOUT: Duration = Duration::from_secs(8);

/// The same if the disk is known to be stalled, or the command is over. HTTP requests get 2 s of it.
pub(crate) const STALLED_EXIT_TIMEOUT: Duration = Duration::from_secs(3);

/// Stops these nodes and notifies their peers, which then need not wait for a timeout.
pub(crate) async fn leave(nodes: &[NativeNode]) {
    let leaving = futures::future::join_all(nodes.iter().map(NativeNode::leave));
    if tokio::time::timeout(LEAVE_TIMEOUT, leaving).await.is_err() {
        warn!("timed out leaving the cluster; the other nodes will detect the disconnection");
    }
}

/// Stops a node, and fails if its last write did not finish.
pub(super) async fn leave_durably(node: &NativeNode) -> Result<(), Failure> {
    leave(std::slice::from_ref(node)).await;
    match tokio::time::timeout(STALL_TIMEOUT, node.stopped()).await {
        Ok(Err(Error::Storage { .. })) => Err(abandoned_disk()),
        _ => Ok(()),
    }
}

fn abandoned_disk() -> Failure {
    Failure::error("stopped without waiting for the disk; no acknowledged write was lost")
}

/// Ends the process with an error unless it exits in time. Closing a store waits for its disk, and so can block the
/// runtime. From now on, nodes that stop do not wait for their ports.
pub(crate) fn exit_within(limit: Duration) {
    NativeNode::expect_process_exit();
    let watchdog = std::thread::Builder::new().spawn(move || {
        std::thread::sleep(limit);
        let status = logs::report(&abandoned_disk());
        logs::flush();
        std::process::exit(status);
    });
    if let Err(error) = watchdog {
        warn!("cannot limit the time to stop: {error}");
    }
}
