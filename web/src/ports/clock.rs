//! The timer, backed by a JavaScript clock.
// The other side is `js/common/clock.js`.

use std::future::{Future, poll_fn};
use std::task::Poll;
use std::time::Duration;

use js_sys::Date;
use paxoskv_core::{Timer, WallClock};
use wasm_bindgen::prelude::*;

use super::Wake;

#[wasm_bindgen]
extern "C" {
    /// Schedules callbacks that fire on time even in a hidden page.
    #[derive(Clone)]
    pub type Clock;

    /// Calls `function` once `performance.now()` reaches `at`.
    #[wasm_bindgen(method)]
    fn set(this: &Clock, function: &Closure<dyn Fn()>, at: f64);

    /// Cancels a scheduled call.
    #[wasm_bindgen(method)]
    fn clear(this: &Clock, function: &Closure<dyn Fn()>);

    #[wasm_bindgen(js_namespace = performance)]
    fn now() -> f64;
}

/// Converts milliseconds with microsecond precision. `Infinity` becomes `Duration::MAX`, and negative values zero.
pub(crate) fn duration(ms: f64) -> Duration {
    if ms == f64::INFINITY { Duration::MAX } else { Duration::from_micros((ms * 1000.0) as u64) }
}

/// A callback that is removed from the clock on drop.
struct Alarm<'a>(&'a Clock, Wake);

impl Drop for Alarm<'_> {
    fn drop(&mut self) {
        self.0.clear(&self.1.function);
    }
}

impl Timer for Clock {
    fn now(&self) -> Duration {
        duration(now())
    }

    fn unix(&self) -> Duration {
        duration(Date::now())
    }

    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        || duration(now())
    }

    fn wall_clock(&self) -> Option<WallClock> {
        Some(Box::new(|| duration(Date::now())))
    }

    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()> {
        let (alarm, mut is_set) = (Alarm(self, Wake::new()), false);
        poll_fn(move |cx| {
            if self.now() >= at {
                return Poll::Ready(());
            }
            alarm.1.register(cx);
            if !std::mem::replace(&mut is_set, true) {
                // Add 10 µs so that rounding cannot make the alarm fire early.
                self.set(&alarm.1.function, at.as_secs_f64() * 1000.0 + 0.01);
            }
            Poll::Pending
        })
    }
}
