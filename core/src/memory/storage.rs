//! In-memory storage.

use std::sync::{Arc, Mutex, PoisonError};

use crate::sorted::{Gather, Table};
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
    records: Table<Vec<u8>, Vec<u8>>,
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
        let records = state.records.iter();
        let mut records =
            records.map(|(key, value)| Record { key: key.clone(), value: value.clone() }).gather();
        // Sort, so that restarts are deterministic.
        records.sort_unstable_by(|one, other| one.key.cmp(&other.key));
        Ok(Loaded { opening: state.opening, records })
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if state.opening != batch.opening {
            return Err(StorageError::TakenOver { found: state.opening, expected: batch.opening });
        }
        state.records.extend(batch.puts.into_iter().map(|record| (record.key, record.value)));
        for key in batch.removes {
            state.records.remove(&key);
        }
        Ok(())
    }
}
