//! What a node knows about its own store.

use super::{Seat, Status, StoreId};
use crate::codec::wire_struct;

/// A store's place in its cluster. A [`Status`] does not say which store is the node's own.
#[derive(Clone, Debug)]
pub(crate) struct StoreStatus {
    pub(crate) status: Status,
    pub(crate) store: StoreId,
    /// The seat for which the node runs.
    pub(crate) seat: Seat,
    /// Whether a roster has removed the store.
    pub(crate) is_removed: bool,
    /// Whether a quorum is known to vote under the latest roster.
    pub(crate) is_settled: bool,
    /// Whether the store has had all of the cluster's data at some time.
    pub(crate) has_copy: bool,
    /// The seats and standbys, by their numbers in `status`, that have answered a recent ping: one bit for each.
    pub(crate) responsive: u32,
    /// The stores that have announced that their devices leave, on links that were up since the last report.
    pub(crate) leaving: Vec<StoreId>,
    /// When the store was last known to be current, in milliseconds since 1970.
    pub(crate) current_at: Option<u64>,
    pub(crate) gathered: Gathered,
}

wire_struct!(StoreStatus {
    status,
    store,
    seat,
    is_removed,
    is_settled,
    has_copy,
    responsive,
    leaving,
    current_at,
    gathered
});

/// How far a recovery has got with merging other devices' stores into this one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Gathered {
    /// The number of linked stores.
    pub linked: u32,
    /// The number of those whose decisions this store has.
    pub merged: u32,
    /// This store's change number, which grows while data arrives.
    pub changes: u64,
}

wire_struct!(Gathered { linked, merged, changes });

impl StoreStatus {
    pub(crate) fn is_responsive(&self, store: StoreId) -> bool {
        self.status
            .seats
            .iter()
            .any(|of| of.store == Some(store) && self.responsive >> of.seat.get() & 1 == 1)
    }
}
