//! Noticing a disk that has stopped completing writes.
//!
//! A seat whose batch is overdue reports with Voting that it cannot vote. Safety does not rely on that. Replies to
//! peers wait in bounded queues, and replies to itself are dropped once their query is over. Only a batch frees the
//! rows of erased keys, so beyond a limit the seat withdraws: it ignores other seats' messages about keys, as in a
//! partition. Its links stay up, because holders of locks may need it to acknowledge their heartbeats. Only a seat that
//! nobody needs closes them in the end, so that a spare can replace it.
// See `docs/internals/protocol.md#durability`.

use std::time::Duration;

use tracing::{error, info};

use crate::replica::time::constants::stall::{DISCONNECT_AFTER, MAX_ALLOWANCE, STALLED_AFTER};
use crate::storage::Batch;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Stall {
    /// When the batch in progress was started, and whether it writes anything.
    batch: Option<(Duration, bool)>,
    allowance: Duration,
    stage: Stage,
}

/// Each stage includes those before it, and all end with the batch.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    #[default]
    Healthy,
    Stalled,
    Withdrawn,
    Disconnected,
}

impl Stall {
    pub(crate) fn start_batch(&mut self, now: Duration, batch: &Batch) {
        self.batch = Some((now, !batch.puts.is_empty() || !batch.removes.is_empty()));
    }

    pub(crate) fn finish_batch(&mut self, now: Duration) {
        if let Some((since, true)) = self.batch.take() {
            let took = now.saturating_sub(since);
            self.allowance = took.saturating_add(took).min(MAX_ALLOWANCE);
        }
        if self.is_stalled() {
            info!("the disk responds again");
        }
        self.stage = Stage::Healthy;
    }

    /// A paused process could not have seen its batch finish.
    pub(crate) fn discount_pause(&mut self, pause: Duration) {
        if let Some((since, _)) = &mut self.batch {
            *since = since.saturating_add(pause);
        }
    }

    fn limit(&self) -> Duration {
        STALLED_AFTER.saturating_add(self.allowance)
    }

    /// When the batch in progress counts as stalled.
    pub(crate) fn deadline(&self) -> Option<Duration> {
        self.batch.map(|(since, _)| since.saturating_add(self.limit()))
    }

    pub(crate) fn tick(&mut self, now: Duration) {
        if !self.is_stalled() && self.deadline().is_some_and(|at| at <= now) {
            self.stage = Stage::Stalled;
            error!(
                "the disk is stalled: a write has not finished in {} s, and this seat cannot vote until it does",
                self.limit().as_secs()
            );
        }
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.stage >= Stage::Stalled
    }

    pub(crate) fn withdraw(&mut self) {
        self.stage = Stage::Withdrawn;
        error!("too many changes wait for the stalled disk: this seat takes no more until the disk responds");
    }

    /// Whether the seat takes no new entries until the batch has finished.
    pub(crate) fn is_withdrawn(&self) -> bool {
        self.stage >= Stage::Withdrawn
    }

    pub(crate) fn may_disconnect(&self, now: Duration) -> bool {
        self.stage == Stage::Withdrawn
            && self.batch.is_some_and(|(since, _)| now >= since.saturating_add(DISCONNECT_AFTER))
    }

    pub(crate) fn disconnect(&mut self) {
        self.stage = Stage::Disconnected;
        error!("the disk is still stalled: this seat disconnects until the disk responds");
    }

    /// Whether the seat takes no links until the batch has finished.
    pub(crate) fn is_disconnected(&self) -> bool {
        self.stage == Stage::Disconnected
    }
}
