//! The interface to the clock.

use std::future::Future;
use std::time::Duration;

/// A point in time, on both the monotonic clock and the wall clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moment {
    /// The monotonic time. See [`Timer::now`].
    pub steady: Duration,
    /// The time since the Unix epoch. See [`Timer::unix`].
    pub unix: Duration,
}

impl Moment {
    /// This moment plus a duration, on both clocks.
    pub(crate) fn after(self, time: Duration) -> Self {
        Self { steady: self.steady.saturating_add(time), unix: self.unix.saturating_add(time) }
    }

    /// The time until either clock reaches `deadline`.
    pub(crate) fn until(self, deadline: Self) -> Duration {
        deadline.steady.saturating_sub(self.steady).min(deadline.unix.saturating_sub(self.unix))
    }

    /// Whether neither clock has reached `deadline`. The steady clock may stop while the machine sleeps, and the wall
    /// clock may be set back, so whichever is further on counts.
    pub(crate) fn is_before(self, deadline: Self) -> bool {
        self.steady < deadline.steady && self.unix < deadline.unix
    }
}

/// The earlier of two optional deadlines.
#[inline]
pub(crate) fn earlier(one: Option<Duration>, other: Option<Duration>) -> Option<Duration> {
    if one.is_none() || other.is_some() && other < one { other } else { one }
}

/// A function that reads the wall clock from any thread. See [`Timer::wall_clock`].
pub type WallClock = Box<dyn Fn() -> Duration + Send + Sync>;

/// A source of time and sleeps for a node.
///
/// ```
/// use std::future::Future;
/// use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
/// use paxoskv_core::{Timer, WallClock};
///
/// struct Clock(Instant);
///
/// impl Timer for Clock {
///     fn now(&self) -> Duration {
///         self.0.elapsed()
///     }
///     fn unix(&self) -> Duration {
///         SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
///     }
///     fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
///         let start = self.0;
///         move || start.elapsed()
///     }
///     fn wall_clock(&self) -> Option<WallClock> {
///         Some(Box::new(|| SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()))
///     }
///     async fn sleep_until(&self, at: Duration) {
///         // Sleep in steps, because `at` may be beyond the system timer's range.
///         while let Some(left) = at.checked_sub(self.now()).filter(|left| !left.is_zero()) {
///             futures_timer::Delay::new(left.min(Duration::from_secs(3600))).await;
///         }
///     }
/// }
/// ```
pub trait Timer {
    /// Returns the monotonic time since an arbitrary fixed point.
    ///
    /// It must never decrease, but may stop during system sleep. Agreement never depends on it.
    fn now(&self) -> Duration;

    /// Returns the wall-clock time since the Unix epoch, which may jump in either direction.
    ///
    /// The deadlines of keys use this clock. A forward jump relative to [`now`](Self::now) counts as time spent in
    /// system sleep. Agreement never depends on it.
    fn unix(&self) -> Duration;

    /// Returns a function that reads the same clock as [`now`](Self::now) from any thread.
    ///
    /// A node's handles call it when a call starts and to check whether a lock is still held. The timer itself belongs
    /// to the driver and need not be `Send`.
    ///
    /// On native targets, the default continues from `now` using [`std::time::Instant`]. A timer that runs at another
    /// rate, such as a simulated one, must override it.
    #[cfg(not(target_family = "wasm"))]
    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        // In this order the clock is never behind `now`, so a lock never appears to be held for too long.
        let (start, base) = (std::time::Instant::now(), self.now());
        move || base.saturating_add(start.elapsed())
    }

    /// Returns a function that reads the same clock as [`now`](Self::now). There is no default, because this target has
    /// no system clock.
    #[cfg(target_family = "wasm")]
    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static;

    /// Returns a function that reads the same clock as [`unix`](Self::unix) from any thread.
    ///
    /// With it, a lock reports its loss as soon as the machine wakes from sleep. With `None`, the default, the loss is
    /// reported only after the driver has run.
    fn wall_clock(&self) -> Option<WallClock> {
        None
    }

    /// Waits until [`now`](Self::now) reaches `at`.
    ///
    /// `at` can be as large as [`Duration::MAX`], which is beyond the range of most system timers.
    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()>;
}
