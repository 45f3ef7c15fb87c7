//! The moments at which resting nodes send their heartbeats. Tabs share the wall clock, so they need no message to
//! agree on these. A node that misses a round only costs its seats another batch.

use std::time::Duration;

use super::constants::rest::{ROUND, ROUND_MARGIN};
use super::constants::schedule::MAX_INTERVAL;
use crate::settings::millis;

/// The rounds per `suspend_after`. Tabs set that a quarter above the time for which they may be busy. That leaves a
/// fifth of it for the age of the last heartbeat, and for linking again afterwards.
const PER_TIMEOUT: u32 = 8;

/// A round starts at each multiple of the period.
#[derive(Clone, Copy)]
pub(crate) struct Rounds {
    period: Duration,
}

impl Rounds {
    /// `None` if they would be no rarer than the heartbeats of an active node.
    pub(crate) fn within(suspend_after: Duration) -> Option<Self> {
        Some(Self { period: suspend_after / PER_TIMEOUT }).filter(|rounds| rounds.period > MAX_INTERVAL)
    }

    /// The time until the next heartbeat is due.
    pub(crate) fn until_next(self, unix: Duration) -> Duration {
        self.period.saturating_sub(self.since_start(unix)).saturating_add(ROUND_MARGIN)
    }

    /// The time that is left of the round in progress, if there is one.
    pub(crate) fn until_end(self, unix: Duration) -> Option<Duration> {
        ROUND.checked_sub(self.since_start(unix))
    }

    fn since_start(self, unix: Duration) -> Duration {
        Duration::from_millis(millis(unix) % millis(self.period))
    }
}
