//! The keys in listing order.
//!
//! Puts are far more frequent than listings. So a new key is only appended to its group, which reads no other record,
//! and a listing sorts each group as it reaches it.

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
        if cfg!(target_family = "wasm") {
            sort_by(&mut keys, by_key); // Less code.
        } else {
            keys.select_nth_unstable_by(middle, by_key);
        }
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
        self.0.from(first.clone()).flat_map(move |group| {
            let mut keys = with_keys(group, &|slot| id_of(slot).filter(|id| **id >= first));
            sort_by(&mut keys, by_key);
            keys
        })
    }
}
