//! In-memory storage.

use std::hash::BuildHasher;
use std::sync::{Arc, Mutex, PoisonError};

use hashbrown::{DefaultHashBuilder, HashTable};

use crate::sorted::Gather;
use crate::storage::{Batch, Loaded, Record, Storage, StorageError};
use crate::types::Opening;

/// An in-memory store. Clones share the data, which lives until the last clone is dropped.
///
/// A node that restarts with a new `MemoryStorage` has lost its votes. It counts as a different store, so the cluster
/// refuses it in its old seat until the old store is replaced.
#[derive(Clone, Debug, Default)]
pub struct MemoryStorage(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    opening: Opening,
    records: HashTable<Packed>,
    hasher: DefaultHashBuilder,
}

/// A record in one allocation.
#[derive(Debug)]
struct Packed {
    /// The key's hash, so that the table can grow without reading any key.
    hash: u32,
    key_len: u32,
    /// The key, followed by the value.
    bytes: Box<[u8]>,
}

impl Packed {
    fn split(&self) -> (&[u8], &[u8]) {
        self.bytes.split_at(self.key_len as usize)
    }
}

impl State {
    /// Writes a record, or removes it if there is no value.
    fn set(&mut self, key: &[u8], value: Option<&[u8]>) {
        let hash = self.hasher.hash_one(key) as u32;
        // The table uses both the lowest and the highest bits.
        let widen = |hash: u32| u64::from(hash) * 0x1_0000_0001;
        let is_it = |record: &Packed| record.hash == hash && record.split().0 == key;
        if let Some(value) = value {
            let record = Packed { hash, key_len: key.len() as u32, bytes: [key, value].concat().into() };
            self.records.entry(widen(hash), is_it, |record| widen(record.hash)).insert(record);
        } else if let Ok(found) = self.records.find_entry(widen(hash), is_it) {
            found.remove();
        }
    }
}

impl MemoryStorage {
    /// Creates an empty store.
    pub fn new() -> Self {
        Self::default()
    }
}

impl Storage for MemoryStorage {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.opening = state.opening.next();
        let records = state.records.iter().map(Packed::split);
        let mut records =
            records.map(|(key, value)| Record { key: key.to_vec(), value: value.to_vec() }).gather();
        // Sort, so that restarts are deterministic.
        records.sort_unstable_by(|one, other| one.key.cmp(&other.key));
        Ok(Loaded { opening: state.opening, records })
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if state.opening != batch.opening {
            return Err(StorageError::TakenOver { found: state.opening, expected: batch.opening });
        }
        batch.puts.iter().for_each(|record| state.set(&record.key, Some(&record.value)));
        batch.removes.iter().for_each(|key| state.set(key, None));
        Ok(())
    }
}
