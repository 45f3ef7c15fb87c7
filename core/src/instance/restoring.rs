//! Creating the cluster from a backup.
//!
//! A restore is an [attempt](super::creation) like any other, so it needs every listed instance, and none of them may
//! know of a cluster. That makes it safe to leave a backup configured. Each instance reports its backup, if it has one.
//! The first that does writes the store of a cluster of one, which then grows onto the others.

use super::running::Instance;
use super::{Host, Network, reasons};
use crate::replica::{clock_warning, new_store_at};
use crate::timer::Timer;
use crate::types::{Error, Seat};

impl<H: Host, N: Network, C: Timer> Instance<'_, H, N, C> {
    pub(super) async fn restore(&mut self, seat: Seat) -> Result<(), Error> {
        let keys = self.host.read_backup().await?;
        let now = self.io.timer.unix();
        clock_warning(now, &keys).into_iter().for_each(|text| self.host.warn(text));
        let mut entropy = [0; 32];
        entropy.chunks_mut(16).for_each(|half| half.copy_from_slice(&self.random.name()));
        let records = new_store_at(&self.report.cluster, entropy, now, keys).collect();
        // After a crash, the claim makes the instance open the store, and so find out whether it was written.
        self.update(|record| record.claim = Some(seat)).await?;
        self.host.replace_store(records).await?;
        self.host.warn(reasons::RESTORED);
        self.start_node(seat, None).await
    }

    /// For an instance that has just learned of its cluster.
    pub(super) fn warn_of_unused_backup(&self) {
        let Self { report, .. } = self;
        if report.backup.is_some() && !report.has_cluster && !report.attempt.contains(&report.nonce) {
            self.host.warn(reasons::NOT_RESTORED);
        }
    }
}
