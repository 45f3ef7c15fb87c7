//! What a seat needs to continue a prefix watch.
//!
//! It travels as a [`Cursor`], whose boot number has spare bits. Clients route by its node, and start their listing
//! again when its incarnation changes.

use super::Cursor;
use crate::types::Incarnation;

/// Marks the cursors of a listing that began with a sync.
const SYNCED: u64 = 1 << 47;
const DELETIONS_SHIFT: u32 = 48;

/// See the [module](self).
#[derive(Clone, Copy, Default)]
pub(crate) struct Position {
    /// The number of the last change that the watcher has seen.
    pub(crate) change: u64,
    /// How often compaction had deleted changes when the listing began, modulo 2¹⁶.
    pub(crate) deletions: u16,
    /// Whether the seat synced before it began the listing.
    pub(crate) is_synced: bool,
}

impl Position {
    pub(crate) fn to_wire(self, issuer: Incarnation) -> Cursor {
        let boot = issuer.boot.wrapping_add(u64::from(self.deletions) << DELETIONS_SHIFT);
        let boot = if self.is_synced { boot | SYNCED } else { boot };
        Cursor { incarnation: Incarnation { boot, ..issuer }, number: self.change }
    }

    /// Returns `None` if another process has issued the cursor.
    pub(crate) fn from_wire(cursor: Cursor, me: Incarnation) -> Option<Self> {
        let boot = cursor.incarnation.boot;
        let deletions = (boot >> DELETIONS_SHIFT).wrapping_sub(me.boot >> DELETIONS_SHIFT) as u16;
        let position = Self { change: cursor.number, deletions, is_synced: boot & SYNCED != 0 };
        (position.to_wire(me) == cursor).then_some(position)
    }
}
