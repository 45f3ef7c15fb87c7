//! Tasks that the driver runs for as long as a handle exists.

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::select;

use super::Cluster;
use crate::driver::{Command, Task};
use crate::types::Error;

/// Dropping this stops the task.
pub(crate) struct Background {
    _stop: oneshot::Sender<()>,
}

impl Background {
    pub(crate) fn spawn(cluster: &Cluster, task: Task) -> Result<Self, Error> {
        let (stop, stopped) = oneshot::channel();
        cluster.shared.send(Command::Spawn(Box::pin(select(stopped, task).map(drop))))?;
        Ok(Self { _stop: stop })
    }
}

impl Cluster {
    /// Fails if the node stops.
    pub(crate) async fn pause_before_retry(&self) -> Result<(), Error> {
        self.sleep_until(self.now().saturating_add(self.shared.settings.retry_after)).await
    }
}
