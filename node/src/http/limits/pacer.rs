//! Spreads the work for many clients over cycles of the runtime.
//!
//! One change can wake thousands of tasks. Tokio would run them all before the task that votes.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;

/// The bytes to send in one cycle, which takes about a millisecond.
const BUDGET: usize = 1 << 20;

/// What a system call counts as, in bytes.
pub(in crate::http) const WRITE: usize = 16 << 10;

/// A queue without permits, which a client that is no longer polled could keep from others.
#[derive(Default)]
pub(in crate::http) struct Pacer(Mutex<Cycle>);

#[derive(Default)]
struct Cycle {
    /// At least `BUDGET` while any client waits.
    spent: usize,
    waiting: VecDeque<(usize, oneshot::Sender<()>)>,
}

impl Pacer {
    /// Waits for a cycle in which to send this many bytes.
    pub(in crate::http) async fn admit(self: &Arc<Self>, bytes: usize) {
        let admitted = {
            let mut cycle = self.cycle();
            if cycle.spent < BUDGET {
                cycle.spent += WRITE + bytes;
                return;
            }
            let (admit, admitted) = oneshot::channel();
            cycle.waiting.push_back((WRITE + bytes, admit));
            if cycle.waiting.len() == 1 {
                tokio::spawn(Arc::clone(self).drain());
            }
            admitted
        };
        admitted.await.ok();
    }

    async fn drain(self: Arc<Self>) {
        loop {
            tokio::task::yield_now().await;
            let mut cycle = self.cycle();
            cycle.spent = 0;
            while cycle.spent < BUDGET
                && let Some((cost, admit)) = cycle.waiting.pop_front()
            {
                cycle.spent += admit.send(()).map_or(0, |()| cost);
            }
            if cycle.waiting.is_empty() {
                return;
            }
        }
    }

    fn cycle(&self) -> MutexGuard<'_, Cycle> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
