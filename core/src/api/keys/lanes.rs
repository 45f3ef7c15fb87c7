//! The IDs that a node gives to its swaps.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::types::{RequestId, SwapId};

/// The number of idle lanes from which those of losers serve other keys too.
const MAX_RESERVED: usize = 32;

/// The next ID of each idle lane, with [`Lane::lost_on`]. A node has about as many lanes as it ever had swaps in flight
/// at once.
#[derive(Default)]
pub(in crate::api) struct Lanes(Mutex<Vec<(SwapId, Option<u64>)>>);

impl Lanes {
    /// Takes an idle lane, or starts one from `entropy`. Seats give turns to lanes, so this prefers the last that has
    /// lost on `key`.
    pub(in crate::api) fn take(&self, key: Option<u64>, entropy: impl FnOnce() -> [u8; 16]) -> Lane<'_> {
        let mut idle = self.idle();
        let find = |key| idle.iter().rposition(|(_, lost_on)| *lost_on == key);
        let index = find(key).or_else(|| find(None)).or((idle.len() >= MAX_RESERVED).then_some(0));
        let id = index.map_or_else(|| SwapId::first(entropy()), |index| idle.remove(index).0);
        Lane { lanes: self, id, lost_on: None }
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(SwapId, Option<u64>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A lane in use. It is idle again once nobody waits for its swap, even if that can still win.
pub(in crate::api) struct Lane<'a> {
    lanes: &'a Lanes,
    id: SwapId,
    /// The hash of the key on which its last swap has lost.
    pub(in crate::api) lost_on: Option<u64>,
}

impl Lane<'_> {
    /// Skips a number, so that seats do not take the time since the last swap for that of an update's function.
    pub(in crate::api) fn begin_call(&mut self) {
        self.id = self.id.next();
    }

    pub(in crate::api) fn next_request(&mut self) -> RequestId {
        let id = self.id;
        self.id = id.next();
        id.into()
    }
}

impl Drop for Lane<'_> {
    fn drop(&mut self) {
        self.lanes.idle().push((self.id, self.lost_on));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lane_serves_one_swap_at_a_time() {
        let lanes = Lanes::default();
        let [mut first, second] = [1, 2].map(|n| lanes.take(None, || [n; 16]));
        assert!(!second.id.has_reached(first.id));
        let next = SwapId::from(first.next_request()).next();
        drop(first);
        assert_eq!(lanes.take(None, || [3; 16]).id, next);
    }
}
