//! The file in which an instance keeps its record, beside its store.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::disk::{make_folder, private, sync_folder, unfinished};

const RECORD: &str = "instance";

/// Unlike the store's lock, this one is held while the instance's node restarts.
const LOCK: &str = "instance.lock";

/// The record of a directory that this process has locked.
#[derive(Debug)]
pub(crate) struct RecordFile {
    dir: PathBuf,
    lock: File,
}

impl RecordFile {
    /// Creates the directory if necessary. Returns `None` if another instance has it.
    pub(crate) fn lock(dir: &Path) -> io::Result<Option<Self>> {
        make_folder(dir)?;
        let lock = private().create(true).truncate(false).open(dir.join(LOCK))?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(Self { dir: dir.to_owned(), lock })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    pub(crate) fn path(dir: &Path) -> PathBuf {
        dir.join(RECORD)
    }

    /// Needs no lock, because the file is replaced atomically.
    pub(crate) fn read(dir: &Path) -> io::Result<Option<Vec<u8>>> {
        match fs::read(Self::path(dir)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read.map(Some),
        }
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(crate) fn write(&self, bytes: &[u8]) -> io::Result<()> {
        let part = self.dir.join(unfinished(RECORD));
        let mut file = private().create(true).truncate(true).open(&part)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(part, Self::path(&self.dir))?;
        sync_folder(&self.dir)
    }
}

impl Drop for RecordFile {
    /// A child process that is being spawned shares the descriptor, so closing it may not release the lock.
    fn drop(&mut self) {
        self.lock.unlock().ok();
    }
}
