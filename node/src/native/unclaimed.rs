//! A node between its launch and the return of its start.

use futures::StreamExt;
use tokio::runtime::Handle;
use tokio::sync::watch;

use super::attempt::{Attempt, Cleanup};
use super::{NativeNode, StartError};

impl NativeNode {
    /// Waits until the driver has loaded and checked the store, after which it publishes a status.
    pub(super) async fn opened(self, attempt: &Attempt) -> Result<Self, StartError> {
        let unclaimed = attempt.guard(&self);
        if self.cluster().statuses().next().await.is_none() {
            self.ended().await?;
        }
        unclaimed.disarm();
        Ok(self)
    }
}

impl Attempt {
    /// Guards a node until its start has returned it.
    pub(super) fn guard(&self, node: &NativeNode) -> LeaveOnDrop<'_> {
        LeaveOnDrop { attempt: self, node: Some(node.clone()), runtime: Handle::current() }
    }
}

/// Stops a node whose start was cancelled or has failed, so that nobody has its handle.
pub(super) struct LeaveOnDrop<'a> {
    attempt: &'a Attempt,
    node: Option<NativeNode>,
    runtime: Handle,
}

impl LeaveOnDrop<'_> {
    pub(super) fn disarm(mut self) {
        self.node = None;
    }
}

impl Drop for LeaveOnDrop<'_> {
    fn drop(&mut self) {
        let Some(node) = self.node.take() else { return };
        let (running, done) = watch::channel(());
        drop(Cleanup { attempt: self.attempt, done });
        self.runtime.spawn(async move {
            node.leave().await;
            drop(running);
        });
    }
}
