//! Keeps the store's size up to date.

use super::held::Held;
use super::records::Records;
use crate::replica::policy::size::row_size;
use crate::replica::runtime::Slot;
use crate::types::KeyId;

impl Records {
    /// Updates the store's size after a record's entries have changed.
    pub(super) fn recount(&mut self, slot: Slot) {
        self.count(slot, held_size);
    }

    /// Call this when a record's entry has just been learned.
    pub(super) fn count_learned(&mut self, slot: Slot) {
        if let Some(record) = self.slots.get(slot).filter(|record| record.id.is_system()) {
            record
                .held
                .newest_learned()
                .into_iter()
                .for_each(|entry| self.size.record_learned(&record.id, entry));
        }
    }

    /// Stops counting an entry that has ended, so that its space is free before the next batch drops it.
    pub(super) fn count_as_vacant(&mut self, slot: Slot) {
        self.count(slot, |id, _| row_size(id, None));
    }

    fn count(&mut self, slot: Slot, size: fn(&KeyId, &Held) -> u32) {
        if let Some(record) = self.slots.get_mut(slot) {
            let after = size(&record.id, &record.held);
            self.size.replace(&record.id, std::mem::replace(&mut record.size, after), after);
        }
    }
}

/// A row has two entries during a swap. Only one will stay, so the larger one counts.
fn held_size(id: &KeyId, held: &Held) -> u32 {
    row_size(id, held.newest_learned()).max(row_size(id, held.accepted().map(|(_, entry)| entry)))
}
