//! The calls of an instance to its own nodes.

use std::time::Duration;

use futures::channel::oneshot;

use crate::api::Cluster;
use crate::driver::Command;
use crate::types::{ClusterId, NodeView};

impl Cluster {
    /// `None` once the node has stopped.
    pub(crate) async fn view(&self) -> Option<NodeView> {
        let (reply, view) = oneshot::channel();
        self.shared.send(Command::View { reply }).ok()?;
        view.await.ok()
    }

    /// Moves an observer to the cluster that has replaced its own.
    pub(crate) async fn move_to(&self, cluster: ClusterId) {
        let (done, moved) = oneshot::channel();
        self.shared.send(Command::MoveTo { cluster, done }).ok();
        moved.await.ok();
        // The new cluster may lack some entries, and so choose others.
        self.shared.known.clear();
    }

    pub(crate) fn redial(&self) {
        self.shared.send(Command::Redial).ok();
    }

    pub(crate) fn session_grace(&self) -> Duration {
        self.shared.settings.session_grace
    }
}
