//! Keeps the store's size up to date.

use super::held::Held;
use super::records::Records;
use crate::replica::policy::size::row_size;
use crate::replica::runtime::Slot;
use crate::types::{Entry, KeyId, SESSIONS};

impl Records {
    /// Updates the store's size after a record's entries have changed.
    pub(super) fn recount(&mut self, slot: Slot) {
        self.count(slot, held_size);
    }

    /// Call this when a system key's entry has just been learned.
    pub(super) fn count_learned(&mut self, slot: Slot) {
        if let Some(record) = self.slots.get(slot) {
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

    /// Call this before a record is removed.
    pub(super) fn uncount(&mut self, slot: Slot) {
        self.count(slot, |_, _| 0);
    }

    fn count(&mut self, slot: Slot, size: fn(&KeyId, &Held) -> u32) {
        let Some(record) = self.slots.get_mut(slot) else { return };
        let after = size(&record.id, &record.held);
        let before = std::mem::replace(&mut record.size, after);
        if !record.id.is_in(SESSIONS) {
            return self.size.replace(&record.id, before, after);
        }
        // A vacant row stays what it was. One that is loaded vacant may have been a key's, so it must not block locks.
        let was_of_key = before == 0 || self.key_sessions.contains(slot);
        let is_of_key = record.held.entry().map_or(was_of_key, Entry::is_state_of_key_session);
        self.key_sessions.set(slot, is_of_key);
        for (is_of_key, before, after) in [(was_of_key, before, 0), (is_of_key, 0, after)] {
            match is_of_key {
                true => self.size.replace_key_session(before, after),
                false => self.size.replace(&record.id, before, after),
            }
        }
    }
}

/// A row has two entries during a swap. Only one will stay, so the larger one counts.
fn held_size(id: &KeyId, held: &Held) -> u32 {
    match (held.newest_learned(), held.accepted().map(|(_, entry)| entry)) {
        (entry, None) | (None, entry) => row_size(id, entry),
        (learned, accepted) => row_size(id, learned).max(row_size(id, accepted)),
    }
}
