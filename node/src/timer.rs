//! The clock of a native node.

use std::future::Future;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use paxoskv_core::{Timer, WallClock};
use tokio::time::{Instant, sleep_until};

/// A [`Timer`] backed by Tokio's clock.
///
/// Pausing Tokio's clock in a test pauses the node but not the wall clock. The node treats the real time that passes
/// meanwhile as a system suspend. For tests in virtual time, use [`TestCluster`](crate::testing::TestCluster).
#[derive(Clone, Copy, Debug)]
pub struct TokioTimer {
    start: Instant,
}

impl TokioTimer {
    /// Creates a timer whose monotonic time starts at zero.
    pub fn new() -> Self {
        Self { start: Instant::now() }
    }
}

impl Default for TokioTimer {
    fn default() -> Self {
        Self::new()
    }
}

impl Timer for TokioTimer {
    fn now(&self) -> Duration {
        self.start.elapsed()
    }

    fn unix(&self) -> Duration {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }

    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        let start = self.start;
        move || start.elapsed()
    }

    fn wall_clock(&self) -> Option<WallClock> {
        let timer = *self;
        Some(Box::new(move || timer.unix()))
    }

    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()> {
        // A deadline that overflows `Instant` never fires.
        let at = self.start.checked_add(at);
        async move {
            match at {
                Some(at) => sleep_until(at).await,
                None => std::future::pending().await,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn time_passes_while_it_sleeps() {
        let timer = TokioTimer::new();
        let until = timer.now() + Duration::from_millis(20);
        timer.sleep_until(until).await;
        assert!(timer.now() >= until);
    }

    #[test]
    fn it_knows_the_date() {
        let known = Duration::from_secs(1_750_000_000); // a day of 2025
        assert!(TokioTimer::new().unix() > known);
    }

    #[tokio::test]
    async fn a_moment_in_the_past_does_not_wait() {
        TokioTimer::new().sleep_until(Duration::ZERO).await;
    }
}
