//! A custom `Storage` that keeps all records in one file, and replaces the file for each batch.
//!
//! This is slow with many records, but it meets the contract: a batch is atomic, it is durable when `apply` succeeds,
//! and a reopened store rejects batches from an earlier opening.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use futures::executor::LocalPool;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::SystemTimer;
use paxoskv_core::storage::{Batch, Loaded, Record, StorageError};
use paxoskv_core::{Cluster, Opening, Storage};

type Records = BTreeMap<Vec<u8>, Vec<u8>>;

struct FileStorage {
    folder: PathBuf,
    opening: Opening,
    records: Records,
    /// Held while this storage exists, so that no other process can open the same directory.
    lock: Option<File>,
}

impl FileStorage {
    fn new(folder: PathBuf) -> Self {
        Self { folder, opening: Opening(0), records: Records::new(), lock: None }
    }

    fn read(&mut self) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;
        let lock = File::create(self.folder.join("lock"))?;
        lock.try_lock()?;
        self.lock = Some(lock);
        match fs::read(self.folder.join("store")) {
            Ok(bytes) => {
                let (opening, records) = ciborium::from_reader(bytes.as_slice()).map_err(io::Error::other)?;
                (self.opening, self.records) = (Opening(opening), records);
                Ok(())
            }
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(e) => Err(e),
        }
    }

    /// Syncs a new file, then atomically renames it over the old one.
    fn write(&self) -> io::Result<()> {
        let mut bytes = Vec::new();
        ciborium::into_writer(&(self.opening.0, &self.records), &mut bytes).map_err(io::Error::other)?;
        let mut file = File::create(self.folder.join("store.new"))?;
        file.write_all(&bytes)?;
        file.sync_all()?;
        fs::rename(self.folder.join("store.new"), self.folder.join("store"))?;
        File::open(&self.folder)?.sync_all()
    }
}

fn failed(error: io::Error) -> StorageError {
    StorageError::Failed(error.to_string())
}

// These methods block the executor during disk I/O. A production implementation would use a separate thread.
impl Storage for FileStorage {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        self.read().map_err(failed)?;
        // The new opening number must be durable before the seat can act on any record.
        self.opening = self.opening.next();
        self.write().map_err(failed)?;
        let records =
            self.records.iter().map(|(key, value)| Record { key: key.clone(), value: value.clone() });
        Ok(Loaded { opening: self.opening, records: records.collect() })
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        if batch.opening != self.opening {
            return Err(StorageError::TakenOver { found: self.opening, expected: batch.opening });
        }
        if batch.puts.is_empty() && batch.removes.is_empty() {
            return Ok(()); // an empty batch only checks the opening, which cannot change while the lock is held
        }
        self.records.extend(batch.puts.into_iter().map(|record| (record.key, record.value)));
        batch.removes.iter().for_each(|key| drop(self.records.remove(key)));
        self.write().map_err(failed)
    }
}

/// Starts a node in a directory, puts a value and stops. Returns the chosen value.
fn run(folder: PathBuf, value: &str) -> Result<String, Box<dyn Error>> {
    let (cluster, driver) = Cluster::builder("demo")
        .cluster_size(1)
        .seat(1)
        .storage(FileStorage::new(folder))
        .timer(SystemTimer::new())
        .entropy([7; 32]) // use a real random source in production
        .build()?;
    let mut pool = LocalPool::new();
    let node = pool.spawner().spawn_local_with_handle(driver)?;
    pool.run_until(async {
        let chosen = cluster.put("colour", value).await?;
        cluster.leave().await;
        node.await?;
        Ok(chosen.value()?)
    })
}

fn main() {
    if let Err(error) = demonstrate() {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

pub(crate) fn demonstrate() -> Result<(), Box<dyn Error>> {
    let folder = std::env::temp_dir().join(format!("paxoskv-own-storage-{}", std::process::id()));
    let first = run(folder.clone(), "blue")?;
    // After a restart, the key still has the first value.
    let second = run(folder.clone(), "green")?;
    println!("{first}, and after a restart {second}");
    assert_eq!((first.as_str(), second.as_str()), ("blue", "blue"));
    fs::remove_dir_all(folder)?;
    Ok(())
}
