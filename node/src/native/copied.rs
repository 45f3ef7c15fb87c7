//! Keeps a data directory that was refused as a copy from starting again.
//!
//! Each start raises a store's opening, and the higher opening replaces the lower. Under a supervisor, two copies would
//! otherwise keep taking the seat from each other, each without the other's votes.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use paxoskv_core::Error;
use paxoskv_core::storage::StorageError;

/// The file's name within the data directory. It contains the refusal.
const MARKER: &str = "refused-copy";

pub(super) fn mark(folder: &Path, refusal: &Error) {
    let path = folder.join(MARKER);
    let written = File::create(&path).and_then(|mut file| {
        writeln!(file, "{refusal}")?;
        file.sync_all()
    });
    if let Err(error) = written {
        tracing::warn!(%error, "cannot write {}: do not restart this node", path.display());
    }
}

pub(super) fn check(folder: &Path) -> Result<(), StorageError> {
    let path = folder.join(MARKER);
    if !path.exists() {
        return Ok(());
    }
    Err(StorageError::Failed(format!(
        "this data directory was refused because another copy of it was running. If the original still runs, leave \
         this one stopped. If this is the original and the copy has never voted, stop the copy and delete {}. \
         Otherwise stop both, `paxoskv replace` the seat, and start with an empty directory. Without a quorum, stop \
         all nodes and run `paxoskv restore --from-stores` on their directories",
        path.display()
    )))
}
