//! Keeps a data directory that was refused as a copy from starting again.
//!
//! Each start raises a store's opening, and the higher opening replaces the lower. Under a supervisor, two copies would
//! otherwise keep taking the seat from each other, each without the other's votes.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::FutureExt;
use paxoskv_core::storage::StorageError;
use paxoskv_core::{Cluster, Error};

/// The file's name within the data directory. It contains the refusal, once the node has stopped.
const MARKER: &str = "refused-copy";

/// How often a running node is checked.
const INTERVAL: Duration = Duration::from_secs(1);

/// Marks the directory if its node has been found to run on a copy, and returns whether it has.
pub(super) async fn mark_if_found(node: &Cluster, folder: &Path) -> bool {
    let is_copied = node.counters().is_copied;
    if is_copied {
        let (folder, refusal) = (folder.to_owned(), node.refused().now_or_never());
        tokio::task::spawn_blocking(move || mark(&folder, refusal)).await.ok();
    }
    is_copied
}

/// A copy can stay up for long to notify the seats, and be killed meanwhile.
pub(super) async fn mark_once_found(node: Cluster, folder: PathBuf) {
    while !mark_if_found(&node, &folder).await {
        tokio::time::sleep(INTERVAL).await;
    }
}

fn mark(folder: &Path, refusal: Option<Error>) {
    let path = folder.join(MARKER);
    let written = File::create(&path).and_then(|mut file| {
        refusal.map_or(Ok(()), |refusal| writeln!(file, "{refusal}"))?;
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
         this one stopped. If this is the original, and the copy was started once and has not voted, stop the copy \
         and delete {}. Otherwise stop both, `paxoskv replace` the seat, and start with an empty directory. Without a \
         quorum, stop all nodes and run `paxoskv restore --from-stores` on their directories",
        path.display()
    )))
}
