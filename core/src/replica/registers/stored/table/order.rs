//! The keys in listing order.
//!
//! Puts are far more frequent than listings. So a new key is only appended to its group, which reads no other record,
//! and a listing sorts the keys that it wants from each group.

use super::groups::Groups;
use crate::replica::runtime::Slot;
use crate::sorted::{Gather, sort_by};
use crate::types::KeyId;

/// The number of keys in a full group. Larger groups are found faster, and slow down short listings.
const GROUP: usize = 512;

#[derive(Clone, Default)]
pub(super) struct Order(Groups<KeyId>);

type Keyed<'a> = (&'a KeyId, Slot);

fn with_keys<'a>(group: &[Slot], id_of: &dyn Fn(Slot) -> Option<&'a KeyId>) -> Vec<Keyed<'a>> {
    group.iter().filter_map(|slot| Some((id_of(*slot)?, *slot))).gather()
}

fn by_key(one: &Keyed<'_>, other: &Keyed<'_>) -> std::cmp::Ordering {
    one.0.cmp(other.0)
}

fn sorted<'a>(group: &[Slot], id_of: &dyn Fn(Slot) -> Option<&'a KeyId>) -> Vec<Keyed<'a>> {
    let mut keys = with_keys(group, id_of);
    sort_by(&mut keys, by_key);
    keys
}

/// The wanted keys of one group.
pub(crate) struct Selection<'a> {
    /// In listing order.
    pub(crate) keys: Vec<Keyed<'a>>,
    /// The number of the group's other keys.
    pub(crate) skipped: usize,
    /// The keys of later groups sort after this one, which need not exist. `None` in the last group.
    pub(crate) bound: Option<&'a KeyId>,
}

impl Order {
    /// Adds a key, and splits its group at the median if that is full. `id_of` must already know the slot.
    pub(super) fn insert<'a>(&mut self, id: &KeyId, slot: Slot, id_of: impl Fn(Slot) -> Option<&'a KeyId>) {
        let (_, group) = self.0.covering(id);
        group.push(slot);
        if group.len() < GROUP {
            return;
        }
        let mut keys = with_keys(group, &id_of);
        let middle = keys.len() / 2;
        keys.select_nth_unstable_by(middle, by_key);
        let mut lower = Vec::with_capacity(GROUP);
        group.clear();
        for (at, (_, slot)) in keys.iter().enumerate() {
            if at <= middle { lower.push(*slot) } else { group.push(*slot) }
        }
        self.0.add(keys[middle].0.clone(), lower);
    }

    pub(super) fn remove(&mut self, id: &KeyId, slot: Slot) {
        self.0.remove(id, slot);
    }

    /// The keys from `first` onwards, in listing order.
    pub(super) fn from<'a>(
        &self,
        first: KeyId,
        id_of: impl Fn(Slot) -> Option<&'a KeyId>,
    ) -> impl Iterator<Item = Keyed<'a>> {
        let groups = self.0.from(first.clone());
        groups.flat_map(move |(_, group)| sorted(group, &|slot| id_of(slot).filter(|id| **id >= first)))
    }

    /// Searches the group that covers `key`. Only the slots for which `wanted` returns a key are sorted.
    pub(super) fn select<'a>(
        &'a self,
        key: KeyId,
        wanted: &dyn Fn(Slot) -> Option<&'a KeyId>,
    ) -> Selection<'a> {
        let (bound, group) = self.0.from(key).next().map_or((None, &[][..]), |(bound, group)| (bound, group));
        let keys = sorted(group, wanted);
        Selection { skipped: group.len() - keys.len(), keys, bound }
    }
}
