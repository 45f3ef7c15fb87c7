//! What a compaction lets stores drop besides vacant keys.
// See `docs/internals/protocol.md#retiring-pages-and-rosters`.

use super::{Epoch, KeyId};
use crate::codec::wire_struct;

/// The last field of a roster that keeps the seats.
pub(crate) struct Retired {
    /// The rosters that end this epoch and all later ones, up to this roster, have the same seats and no higher floor.
    pub(crate) since: Epoch,
    /// All leases on these pages end with the epoch.
    pub(crate) pages: Vec<KeyId>,
}

wire_struct!(Retired { since, pages });
