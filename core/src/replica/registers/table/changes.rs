//! Changes of keys, numbered in the order in which this store came to know of them: for seats that missed them, and for
//! watchers of many keys.
//!
//! Of each key only the last change counts, and the key's record has its number. Places of earlier ones are left here until
//! they are half of all.

use crate::replica::runtime::Slot;
use crate::sorted::sort_by;

#[derive(Clone, Default)]
pub(super) struct Changes {
    /// In the order of their numbers.
    all: Vec<(u64, Slot)>,
    /// The number of the last one.
    last: u64,
    /// How many of them are their keys' last ones.
    current: usize,
}

/// So many places of earlier changes are never worth clearing away.
const FEW: usize = 64;

impl Changes {
    /// The number of the last change.
    pub(super) fn last(&self) -> u64 {
        self.last
    }

    /// Takes in changes that were numbered before, in any order.
    pub(super) fn load(&mut self, mut all: Vec<(u64, Slot)>) {
        sort_by(&mut all, Ord::cmp);
        self.last = self.last.max(all.last().map_or(0, |(number, _)| *number));
        self.current = all.len();
        self.all = all;
    }

    /// So many changes were numbered before, though they may be forgotten.
    pub(super) fn begin_after(&mut self, last: u64) {
        self.last = self.last.max(last);
    }

    /// A key and its last change are forgotten.
    pub(super) fn forget(&mut self) {
        self.current = self.current.saturating_sub(1);
    }

    /// Numbers a change of a key. `before` is the number of the key's last one, 0 if there was none. `is_current` says
    /// whether a change is its key's last.
    pub(super) fn add(&mut self, slot: Slot, before: u64, is_current: impl Fn(&(u64, Slot)) -> bool) -> u64 {
        self.current += usize::from(before == 0);
        if self.all.len() > 2 * self.current + FEW {
            self.all.retain(|change| change.0 != before && is_current(change));
        }
        self.last = self.last.saturating_add(1);
        self.all.push((self.last, slot));
        self.last
    }

    /// What was numbered after that, earlier changes of a key included.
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
    fn each_key_is_there_with_its_last_change_and_room_is_bounded() {
        let (mut changes, mut numbers) = (Changes::default(), Map::new());
        for n in 0..10_000 {
            let slot = Slot::new(n * n % 100);
            let before = numbers.get(&slot).copied().unwrap_or(0);
            let number = changes.add(slot, before, |(at, slot)| numbers.get(slot) == Some(at));
            numbers.insert(slot, number);
            assert!(changes.all.len() <= 2 * numbers.len() + FEW + 1);
        }
        let current = changes.after(0).iter().filter(|(at, slot)| numbers.get(slot) == Some(at));
        assert_eq!(current.count(), numbers.len());
        assert_eq!(changes.after(9_998).len(), 2);
        assert!(changes.after(changes.last()).is_empty());
    }
}
