//! Fairness among clients that swap one key.
//!
//! The client with the lowest latency would win every revision. So while swaps of a key are losing, each seat delays
//! those of every eighth revision by a random time, which gives every client a chance. Other keys are not delayed.

use std::time::Duration;

use crate::replica::runtime::{Context, Slot};
use crate::sorted::Map;

/// The number of revisions from one draw to the next.
const PERIOD: u64 = 8;

/// How many draws follow a loss.
const DRAWS: u64 = 2;

const MAX_KEYS: usize = 1_024;

/// For each contended key, the period in which a swap last lost. A stale slot only causes a needless delay.
#[derive(Clone, Default)]
pub(crate) struct Contention(Map<Slot, u64>);

impl Contention {
    /// Records that a swap has lost against `revision`. Returns whether other seats should be notified.
    pub(crate) fn record_loss(&mut self, slot: Slot, revision: u64) -> bool {
        if self.0.len() >= MAX_KEYS {
            self.0.clear();
        }
        let period = revision / PERIOD;
        period > 0 && self.0.insert(slot, period) != Some(period)
    }

    /// When a client's swap of `revision` may be proposed, or `None` if it need not wait.
    pub(super) fn draw(&self, cx: &mut Context, slot: Slot, revision: u64) -> Option<Duration> {
        let lost_in = *self.0.get(&slot).filter(|_| revision.is_multiple_of(PERIOD))?;
        let is_recent = (lost_in..=lost_in + DRAWS).contains(&(revision / PERIOD));
        let delay = is_recent.then(|| cx.jitter(cx.settings.backoff))?;
        Some(cx.after(delay))
    }
}
