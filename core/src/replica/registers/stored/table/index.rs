//! Finds a key's slot by hash.

use std::hash::{BuildHasher, Hasher};

use foldhash::SharedSeed;
use foldhash::fast::{FoldHasher, RandomState};
use hashbrown::HashTable;

use crate::replica::runtime::Slot;

/// A hash table moves all its items when it grows, and the seat answers nothing meanwhile. So an index of this many
/// keys is split into [`SHARDS`] tables, which grow one at a time.
const SPLIT_AT: usize = 3_000;

const SHARDS: usize = 256;

#[derive(Clone)]
pub(super) struct Index {
    /// Slots with their keys' hashes, so that growing a table does not read the keys.
    shards: Vec<HashTable<(u32, Slot)>>,
    /// The hash function's two seeds. They affect only the layout of the tables, which nothing can observe.
    seed: u64,
    shared_seed: SharedSeed,
}

/// Expands a hash to 64 bits. A table uses both the highest and the lowest bits, so these must vary within a shard.
fn spread(hash: u32) -> u64 {
    u64::from(hash).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

impl Index {
    /// foldhash draws its own seeds from memory addresses. On WebAssembly those are the same in every run, so only
    /// `entropy` makes it unpredictable which keys collide.
    pub(super) fn new(entropy: u64) -> Self {
        let seed = RandomState::default().hash_one(0_u8) ^ entropy;
        Self { shards: vec![HashTable::new()], seed, shared_seed: SharedSeed::from_u64(seed) }
    }

    /// `id` has the [bytes](crate::types::KeyId::bytes) of a key.
    pub(super) fn hash(&self, id: &[u8]) -> u32 {
        // `hash_one` would spend another round on a length prefix.
        let mut hasher = FoldHasher::with_seed(self.seed, &self.shared_seed);
        hasher.write(id);
        hasher.finish() as u32
    }

    /// The highest bits of a hash select its shard. Shards of equal size would all double at the same time, so the
    /// curve (x² + 2x) / 3 gives the first one twice as many keys as the last.
    fn shard(&self, hash: u32) -> usize {
        let x = u64::from(hash);
        let curved = (((x * x) >> u32::BITS) + 2 * x) / 3;
        ((curved * self.shards.len() as u64) >> u32::BITS) as usize
    }

    /// The slot with this hash for which `is_match` returns true.
    pub(super) fn find(&self, hash: u32, is_match: impl Fn(Slot) -> bool) -> Option<Slot> {
        let found =
            self.shards[self.shard(hash)].find(spread(hash), |(at, slot)| *at == hash && is_match(*slot));
        found.map(|(_, slot)| *slot)
    }

    pub(super) fn insert(&mut self, hash: u32, slot: Slot) {
        if matches!(&self.shards[..], [only] if only.len() >= SPLIT_AT) {
            let all = std::mem::replace(&mut self.shards, vec![HashTable::new(); SHARDS]);
            all.into_iter().flatten().for_each(|(hash, slot)| self.insert(hash, slot));
        }
        let shard = self.shard(hash);
        self.shards[shard].insert_unique(spread(hash), (hash, slot), |(hash, _)| spread(*hash));
    }

    pub(super) fn remove(&mut self, hash: u32, slot: Slot) {
        let shard = self.shard(hash);
        if let Ok(entry) = self.shards[shard].find_entry(spread(hash), |(_, at)| *at == slot) {
            entry.remove();
        }
    }
}
