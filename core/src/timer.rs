//! The port to the clock.

use std::future::Future;
use std::time::Duration;

/// A moment, as both of a machine's clocks have it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moment {
    /// By the clock that never goes back: [`Timer::now`].
    pub steady: Duration,
    /// Since 1970: [`Timer::unix`].
    pub unix: Duration,
}

impl Moment {
    /// This moment plus a duration, on both clocks.
    pub(crate) fn after(self, time: Duration) -> Self {
        Self { steady: self.steady.saturating_add(time), unix: self.unix.saturating_add(time) }
    }

    /// Whether neither clock has reached `deadline`. The steady clock may stop while the machine sleeps, and the wall
    /// clock may be set back, so whichever is further on counts.
    pub(crate) fn is_before(self, deadline: Self) -> bool {
        self.steady < deadline.steady && self.unix < deadline.unix
    }
}

/// Reads the wall clock on any thread: see [`Timer::wall_clock`].
pub type WallClock = Box<dyn Fn() -> Duration + Send + Sync>;

/// Tells the time, and when some time has passed.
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
///         // Far-off moments are slept towards in steps.
///         while let Some(left) = at.checked_sub(self.now()).filter(|left| !left.is_zero()) {
///             futures_timer::Delay::new(left.min(Duration::from_secs(3600))).await;
///         }
///     }
/// }
/// ```
pub trait Timer {
    /// Time since some fixed moment. Never goes back; whether it goes on while a machine sleeps is up to the clock.
    /// Safety never depends on it.
    fn now(&self) -> Duration;

    /// Time since 1970 by the machine's clock, which somebody may set, forward or back. Deadlines of keys go by it, and
    /// a jump ahead of [`now`](Self::now) counts as time that the machine slept. Agreement never depends on it.
    fn unix(&self) -> Duration;

    /// A function that gives the same time as [`now`](Self::now), wherever it is called: the handles of a node call it on
    /// their own, on any thread, when a call begins and when somebody asks whether a lock is still held. The timer itself
    /// belongs to the driver and need not be `Send`.
    ///
    /// On native targets the default continues from `now` with [`std::time::Instant`]. A timer whose time runs at
    /// another rate, such as a simulated one, must override it.
    #[cfg(not(target_family = "wasm"))]
    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        // In this order the clock is never behind `now`, so a lock never appears to be held for too long.
        let (start, base) = (std::time::Instant::now(), self.now());
        move || base.saturating_add(start.elapsed())
    }

    /// A function that gives the same time as [`now`](Self::now). This target has no system clock for a default.
    #[cfg(target_family = "wasm")]
    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static;

    /// A function that gives the same time as [`unix`](Self::unix) on any thread. With it, a lock reports its loss as
    /// soon as the machine wakes from sleep. Without it, which is the default, the driver has to run first.
    fn wall_clock(&self) -> Option<WallClock> {
        None
    }

    /// Resolves once [`now`](Self::now) is past that moment, which may be further off than the machine's own timers
    /// reach: up to [`Duration::MAX`].
    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()>;
}
