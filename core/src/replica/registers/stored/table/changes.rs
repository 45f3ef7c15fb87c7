//! The keys in the order of their latest changes. This serves seats that missed changes, and watches of many keys.

use super::groups::Groups;
use crate::replica::runtime::Slot;

/// The number of keys in a full group. Changing a key scans the group of its previous change.
const GROUP: usize = 64;

#[derive(Clone, Default)]
pub(super) struct Changes {
    /// By change number, also within each group.
    groups: Groups<u64>,
    /// The number that was pushed last.
    highest: u64,
}

impl Changes {
    /// Appends a key that is not in the list. Numbers must not decrease.
    pub(super) fn push(&mut self, number: u64, slot: Slot) {
        debug_assert!(number >= self.highest, "a pull would miss this change");
        // A damaged store can repeat a number, and one number must not span two groups.
        if self.groups.last.len() >= GROUP && number > self.highest {
            let full = std::mem::replace(&mut self.groups.last, Vec::with_capacity(GROUP));
            self.groups.add(self.highest, full);
        }
        self.groups.last.push(slot);
        self.highest = number;
    }

    /// Removes a key's change. Number 0 means that it has none.
    pub(super) fn remove(&mut self, number: u64, slot: Slot) {
        if number > 0 {
            self.groups.remove(&number, slot);
        }
    }

    /// The keys whose latest change is after `number`.
    pub(super) fn after(&self, number: u64, change_of: impl Fn(Slot) -> u64) -> impl Iterator<Item = Slot> {
        let groups = self.groups.from(number).map(|(_, group)| group);
        groups
            .flat_map(move |group| &group[group.partition_point(|slot| change_of(*slot) <= number)..])
            .copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_the_latest_change_of_each_key_in_bounded_space() {
        let (mut changes, mut numbers) = (Changes::default(), [0; 2_003]);
        for number in 1..=10_000 {
            let at = (number * number) as usize % numbers.len();
            changes.remove(std::mem::replace(&mut numbers[at], number), Slot::new(at));
            changes.push(number, Slot::new(at));
        }
        assert!(changes.groups.from(0).map(|(_, group)| group.capacity()).sum::<usize>() < 2 * numbers.len());
        let change_of = |slot: Slot| numbers[slot.place()];
        let mut sorted = numbers;
        sorted.sort_unstable();
        for after in (9_400..=10_001).chain([0]) {
            let expected = sorted.iter().copied().filter(|number| *number > after);
            assert!(changes.after(after, change_of).map(change_of).eq(expected), "after {after}");
        }
    }

    #[test]
    fn keeps_keys_with_the_same_number() {
        let (mut changes, slots) = (Changes::default(), (0..3 * GROUP).map(Slot::new));
        slots.clone().for_each(|slot| changes.push(7, slot));
        assert!(changes.after(6, |_| 7).eq(slots));
    }
}
