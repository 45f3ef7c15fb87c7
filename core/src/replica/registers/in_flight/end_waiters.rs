//! Which attempts wait for the end of which lease.

use crate::replica::registers::stored::table::Records;
use crate::replica::runtime::Slot;
use crate::sorted::Table;

/// For each end register, the keys whose attempts wait for its decision. An end register with waiters is pinned.
#[derive(Clone, Default)]
pub(in super::super) struct EndWaiters(Table<Slot, Vec<Slot>>);

impl EndWaiters {
    pub(in super::super) fn of(&self, end: Slot) -> &[Slot] {
        self.0.get(&end).map_or(&[], Vec::as_slice)
    }

    pub(in super::super) fn add(&mut self, records: &mut Records, end: Slot, waiter: Slot) {
        let waiters = self.0.entry(end).or_default();
        if waiters.is_empty() {
            records.pin(end);
        }
        waiters.push(waiter);
    }

    /// Removes one waiter, and closes the end register.
    pub(in super::super) fn remove(&mut self, records: &mut Records, end: Slot, waiter: Slot) {
        if let Some(waiters) = self.0.get_mut(&end) {
            waiters.retain(|other| *other != waiter);
            if waiters.is_empty() {
                self.take(records, end);
            }
        }
        records.close(end);
    }

    /// Removes and returns all waiters. The end register stays open.
    pub(in super::super) fn take(&mut self, records: &mut Records, end: Slot) -> Vec<Slot> {
        self.0.remove(&end).inspect(|_| records.unpin(end)).unwrap_or_default()
    }
}
