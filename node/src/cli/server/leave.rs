//! Leaving the cluster.

use std::time::Duration;

use paxoskv::NativeNode;
use tracing::warn;

/// The time limit for notifying the other nodes and stopping.
pub(crate) const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Stops these nodes and notifies their peers, which then need not wait for a timeout.
pub(crate) async fn leave(nodes: &[NativeNode]) {
    let leaving = futures::future::join_all(nodes.iter().map(NativeNode::leave));
    if tokio::time::timeout(LEAVE_TIMEOUT, leaving).await.is_err() {
        warn!("timed out leaving the cluster; the other nodes will detect the disconnection");
    }
}
