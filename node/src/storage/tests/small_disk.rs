//! The log on a disk that is only five times as large as its records.

use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::Arc;

use paxoskv_core::storage::StorageError;

use super::super::disk::{Disk, Folder, Output};
use super::super::log::Plan;
use super::super::space::Space;
use super::super::worker::Store;
use super::batch;

const CAPACITY: u64 = 2 << 20;

/// Fails to publish a file that has taken the directory beyond its capacity.
struct Small(Folder, PathBuf);

impl Disk for Small {
    fn space(&self) -> Space {
        let used = Space::of(&self.1).used;
        Space { free: CAPACITY.saturating_sub(used), used }
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        if self.space().used > CAPACITY {
            Err(io::ErrorKind::StorageFull.into())
        } else {
            self.0.rename(from, to)
        }
    }
    fn place(&self, name: &str) -> String {
        self.0.place(name)
    }
    fn names(&self) -> io::Result<Vec<String>> {
        self.0.names()
    }
    fn create(&self, name: &str) -> io::Result<Box<dyn Output>> {
        self.0.create(name)
    }
    fn open(&self, name: &str) -> io::Result<Box<dyn Output>> {
        self.0.open(name)
    }
    fn read(&self, name: &str) -> io::Result<Box<dyn Read + Send>> {
        self.0.read(name)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn sync_names(&self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_store_at_its_quota_takes_overwrites_and_restarts() -> Result<(), StorageError> {
    let (dir, value) = (tempfile::tempdir().expect("a directory"), vec![7; CAPACITY as usize / 5 / 16]);
    for batches in [100_u8].into_iter().chain([1; 20]) {
        let disk = Small(Folder::open(dir.path())?, dir.path().into());
        let mut store = Store::new(Arc::new(disk), Plan::default());
        let opening = store.open()?.opening;
        (0..batches).try_for_each(|n| store.apply(&batch(opening, &[(&[n % 16], &value)], &[])))?;
    }
    Ok(())
}
