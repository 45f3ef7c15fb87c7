//! The time limits of a request that is repeated, and whose latency is unknown.

use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};

use crate::timer::Timer;

/// A short limit notices sooner that a machine has started.
const MIN: Duration = Duration::from_secs(1);
const MAX: Duration = Duration::from_secs(64);

/// Most limits are short, and every 2ⁿ-th is 2ⁿ times as long, for slow links.
#[derive(Clone, Default)]
pub(super) struct Timeouts {
    rounds: u32,
    /// The longest that an answer has taken.
    slowest: Duration,
}

impl Timeouts {
    pub(super) fn next(&mut self) -> Duration {
        self.rounds = self.rounds.wrapping_add(1).max(1);
        let probing = MIN.saturating_mul(1 << self.rounds.trailing_zeros());
        probing.max(self.slowest * 2).min(MAX)
    }

    pub(super) fn answered_after(&mut self, time: Duration) {
        self.slowest = self.slowest.max(time);
    }
}

/// Returns `None` if `work` takes longer than `limit`.
pub(super) async fn within<T>(
    timer: &impl Timer,
    work: impl Future<Output = T>,
    limit: Duration,
) -> Option<T> {
    match select(pin!(work), pin!(timer.sleep_until(timer.now().saturating_add(limit)))).await {
        Either::Left((result, _)) => Some(result),
        Either::Right(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probes_for_slow_links_and_remembers_them() {
        let mut timeouts = Timeouts::default();
        assert_eq!([(); 8].map(|()| timeouts.next().as_secs()), [1, 2, 1, 4, 1, 2, 1, 8]);
        timeouts.answered_after(Duration::from_secs(3));
        assert_eq!(timeouts.next().as_secs(), 6);
    }
}
