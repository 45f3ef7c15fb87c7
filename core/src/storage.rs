//! The interface to durable storage: a map from bytes to bytes that is read once and written in batches.
//!
//! A seat's promises and votes must survive any crash, so the contract is strict. When [`apply`](Storage::apply)
//! succeeds, the whole batch must be on stable storage. When it fails, the seat stops voting until the store is opened
//! again.

use std::future::Future;

use crate::codec::{Malformed, Reader, Wire, Writer};
pub use crate::types::Capacity;
use crate::types::Opening;

/// A key-value pair in a store. Writing it replaces any record with the same key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The key, which is compared bytewise. At most 8 KiB.
    pub key: Vec<u8>,
    /// The value. At most the largest [`max_frame`](crate::Settings::max_frame) that any seat has had, in bytes.
    pub value: Vec<u8>,
}

impl Wire for Record {
    fn write(&self, w: &mut Writer) {
        w.array(2);
        w.bytes(&self.key);
        w.bytes(&self.value);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.array_of(2)?;
        Ok(Self { key: r.bytes()?.to_vec(), value: r.bytes()?.to_vec() })
    }
}

/// The contents of a store at the time it is opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Loaded {
    /// The number of this opening, which is 1 for a new store.
    pub opening: Opening,
    /// All records, in any order.
    pub records: Vec<Record>,
}

/// A set of changes that must become durable atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The opening that the store must be at, checked in the same transaction. If it differs, the batch must fail with
    /// [`StorageError::TakenOver`] and change nothing.
    pub opening: Opening,
    /// Records to write.
    pub puts: Vec<Record>,
    /// The keys of records to remove. Missing keys are ignored.
    pub removes: Vec<Vec<u8>>,
}

/// The error of a [`Storage`] operation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StorageError {
    /// Another process has opened the store since this one did.
    #[error(
        "another process has taken this store over (its opening counter is {found}, expected {expected})"
    )]
    TakenOver {
        /// The store's current opening.
        found: Opening,
        /// The opening at which this process opened the store.
        expected: Opening,
    },
    /// The store cannot be opened, because another process is using it.
    #[error("{0}")]
    InUse(String),
    /// The medium failed, is full, or does not contain a valid store.
    #[error("{0}")]
    Failed(String),
}

/// Durable storage for a seat's records.
///
/// ```
/// use std::collections::BTreeMap;
/// use paxoskv_core::storage::{Batch, Loaded, Record, Storage, StorageError};
/// use paxoskv_core::Opening;
///
/// /// A volatile store for experiments. A durable one would write to disk and sync before returning.
/// #[derive(Default)]
/// struct Volatile {
///     opening: Opening,
///     records: BTreeMap<Vec<u8>, Vec<u8>>,
/// }
///
/// impl Storage for Volatile {
///     async fn open(&mut self) -> Result<Loaded, StorageError> {
///         self.opening = self.opening.next();
///         let record = |(key, value): (&Vec<u8>, &Vec<u8>)| Record { key: key.clone(), value: value.clone() };
///         Ok(Loaded { opening: self.opening, records: self.records.iter().map(record).collect() })
///     }
///
///     async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
///         if batch.opening != self.opening {
///             return Err(StorageError::TakenOver { found: self.opening, expected: batch.opening });
///         }
///         self.records.extend(batch.puts.into_iter().map(|record| (record.key, record.value)));
///         batch.removes.iter().for_each(|key| drop(self.records.remove(key)));
///         Ok(())
///     }
/// }
/// ```
///
/// The example `own_storage` of `paxoskv-core` is an implementation that keeps its records in a file.
pub trait Storage {
    /// Opens the store: durably increments its opening and reads all records, **in one transaction**.
    ///
    /// Batches of earlier openings must fail from then on, so that the records read remain current. This is called
    /// once, before any batch is applied.
    fn open(&mut self) -> impl Future<Output = Result<Loaded, StorageError>>;

    /// Applies a batch atomically and durably. Batches are applied one at a time, in order.
    ///
    /// An empty batch only checks the opening and need not touch the disk. If no other process can open the store while
    /// this one has it open, an empty batch can succeed immediately.
    fn apply(&mut self, batch: Batch) -> impl Future<Output = Result<(), StorageError>>;

    /// Returns whether nobody else can open the store until this value is dropped, as under a file lock. It is called
    /// once, after [`open`](Self::open). The default is `false`.
    ///
    /// A seat with an exclusive store acknowledges heartbeats without waiting for a batch, so a slow disk ends no lock.
    /// **A wrong `true` can give a lock two holders**, because a replaced process would go on acknowledging them.
    fn is_exclusive(&self) -> bool {
        false
    }

    /// Returns the [quota](crate::Builder::quota) in bytes for a seat that sets none. It is called about once a second
    /// and must not block. The default is 2 GiB, or 256 MiB on 32-bit targets.
    ///
    /// A seat needs up to four times its quota in memory.
    fn default_quota(&self) -> u64 {
        if usize::BITS > 32 { 2 << 30 } else { 256 << 20 }
    }

    /// Returns the largest store that the machine can hold, if that is known. It caps any quota. It is called like
    /// [`default_quota`](Self::default_quota).
    ///
    /// If it falls, the cluster goes on while a quorum has room. A storage that is full should then let
    /// [`apply`](Self::apply) wait for space, because an error stops the seat.
    fn max_quota(&self) -> Option<Capacity> {
        None
    }

    /// Returns the quota in bytes that a seat with this [setting](crate::Builder::quota) would have if other programs
    /// freed their space. The cluster stays within it, so that the seat can catch up. It is called like
    /// [`default_quota`](Self::default_quota). With `None`, it is the highest quota since the seat started.
    fn highest_quota(&self, _configured: Option<u64>) -> Option<u64> {
        None
    }
}

/// The storage of an observer, which stores nothing. Applying a batch fails.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoStorage;

impl Storage for NoStorage {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        Ok(Loaded::default())
    }
    async fn apply(&mut self, _: Batch) -> Result<(), StorageError> {
        Err(StorageError::Failed("a seat needs storage: set it with Builder::storage".into()))
    }
}
