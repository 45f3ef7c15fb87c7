//! Congestion control for forwarded calls.
//!
//! A burst can keep a starved seat busy until its links time out. Sent again as a burst, it would do so to the next.
//!
//! An observer resends at most 64 requests at once that are over 2 s old, and further ones queue behind them. This
//! window grows with each answer, and resets when one of its requests has to move again. Watches, waiting puts,
//! renewals and lease ends bypass it.
// See `docs/internals/protocol.md#timeouts`.

use std::time::Duration;

use crate::replica::time::constants::window::OVERDUE_AFTER;
use crate::sorted::Set;
use crate::types::CallId;

const INITIAL: usize = 64;

/// A prompt answer adds a place, and so do this many slow ones.
const SLOW_ANSWERS: usize = 8;

/// Limits the overdue calls that are in flight.
#[derive(Clone, Default)]
pub(super) struct Window {
    admitted: Set<CallId>,
    /// The calls that wait for a place. One that is still at a seat can be answered meanwhile.
    queued: Set<CallId>,
    /// The answers since an admitted call last had to move, counted in slow ones.
    growth: usize,
}

impl Window {
    /// Whether a call may be sent now. If not, [`admit_next`](Self::admit_next) returns it later.
    pub(super) fn admits(&mut self, id: CallId, age: Duration) -> bool {
        if age < OVERDUE_AFTER && self.queued.is_empty() {
            return true;
        }
        if self.admitted.remove(&id) {
            self.growth = 0;
        }
        self.queued.insert(id);
        false
    }

    /// The oldest waiting call, if there is a place for it.
    pub(super) fn admit_next(&mut self) -> Option<CallId> {
        if self.queued.is_empty() || self.admitted.len() >= INITIAL + self.growth / SLOW_ANSWERS {
            return None;
        }
        let id = *self.queued.iter().next()?;
        self.queued.remove(&id);
        let is_new = self.admitted.insert(id);
        debug_assert!(is_new, "a call is either queued or admitted");
        Some(id)
    }

    pub(super) fn record_answer(&mut self, id: CallId, is_prompt: bool) {
        if self.admitted.contains(&id) {
            self.growth += if is_prompt { SLOW_ANSWERS } else { 1 };
        }
    }

    pub(super) fn queued(&self) -> impl Iterator<Item = CallId> {
        self.queued.iter().copied()
    }

    pub(super) fn is_active(&self) -> bool {
        !self.admitted.is_empty() || !self.queued.is_empty()
    }

    pub(super) fn remove(&mut self, id: CallId) {
        if self.is_active() {
            self.admitted.remove(&id);
            self.queued.remove(&id);
            self.growth *= usize::from(self.is_active());
        }
    }
}
