//! Slots in small groups, each of which covers a range of a sort key.
//!
//! The records already hold the sort keys. So only one bound is stored for each group, and a slot costs little more
//! than its four bytes. No operation moves more than one group, however many keys there are.

use crate::replica::runtime::Slot;
use crate::sorted::Map;

#[derive(Clone)]
pub(super) struct Groups<K> {
    /// By inclusive upper bound. None is empty.
    bounded: Map<K, Vec<Slot>>,
    /// The group above all bounds.
    pub(super) last: Vec<Slot>,
}

impl<K> Default for Groups<K> {
    fn default() -> Self {
        Self { bounded: Map::new(), last: Vec::new() }
    }
}

impl<K: Ord + Clone> Groups<K> {
    /// The group that covers `key`, and its bound.
    pub(super) fn covering(&mut self, key: &K) -> (Option<&K>, &mut Vec<Slot>) {
        match self.bounded.range_mut(key..).next() {
            Some((bound, group)) => (Some(bound), group),
            None => (None, &mut self.last),
        }
    }

    /// Adds a group. The caller has taken its slots from the group that covered `bound`.
    pub(super) fn add(&mut self, bound: K, group: Vec<Slot>) {
        self.bounded.insert(bound, group);
    }

    /// Removes a slot, and keeps the order of the others.
    pub(super) fn remove(&mut self, key: &K, slot: Slot) {
        let (bound, group) = self.covering(key);
        if let Some(at) = crate::replica::registers::expected(group.iter().rposition(|other| *other == slot))
        {
            group.remove(at);
        }
        match bound {
            Some(bound) if group.is_empty() => {
                let bound = bound.clone();
                self.bounded.remove(&bound);
            }
            Some(_) if group.len() < group.capacity() / 4 => *group = group.to_vec(),
            _ => {}
        }
    }

    /// The group that covers `key`, and all later ones, with their bounds.
    pub(super) fn from(&self, key: K) -> impl Iterator<Item = (Option<&K>, &Vec<Slot>)> {
        self.bounded.range(key..).map(|(bound, group)| (Some(bound), group)).chain([(None, &self.last)])
    }
}
