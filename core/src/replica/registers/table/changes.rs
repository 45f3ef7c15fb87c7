//! A log of key changes, numbered in the order in which this store learned of them. It serves seats that missed
//! changes, and watches of many keys.
//!
//! Only a key's latest change counts, and the key's record holds its number. Superseded changes stay in the log until
//! they make up half of it.

use crate::replica::runtime::Slot;
use crate::sorted::sort_by;

#[derive(Clone, Default)]
pub(super) struct Changes {
    /// Sorted by number. Includes superseded changes.
    all: Vec<(u64, Slot)>,
    /// The highest number assigned so far.
    last: u64,
    /// The number of items in `all` that are not superseded.
    current: usize,
}

/// This many superseded changes are never worth a cleanup.
const CLEANUP_SLACK: usize = 64;

impl Changes {
    /// The number of the last change.
    pub(super) fn last(&self) -> u64 {
        self.last
    }

    /// Loads changes that already have numbers, in any order.
    pub(super) fn load(&mut self, mut all: Vec<(u64, Slot)>) {
        sort_by(&mut all, Ord::cmp);
        self.last = self.last.max(all.last().map_or(0, |(number, _)| *number));
        self.current = all.len();
        self.all = all;
    }

    /// Ensures that new numbers exceed `last`, even if the changes up to it have been compacted.
    pub(super) fn begin_after(&mut self, last: u64) {
        self.last = self.last.max(last);
    }

    /// Accounts for the removal of a key and its latest change.
    pub(super) fn forget(&mut self) {
        self.current = self.current.saturating_sub(1);
    }

    /// Appends a change and returns its number. `before` is the number of the key's previous change, or 0. `is_current`
    /// returns whether a change is its key's latest.
    pub(super) fn add(&mut self, slot: Slot, before: u64, is_current: impl Fn(&(u64, Slot)) -> bool) -> u64 {
        self.current += usize::from(before == 0);
        if self.all.len() > 2 * self.current + CLEANUP_SLACK {
            self.all.retain(|change| change.0 != before && is_current(change));
        }
        self.last = self.last.saturating_add(1);
        self.all.push((self.last, slot));
        self.last
    }

    /// The changes after `number`, including superseded ones.
    pub(super) fn after(&self, number: u64) -> &[(u64, Slot)] {
        let start = self.all.partition_point(|(at, _)| *at <= number);
        self.all.get(start..).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sorted::Map;

    #[test]
    fn keeps_the_latest_change_of_each_key_in_bounded_space() {
        let (mut changes, mut numbers) = (Changes::default(), Map::new());
        for n in 0..10_000 {
            let slot = Slot::new(n * n % 100);
            let before = numbers.get(&slot).copied().unwrap_or(0);
            let number = changes.add(slot, before, |(at, slot)| numbers.get(slot) == Some(at));
            numbers.insert(slot, number);
            assert!(changes.all.len() <= 2 * numbers.len() + CLEANUP_SLACK + 1);
        }
        let current = changes.after(0).iter().filter(|(at, slot)| numbers.get(slot) == Some(at));
        assert_eq!(current.count(), numbers.len());
        assert_eq!(changes.after(9_998).len(), 2);
        assert!(changes.after(changes.last()).is_empty());
    }
}
