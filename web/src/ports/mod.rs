//! The core's timer, transport and storage traits, implemented on JavaScript objects.
//!
//! | Module | Trait |
//! |---|---|
//! | `clock` | timer |
//! | `links` | transport |
//! | `log` | storage |
// The other sides are `js/common/clock.js`, `js/member/link_port.js` and `js/member/store_port.js`.

mod clock;
mod links;
mod log;

use std::cell::Cell;
use std::rc::Rc;
use std::task::{Context, Waker};

use wasm_bindgen::prelude::*;

pub(crate) use clock::{Clock, duration};
pub(crate) use links::{Links, Maybe, Tabs};
pub use log::checksum;
pub(crate) use log::{Disk, Log};

/// A callback that lets JavaScript wake a task. It must not be called after this is dropped.
struct Wake {
    waker: Rc<Cell<Option<Waker>>>,
    function: Closure<dyn Fn()>,
}

impl Wake {
    fn new() -> Self {
        let waker = Rc::<Cell<Option<Waker>>>::default();
        let waiting = Rc::clone(&waker);
        Self { waker, function: Closure::new(move || waiting.take().into_iter().for_each(Waker::wake)) }
    }

    /// Makes the next callback wake the current task.
    fn register(&self, cx: &Context<'_>) {
        self.waker.set(Some(cx.waker().clone()));
    }
}
