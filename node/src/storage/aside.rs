//! Moves a store aside to make way for a new one.
//!
//! Files move one at a time, and a store that lacked its newest files would open and vote as if it had never written
//! them. The destination directory therefore has a temporary name until the move is complete. Opening the store
//! finishes any move that left this name behind.

use std::path::{Path, PathBuf};
use std::{fs, io};

use paxoskv_core::storage::StorageError;

use super::disk::{sync_folder, unfinished};
use super::names::Name;
use super::read::failed;

/// The reason why a store is [set aside](super::LogStorage::set_aside).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aside {
    /// The store was removed from its seat. It moves to the subdirectory `taken-out`.
    ///
    /// A node that finds this subdirectory does not bootstrap a cluster, because one already exists.
    TakenOut,
    /// The store never had a seat. It moves to the subdirectory `unused`.
    Unused,
}

impl Aside {
    fn name(self) -> &'static str {
        match self {
            Self::TakenOut => "taken-out",
            Self::Unused => "unused",
        }
    }

    /// Returns the directory that the store in `dir` is moved to.
    pub fn folder(self, dir: &Path) -> PathBuf {
        dir.join(self.name())
    }

    fn unfinished(self, dir: &Path) -> PathBuf {
        dir.join(unfinished(self.name()))
    }

    /// Durably marks the move as started. The store in `dir` never opens again unless the move is cancelled.
    pub(super) fn begin(self, dir: &Path) -> Result<(), StorageError> {
        fs::create_dir_all(self.unfinished(dir)).and_then(|()| sync_folder(dir)).map_err(not_moved(dir))
    }

    /// Cancels the move. The caller must have held the directory lock since `begin`, so that no file has moved.
    pub(super) fn call_off(self, dir: &Path) -> Result<(), StorageError> {
        let kept = fs::remove_dir(self.unfinished(dir)).and_then(|()| sync_folder(dir));
        kept.map_err(|error| failed("finish", &dir.display().to_string(), &error))
    }

    fn move_files(self, dir: &Path) -> io::Result<()> {
        let (unfinished, folder) = (self.unfinished(dir), self.folder(dir));
        for entry in fs::read_dir(dir)? {
            let name = entry?.file_name();
            if Name::parse(&name.to_string_lossy()).is_some() {
                fs::rename(dir.join(&name), unfinished.join(&name))?;
            }
        }
        if folder.exists() {
            fs::remove_dir_all(&folder)?;
        }
        sync_folder(&unfinished)?;
        sync_folder(dir)?;
        fs::rename(unfinished, folder)?;
        sync_folder(dir)
    }
}

/// The unfinished move in `dir`, if any.
pub(super) fn under_way(dir: &Path) -> Option<Aside> {
    [Aside::TakenOut, Aside::Unused].into_iter().find(|why| why.unfinished(dir).exists())
}

/// Finishes an unfinished move, if any. The caller must hold the directory lock.
pub(super) fn finish(dir: &Path) -> Result<(), StorageError> {
    under_way(dir).map_or(Ok(()), |why| why.move_files(dir).map_err(not_moved(dir)))
}

fn not_moved(dir: &Path) -> impl Fn(io::Error) -> StorageError {
    move |error| failed("set aside", &dir.display().to_string(), &error)
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;
    use paxoskv_core::Storage;
    use paxoskv_core::storage::{Batch, Record};

    use super::super::LogStorage;
    use super::*;

    #[test]
    fn a_store_that_was_made_by_half_is_none() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        // Each record fills a batch.
        let records = || (0..3).map(|n| Record { key: vec![n], value: vec![n; 1 << 20] });
        let interrupted = records().inspect(|record| assert!(record.key != [2], "the process crashes"));
        std::panic::catch_unwind(|| block_on(LogStorage::create(dir, interrupted.map(Ok)))).unwrap_err();
        assert!(!LogStorage::exists(dir) && LogStorage::open(dir).is_err());
        block_on(LogStorage::create(dir, records().map(Ok))).unwrap();
        assert!(!Aside::Unused.folder(dir).exists());
        assert_eq!(block_on(LogStorage::open(dir).unwrap().open()).unwrap().records.len(), 3);
    }

    /// Counterexample: after a crash during the move, the remaining files open without the seal and the last votes.
    #[tokio::test]
    async fn a_store_that_was_moved_by_half_does_not_open() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        for vote in 1..=2 {
            let mut storage = LogStorage::open(dir).unwrap();
            let opening = storage.open().await.unwrap().opening;
            let puts = vec![Record { key: vec![1], value: vec![vote] }];
            storage.apply(Batch { opening, puts, removes: Vec::new() }).await.unwrap();
        }
        // Simulate a crash after moving only the files of the second opening.
        Aside::TakenOut.begin(dir).unwrap();
        for name in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name()) {
            if name.to_string_lossy().starts_with("store-000002") {
                fs::rename(dir.join(&name), Aside::TakenOut.unfinished(dir).join(&name)).unwrap();
            }
        }
        assert!(!LogStorage::exists(dir) && LogStorage::read(dir).is_err());
        assert_eq!(LogStorage::open(dir).unwrap().open().await.unwrap().records, []);
        assert_eq!(LogStorage::read(&Aside::TakenOut.folder(dir)).unwrap()[0].value, [2]);
    }
}
