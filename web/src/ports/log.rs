//! Storage as a log of [entries](crate::entries), persisted by JavaScript.
//!
//! A batch is normally written as one entry, because the cost of an IndexedDB write depends on the number of records
//! rather than their size. The log is rewritten when it is much larger than its live records, both on opening and while
//! in use.

use js_sys::{Array, Promise, Uint8Array};
use paxoskv_core::Opening;
use paxoskv_core::storage::{Batch, Capacity, Loaded, Record, Storage, StorageError};
use sha2::{Digest, Sha256};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use crate::entries::{self, Records};

/// An open log is rewritten once its growth exceeds both `GROWTH` times its live records and `LEAST` bytes.
/// The default quotas depend on this.
const GROWTH: usize = 2;
const LEAST: usize = 8 << 20;
/// On loading, a log is rewritten if it exceeds twice the size of its live records by more than this many bytes.
const LEAST_AT_OPENING: usize = 64 << 10;

#[wasm_bindgen]
extern "C" {
    /// Persists log entries. Its promises reject with errors whose `message` is shown to users.
    pub type Disk;

    /// Resolves to the new opening number once it is durable. Earlier openings can then no longer write.
    #[wasm_bindgen(method)]
    fn open(this: &Disk) -> Promise;
    /// Resolves to all entries.
    #[wasm_bindgen(method)]
    fn read(this: &Disk) -> Promise;
    /// Appends `entries`, or replaces the whole log if `replace` is set. The write is atomic and durable. It fails if
    /// the store has been opened again since, even if `entries` is empty.
    #[wasm_bindgen(method)]
    fn write(this: &Disk, entries: Array, replace: bool) -> Promise;
    /// The default quota in bytes, as last measured.
    #[wasm_bindgen(method)]
    fn quota(this: &Disk) -> u32;
    /// The largest store that fits in the data directory, in bytes, as last measured.
    #[wasm_bindgen(method)]
    fn capacity(this: &Disk) -> Option<f64>;
    /// The same if the store had the disk to itself.
    #[wasm_bindgen(method, getter)]
    fn ceiling(this: &Disk) -> Option<f64>;
    /// Whether nobody else can open the store.
    #[wasm_bindgen(method, getter, js_name = isExclusive)]
    fn is_exclusive(this: &Disk) -> bool;
    /// Whether the store drops outdated records without being asked.
    #[wasm_bindgen(method, getter, js_name = rewritesItself)]
    fn rewrites_itself(this: &Disk) -> bool;

    type Failure;

    #[wasm_bindgen(method, getter)]
    fn message(this: &Failure) -> Option<String>;
}

/// Returns the checksum of a stored value and its key: the first 8 bytes of a SHA-256 hash.
#[cfg_attr(not(feature = "library"), wasm_bindgen)]
pub fn checksum(key: &[u8], value: &[u8]) -> Vec<u8> {
    // Hashing the length makes the boundary between key and value unambiguous.
    let hash = Sha256::new().chain_update((key.len() as u64).to_le_bytes()).chain_update(key);
    hash.chain_update(value).finalize()[..8].to_vec()
}

/// The store of one seat.
pub(crate) struct Log {
    disk: Disk,
    /// The size of the live records at the last load, and the log's growth since then, in bytes.
    dense: usize,
    grown: usize,
}

async fn done(promise: Promise) -> Result<JsValue, StorageError> {
    let failed = |error: JsValue| error.unchecked_ref::<Failure>().message().unwrap_or_default();
    JsFuture::from(promise).await.map_err(|error| StorageError::Failed(failed(error)))
}

impl Log {
    pub(crate) fn new(disk: Disk) -> Self {
        Self { disk, dense: 0, grown: 0 }
    }

    /// Reads the log, and rewrites it if that saves enough space.
    async fn load(&mut self) -> Result<Vec<Record>, StorageError> {
        let (mut records, mut length) = (Records::default(), 0);
        for entry in done(self.disk.read()).await?.unchecked_into::<Array>() {
            let entry = entry.unchecked_into::<Uint8Array>().to_vec();
            length += entry.len();
            records
                .apply(&entry)
                .ok_or_else(|| StorageError::Failed("this seat's store has an unknown format".into()))?;
        }
        let records = records.into_vec();
        let dense = records.iter().map(entries::length).sum();
        if length > 2 * dense + LEAST_AT_OPENING {
            done(self.write(&records, &[], true)).await?;
        }
        self.dense = dense;
        Ok(records)
    }

    fn write(&mut self, puts: &[Record], removes: &[Vec<u8>], replace: bool) -> Promise {
        let all = Array::new();
        for entry in entries::write(puts, removes) {
            self.grown = self.grown.saturating_add(entry.len());
            all.push(&Uint8Array::from(entry.as_slice()));
        }
        self.grown = if replace { 0 } else { self.grown };
        self.disk.write(all, replace)
    }
}

impl Storage for Log {
    fn is_exclusive(&self) -> bool {
        self.disk.is_exclusive()
    }

    fn default_quota(&self) -> u64 {
        self.disk.quota().into()
    }

    fn max_quota(&self) -> Option<Capacity> {
        self.disk.capacity().map(|bytes| Capacity::Disk { bytes: bytes as u64 })
    }

    fn highest_quota(&self, configured: Option<u64>) -> Option<u64> {
        Some((self.disk.ceiling()? as u64).min(configured.unwrap_or_else(|| self.default_quota())))
    }

    async fn open(&mut self) -> Result<Loaded, StorageError> {
        let opening = Opening(done(self.disk.open()).await?.as_f64().unwrap_or_default() as u64);
        Ok(Loaded { opening, records: self.load().await? })
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        done(self.write(&batch.puts, &batch.removes, false)).await?;
        if self.grown > (GROWTH * self.dense).max(LEAST) && !self.disk.rewrites_itself() {
            // A failed rewrite is harmless and is retried later. If the store was opened again, the next batch fails.
            self.grown = 0;
            self.load().await.ok();
        }
        Ok(())
    }
}
