//! Where the record of a key is: by the key's hash, and in the order of listings.

use hashbrown::HashTable;

use crate::replica::runtime::Slot;
use crate::sorted::Map;
use crate::types::KeyId;

#[derive(Clone, Default)]
pub(super) struct Index {
    by_hash: ByHash,
    by_key: Map<Ordered, Slot>,
}

/// A key, after the number that its first bytes make: keys mostly differ there, and numbers are compared sooner.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Ordered(u64, KeyId);

impl Ordered {
    fn new(id: &KeyId) -> Self {
        let start = id.bytes().iter().chain(&[0; 8]).take(8);
        Self(start.fold(0, |number, byte| number << 8 | u64::from(*byte)), id.clone())
    }
}

impl Index {
    /// The slot that has this hash and is the one looked for.
    pub(super) fn find(&self, hash: u64, is_it: impl Fn(Slot) -> bool) -> Option<Slot> {
        self.by_hash.find(hash as u32, is_it)
    }

    pub(super) fn insert(&mut self, hash: u64, id: &KeyId, slot: Slot) {
        self.by_hash.insert(hash as u32, slot);
        self.by_key.insert(Ordered::new(id), slot);
    }

    /// So many keys are about to be taken in.
    pub(super) fn reserve(&mut self, keys: usize) {
        self.by_hash.reserve(keys);
    }

    /// Takes in a key that is not in the order of listings before [`order`](Self::order).
    pub(super) fn load(&mut self, hash: u64, slot: Slot) {
        self.by_hash.insert(hash as u32, slot);
    }

    /// Puts all keys into the order of listings: much faster than to find each one's place there.
    pub(super) fn order<'a>(&mut self, all: impl Iterator<Item = (&'a KeyId, Slot)>) {
        self.by_key = all.map(|(id, slot)| (Ordered::new(id), slot)).collect();
    }

    pub(super) fn remove(&mut self, hash: u64, id: &KeyId, slot: Slot) {
        self.by_hash.remove(hash as u32, slot);
        self.by_key.remove(&Ordered::new(id));
    }

    /// All keys, in the order of listings.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&KeyId, Slot)> {
        self.by_key.iter().map(|(ordered, slot)| (&ordered.1, *slot))
    }

    /// Keys from one on, in the order of listings.
    pub(super) fn from(&self, id: &KeyId) -> impl Iterator<Item = (&KeyId, Slot)> {
        self.by_key.range(Ordered::new(id)..).map(|(ordered, slot)| (&ordered.1, *slot))
    }
}

/// Slots by half of a hash, which spares looking at their keys when the table grows.
#[derive(Clone, Default)]
struct ByHash(HashTable<(u32, Slot)>);

/// The table wants 64 bits, and uses the first and the last.
fn spread(hash: u32) -> u64 {
    u64::from(hash).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

impl ByHash {
    fn find(&self, hash: u32, is_it: impl Fn(Slot) -> bool) -> Option<Slot> {
        let found = self.0.find(spread(hash), |(at, slot)| *at == hash && is_it(*slot));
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
