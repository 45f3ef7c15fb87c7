//! Marks a directory while a store is restored into it.
//!
//! A restore that fails leaves no store, but a marker file. Without that, a supervisor would start a new, empty
//! cluster in the directory, whose store would then block the next restore.

use std::path::Path;
use std::{fs, io};

use paxoskv_core::storage::StorageError;

use super::aside::Aside;
use super::disk::sync_folder;
use super::read::failed;

const MARKER: &str = "restore.unfinished";

/// Refuses a directory without a store if a restore into it has begun.
pub(super) fn check(dir: &Path) -> Result<(), StorageError> {
    let marker = dir.join(MARKER);
    if !marker.exists() {
        return Ok(());
    }
    Err(StorageError::Failed(format!(
        "a restore into {} did not finish: run it again, or delete {} to start without data",
        dir.display(),
        marker.display()
    )))
}

/// Until [`finish`], the next process to open the directory sets its partial store aside. The caller holds the lock.
pub(super) fn begin(dir: &Path) -> Result<(), StorageError> {
    let (marker, partial) = (dir.join(MARKER), Aside::Unused.folder(dir));
    if marker.exists() && partial.exists() {
        // The disk may have no space for both attempts.
        fs::remove_dir_all(partial).map_err(not_written(dir))?;
    }
    fs::write(marker, "").map_err(not_written(dir))?;
    Aside::Unused.begin(dir) // This syncs the marker too.
}

pub(super) fn finish(dir: &Path) -> Result<(), StorageError> {
    Aside::Unused.call_off(dir)?;
    unmark(dir)
}

/// Removes any marker beside a complete store. A crash in [`finish`] leaves one, which would block the store's
/// replacement. The caller holds the lock.
pub(super) fn unmark(dir: &Path) -> Result<(), StorageError> {
    match fs::remove_file(dir.join(MARKER)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| sync_folder(dir)).map_err(not_written(dir)),
    }
}

fn not_written(dir: &Path) -> impl Fn(io::Error) -> StorageError {
    move |error| failed("restore into", &dir.display().to_string(), &error)
}
