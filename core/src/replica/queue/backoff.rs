//! How long a proposer waits after a collision, so that duelling proposers separate.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::replica::runtime::Context;

/// A query that has failed, or whose replies are inconclusive.
pub(crate) struct Collision {
    /// The number of earlier tries.
    pub(crate) tries: u32,
    /// How long the query took, if its entry is large.
    pub(crate) transfer: Option<Duration>,
    /// Whether another seat's ballot is under way.
    pub(crate) has_rival: bool,
}

impl Collision {
    /// The range from which the wait is drawn. It grows with each try.
    pub(crate) fn backoff(&self, cx: &Context) -> RangeInclusive<Duration> {
        let retry_after = cx.settings.retry_after;
        let mut width = cx.settings.backoff.saturating_mul(2u32.pow(self.tries.min(6)));
        if let Some(took) = self.transfer {
            // The rival's ballot takes about as long as this one did, which on a slow link is seconds.
            width = width.max(took.min(retry_after.saturating_mul(8)).saturating_mul(4));
        }
        // An earlier try would outbid the rival, or find the same vote again. Its decision ends the wait.
        let least = if self.has_rival { cx.probes.round_trip().min(retry_after) } else { Duration::ZERO };
        least..=least.saturating_add(width)
    }
}
