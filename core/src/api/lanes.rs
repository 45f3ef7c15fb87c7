//! The IDs that a node gives to its swaps.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::types::SwapId;

/// The next ID of each idle lane. A node has as many lanes as it ever had swaps in flight at once.
#[derive(Default)]
pub(super) struct Lanes(Mutex<Vec<SwapId>>);

impl Lanes {
    /// Takes an idle lane, or starts one from `entropy`.
    pub(super) fn take(&self, entropy: impl FnOnce() -> [u8; 16]) -> Lane<'_> {
        let idle = self.idle().pop();
        Lane { lanes: self, id: idle.unwrap_or_else(|| SwapId::first(entropy())) }
    }

    fn idle(&self) -> MutexGuard<'_, Vec<SwapId>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A lane in use. It is idle again once nobody waits for its swap, even if that can still win.
pub(super) struct Lane<'a> {
    lanes: &'a Lanes,
    pub(super) id: SwapId,
}

impl Drop for Lane<'_> {
    fn drop(&mut self) {
        self.lanes.idle().push(self.id.next());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lane_serves_one_swap_at_a_time() {
        let lanes = Lanes::default();
        let [first, second] = [1, 2].map(|n| lanes.take(|| [n; 16]));
        assert!(!second.id.has_reached(first.id));
        let next = first.id.next();
        drop(first);
        assert_eq!(lanes.take(|| [3; 16]).id, next);
    }
}
