//! A timer whose time moves only when the run moves it.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use paxoskv_core::Timer;

/// Clones share one time.
#[derive(Clone, Default)]
pub(super) struct Clock(Arc<Mutex<Time>>);

#[derive(Default)]
struct Time {
    now: Duration,
    /// A sleep that is dropped leaves its waker here, which only causes a spurious wake-up.
    sleepers: BTreeMap<Duration, Vec<Waker>>,
}

impl Clock {
    fn time(&self) -> MutexGuard<'_, Time> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves to `limit` or to the end of the next sleep, whichever comes first.
    pub(super) fn advance(&self, limit: Duration) -> Duration {
        let mut time = self.time();
        let next = time.sleepers.first_entry().filter(|next| *next.key() <= limit);
        let (at, wakers) = next.map_or((limit, Vec::new()), |next| next.remove_entry());
        time.now = time.now.max(at);
        wakers.into_iter().for_each(Waker::wake);
        time.now
    }

    pub(super) fn micros(&self) -> u64 {
        self.now().as_micros() as u64
    }

    pub(super) fn sleep(&self, micros: u64) -> impl Future<Output = ()> {
        self.sleep_until(self.now() + Duration::from_micros(micros))
    }
}

impl Timer for Clock {
    fn now(&self) -> Duration {
        self.time().now
    }

    fn unix(&self) -> Duration {
        self.now()
    }

    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        let clock = self.clone();
        move || clock.now()
    }

    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()> {
        poll_fn(move |cx| {
            let mut time = self.time();
            if time.now >= at {
                return Poll::Ready(());
            }
            let wakers = time.sleepers.entry(at).or_default();
            if !wakers.iter().any(|waker| waker.will_wake(cx.waker())) {
                wakers.push(cx.waker().clone());
            }
            Poll::Pending
        })
    }
}
