//! The storage: a log of [entries](crate::entries) on a disk of JavaScript's.
//!
//! A batch is one entry, since a browser's database takes long for records, not for bytes. A log that is much longer than its records is
//! rewritten, while the store is open and when it is opened.

use js_sys::{Array, Promise, Uint8Array};
use paxoskv_core::Opening;
use paxoskv_core::storage::{Batch, Loaded, Record, Storage, StorageError};
use sha2::{Digest, Sha256};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use crate::entries::{self, Records};

/// An open log is rewritten once it has grown by so many times its length after the last rewrite, and by so many bytes.
const GROWTH: usize = 4;
const LEAST: usize = 8 << 20;
/// When it is opened, a log is rewritten where it is twice as long as its records, and longer by this.
const LEAST_AT_OPENING: usize = 64 << 10;

#[wasm_bindgen]
extern "C" {
    /// Keeps entries. Its promises are rejected with errors whose `message` is for people.
    pub type Disk;

    /// Resolves to the number of this opening, once that is durable. From then on no earlier opening can write.
    #[wasm_bindgen(method)]
    fn open(this: &Disk) -> Promise;
    /// Resolves to all entries.
    #[wasm_bindgen(method)]
    fn read(this: &Disk) -> Promise;
    /// Adds entries, or puts them in the place of all: durably, all or none, and only if there is no later opening. That is checked also
    /// where there are no entries.
    #[wasm_bindgen(method)]
    fn write(this: &Disk, entries: Array, replace: bool) -> Promise;

    type Failure;

    #[wasm_bindgen(method, getter)]
    fn message(this: &Failure) -> Option<String>;
}

/// The checksum of a value that a disk keeps under a key: 8 bytes of SHA-256.
#[wasm_bindgen]
pub fn checksum(key: &[u8], value: &[u8]) -> Vec<u8> {
    // The length keeps a byte from moving from the key's end to the value's start unnoticed.
    let hash = Sha256::new().chain_update((key.len() as u64).to_le_bytes()).chain_update(key);
    hash.chain_update(value).finalize()[..8].to_vec()
}

/// The store of one seat.
pub(crate) struct Log {
    disk: Disk,
    /// Its length after the last rewrite, and its growth since then, in bytes.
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

    /// Reads the log, and rewrites it if that is worth it.
    async fn load(&mut self) -> Result<Vec<Record>, StorageError> {
        let (mut records, mut length) = (Records::default(), 0);
        for entry in done(self.disk.read()).await?.unchecked_into::<Array>() {
            let entry = entry.unchecked_into::<Uint8Array>().to_vec();
            length += entry.len();
            records
                .apply(&entry)
                .ok_or_else(|| StorageError::Failed("this seat's store has another format".into()))?;
        }
        let records = records.into_vec();
        let dense = records.iter().map(entries::length).sum();
        if length > 2 * dense + LEAST_AT_OPENING {
            done(self.write(&records, &[], true)).await?;
            length = dense;
        }
        self.dense = length;
        Ok(records)
    }

    fn write(&mut self, puts: &[Record], removes: &[Vec<u8>], replace: bool) -> Promise {
        let all = Array::new();
        for entry in entries::write(puts, removes) {
            self.grown += entry.len();
            all.push(&Uint8Array::from(entry.as_slice()));
        }
        self.grown = if replace { 0 } else { self.grown };
        self.disk.write(all, replace)
    }
}

impl Storage for Log {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        let opening = Opening(done(self.disk.open()).await?.as_f64().unwrap_or_default() as u64);
        Ok(Loaded { opening, records: self.load().await? })
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        done(self.write(&batch.puts, &batch.removes, false)).await?;
        if self.grown > (GROWTH * self.dense).max(LEAST) {
            // A log that stays long does no harm, and it is tried again later. If there is a later opening, the next batch fails.
            self.grown = 0;
            self.load().await.ok();
        }
        Ok(())
    }
}
