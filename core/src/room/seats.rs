//! Questions about a status.

use crate::types::{NextRoster, Seat, SeatState, SeatStatus, Status, StoreId};

/// The seats of a full room. Otherwise it has one, because two would stop when either device leaves.
pub(super) const SEATS: u8 = 3;

pub(super) fn roster(status: &Status) -> &[SeatStatus] {
    status.seats.get(..status.cluster_size as usize).unwrap_or_default()
}

pub(super) fn seat_of(status: &Status, store: StoreId) -> Option<Seat> {
    roster(status).iter().find(|of| of.store == Some(store)).map(|of| of.seat)
}

/// The stores that keep a copy without claiming an existing seat, in the order of their arrival.
pub(super) fn standbys(status: &Status) -> impl Iterator<Item = &SeatStatus> {
    let is_standby =
        |of: &&SeatStatus| u32::from(of.seat.get()) > status.cluster_size && !status.seats_store(of.store);
    status.seats.iter().filter(is_standby)
}

pub(super) fn standby(status: &Status, store: StoreId) -> Option<&SeatStatus> {
    standbys(status).find(|of| of.store == Some(store))
}

/// The number of standbys ahead of a store, which need not be one yet.
pub(super) fn rank(status: &Status, store: StoreId) -> usize {
    standbys(status).take_while(|of| of.store != Some(store)).count()
}

pub(super) fn lost(status: &Status) -> Option<&SeatStatus> {
    roster(status).iter().find(|of| of.state == SeatState::Lost)
}

/// Whether standbys wait for both seats that a room of one lacks.
pub(super) fn can_grow(status: &Status) -> bool {
    standbys(status).filter(|of| of.seat.get() <= SEATS).count() == 2
}

/// One standby with a copy is enough: it forms a quorum with the first seat.
pub(super) fn grown(status: &Status) -> Option<NextRoster> {
    let is_ready = can_grow(status) && standbys(status).take(2).any(SeatStatus::has_copied);
    is_ready.then(|| NextRoster::resized(status, SEATS))
}

/// The store that has held its seat longest, among those that are up and `eligible`.
pub(super) fn senior(status: &Status, eligible: &dyn Fn(StoreId) -> bool) -> Option<StoreId> {
    roster(status)
        .iter()
        .filter(|of| of.is_up() && of.store.is_some_and(eligible))
        .min_by_key(|of| of.since)?
        .store
}
