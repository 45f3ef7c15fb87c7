//! Raising the floor without visiting every record.
//!
//! Only the *active* records move at once: those with a vote or a pin. Any other record without an entry reads as if
//! it had moved, and does so when it is next opened.
// See `docs/internals/protocol.md#compaction`.

use super::held::Held;
use super::records::{KeyRecord, Records};
use crate::replica::runtime::Slot;
use crate::types::Generation;

impl Records {
    /// Must follow whatever makes a record active. A record that is no longer active may stay marked for a while.
    pub(super) fn mark_if_active(&mut self, slot: Slot) {
        let is_active = self.get(slot).is_some_and(KeyRecord::is_active);
        self.active.set(slot, is_active);
    }

    /// The newest generation of a key that this store knows.
    pub(crate) fn generation_of(&self, record: &KeyRecord) -> Generation {
        if self.lags(record) { self.floor } else { record.held.generation() }
    }

    pub(super) fn move_to_floor(&mut self, slot: Slot) {
        let floor = self.floor;
        let Some(record) = self.get(slot).filter(|record| record.held.generation() < floor) else { return };
        if record.held.newest_learned().is_some() {
            self.survivors.set(slot, true);
        } else if self.lags(record)
            && let Some(record) = self.opened_mut(slot)
        {
            record.held = Held::vacant(floor);
        }
    }

    fn lags(&self, record: &KeyRecord) -> bool {
        record.held.generation() < self.floor && record.held.entry().is_none() && record.id.is_forgettable()
    }
}
