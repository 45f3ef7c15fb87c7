//! For how long a seat's device has been away. With a quorum, at most one of three is.

use super::{Millis, seats};
use crate::types::{Epoch, Status, StoreId};

/// The time that a successor has to restart in its seat. It doubles with each one in a row that fails to appear, which
/// limits the rate of replacements, and lets them succeed on any slow network.
const RESTART: Millis = 5_000;
const MAX_DOUBLINGS: u32 = 6;

#[derive(Default)]
pub(super) struct Absence {
    /// The absent store, and the times of the first and the latest report of it.
    reported: Option<(StoreId, Millis, Millis)>,
    /// The least absence that counts for that store.
    minimum: Millis,
    /// The latest epoch in which all seats were seen up, or whose new store was, or else the first that was seen.
    complete_in: Option<Epoch>,
}

impl Absence {
    /// Records a seat's status.
    pub(super) fn record(&mut self, status: &Status, now: Millis) {
        let Some(lost) = seats::lost(status) else {
            (self.reported, self.complete_in) = (None, Some(status.epoch));
            return;
        };
        let complete_in = self.complete_in.unwrap_or(status.epoch.before()).max(latest_arrival(status));
        self.complete_in = Some(complete_in);
        self.minimum = match lost.since.map_or(0, |since| since.0.saturating_sub(complete_in.0)) {
            0 => 0,
            changes => RESTART << (changes - 1).min(MAX_DOUBLINGS.into()),
        };
        let first =
            self.reported.filter(|(store, ..)| lost.store == Some(*store)).map_or(now, |known| known.1);
        self.reported = lost.store.filter(|_| status.quorum).map(|store| (store, first, now));
    }

    /// Records this device's own links. A successor can come and go between two statuses of a seat.
    pub(super) fn record_links(&mut self, status: &Status) {
        self.complete_in = self.complete_in.map(|epoch| epoch.max(latest_arrival(status)));
    }

    /// Starts the count again, because this device was asleep or has a link to that store.
    pub(super) fn restart(&mut self) {
        self.reported = None;
    }

    pub(super) fn store(&self) -> Option<StoreId> {
        self.reported.map(|(store, ..)| store)
    }

    /// By how much the absence exceeds `allowed`.
    pub(super) fn excess(&self, allowed: Option<Millis>) -> Option<Millis> {
        let (_, first, latest) = self.reported?;
        latest.saturating_sub(first).checked_sub(allowed?.max(self.minimum))
    }
}

/// The latest epoch that has seated a store which is up.
fn latest_arrival(status: &Status) -> Epoch {
    seats::roster(status).iter().filter(|of| of.is_up()).filter_map(|of| of.since).max().unwrap_or(Epoch(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Seat, SeatState, SeatStatus};

    /// The store that got seat 1 in epoch `since` is lost.
    fn lost(since: u8, epoch: u64, quorum: bool) -> Status {
        let (seat, store, since) =
            (Seat::new(1).unwrap(), Some(StoreId([since; 16])), Some(Epoch(since.into())));
        let seats = vec![SeatStatus { seat, state: SeatState::Lost, store, since, copied: None }];
        Status { cluster: String::new(), cluster_size: 1, quorum, epoch: Epoch(epoch), seats, observers: 0 }
    }

    #[test]
    fn counts_only_for_one_store_and_with_a_quorum() {
        let mut absence = Absence::default();
        for (second, (since, quorum)) in (0..).zip([(1, true), (2, true), (2, false), (2, true)]) {
            absence.record(&lost(since, 9, quorum), second * 1_000);
            assert_eq!(absence.excess(Some(1_000)), None);
        }
        absence.record(&lost(2, 9, true), 4_000);
        assert_eq!(
            [Some(1_000), Some(1_001), None].map(|allowed| absence.excess(allowed)),
            [Some(0), None, None]
        );
    }

    #[test]
    fn each_successor_that_fails_to_appear_gets_longer() {
        let mut absence = Absence::default();
        for (epoch, minimum) in [(2, RESTART), (3, 2 * RESTART), (4, 4 * RESTART)] {
            for time in [0, minimum] {
                absence.record(&lost(epoch, epoch.into(), true), u64::from(epoch) * 100_000 + time);
            }
            assert_eq!(absence.excess(Some(0)), Some(0));
        }
    }
}
