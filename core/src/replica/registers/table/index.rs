//! Finds a key's slot by hash, and iterates over keys in listing order.

use hashbrown::HashTable;

use crate::replica::runtime::Slot;
use crate::sorted::Map;
use crate::types::KeyId;

#[derive(Clone, Default)]
pub(super) struct Index {
    by_hash: ByHash,
    by_key: Map<Ordered, Slot>,
}

/// A key, preceded by its first 8 bytes as an integer. Most keys differ there, and integers compare faster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Ordered(u64, KeyId);

impl Ordered {
    fn new(id: &KeyId) -> Self {
        let start = id.bytes().iter().chain(&[0; 8]).take(8);
        Self(start.fold(0, |number, byte| number << 8 | u64::from(*byte)), id.clone())
    }
}

impl Index {
    /// The slot with this hash for which `is_match` returns true.
    pub(super) fn find(&self, hash: u64, is_match: impl Fn(Slot) -> bool) -> Option<Slot> {
        self.by_hash.find(hash as u32, is_match)
    }

    pub(super) fn insert(&mut self, hash: u64, id: &KeyId, slot: Slot) {
        self.by_hash.insert(hash as u32, slot);
        self.by_key.insert(Ordered::new(id), slot);
    }

    pub(super) fn reserve(&mut self, keys: usize) {
        self.by_hash.reserve(keys);
    }

    /// Inserts a key by hash only. It is missing from listings until [`order`](Self::order) is called.
    pub(super) fn load(&mut self, hash: u64, slot: Slot) {
        self.by_hash.insert(hash as u32, slot);
    }

    /// Builds the listing order in bulk, which is much faster than inserting each key.
    pub(super) fn order<'a>(&mut self, all: impl Iterator<Item = (&'a KeyId, Slot)>) {
        self.by_key = all.map(|(id, slot)| (Ordered::new(id), slot)).collect();
    }

    pub(super) fn remove(&mut self, hash: u64, id: &KeyId, slot: Slot) {
        self.by_hash.remove(hash as u32, slot);
        self.by_key.remove(&Ordered::new(id));
    }

    /// All keys, in listing order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&KeyId, Slot)> {
        self.by_key.iter().map(|(ordered, slot)| (&ordered.1, *slot))
    }

    /// The keys from `id` onwards, in listing order.
    pub(super) fn from(&self, id: &KeyId) -> impl Iterator<Item = (&KeyId, Slot)> {
        self.by_key.range(Ordered::new(id)..).map(|(ordered, slot)| (&ordered.1, *slot))
    }
}

/// Slots with 32 bits of their keys' hashes, so that growing the table does not read the keys.
#[derive(Clone, Default)]
struct ByHash(HashTable<(u32, Slot)>);

/// Expands a hash to 64 bits, because the table uses both the highest and the lowest bits.
fn spread(hash: u32) -> u64 {
    u64::from(hash).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

impl ByHash {
    fn find(&self, hash: u32, is_match: impl Fn(Slot) -> bool) -> Option<Slot> {
        let found = self.0.find(spread(hash), |(at, slot)| *at == hash && is_match(*slot));
        found.map(|(_, slot)| *slot)
    }

    fn reserve(&mut self, slots: usize) {
        self.0.reserve(slots, |(hash, _)| spread(*hash));
    }

    fn insert(&mut self, hash: u32, slot: Slot) {
        self.0.insert_unique(spread(hash), (hash, slot), |(hash, _)| spread(*hash));
    }

    fn remove(&mut self, hash: u32, slot: Slot) {
        if let Ok(entry) = self.0.find_entry(spread(hash), |(_, at)| *at == slot) {
            entry.remove();
        }
    }
}
