//! Keeps a data directory that was refused as a copy from starting again.
//!
//! Each start raises a store's opening, and the higher opening replaces the lower. Under a supervisor, two copies would
//! otherwise keep taking the seat from each other, each without the other's votes.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::FutureExt;
use paxoskv_core::codec::Escaped;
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
        tracing::warn!(%error, "cannot write {}: do not restart this node", Escaped(&path.to_string_lossy()));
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

#[cfg(test)]
#[cfg(feature = "_ws")]
mod tests {
    use paxoskv_core::memory::{MemoryStorage, Network};
    use paxoskv_core::storage::{Batch, Storage};
    use paxoskv_core::transport::Event;
    use paxoskv_core::wire::{Message, read_frame};
    use tokio::time::sleep;

    use super::*;
    use crate::native::running::{entropy, monitor_seat};
    use crate::timer::TokioTimer;

    const MINUTE: Duration = Duration::from_secs(60);

    fn start(network: &Network, name: &str, seat: u8, store: &MemoryStorage) -> Cluster {
        let builder = Cluster::builder("test").cluster_size(2).seat(seat).storage(store.clone());
        let builder =
            builder.transport(network.endpoint(name)).timer(TokioTimer::new()).entropy(entropy().unwrap());
        let (node, driver) = builder.dial(["other".to_owned()]).build().unwrap();
        tokio::spawn(driver);
        node
    }

    fn delay_conflicts(_: &str, _: &str, event: &mut Event) -> Duration {
        let Event::Frame { bytes, .. } = event else { return Duration::ZERO };
        let is_conflict =
            read_frame(bytes).unwrap().iter().any(|sent| matches!(sent, Message::Copied { .. }));
        if is_conflict { 60 * MINUTE } else { Duration::ZERO }
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_cannot_notify_the_seats_is_marked_while_it_runs() {
        let (network, deliveries) = Network::with_timer(TokioTimer::new());
        tokio::spawn(deliveries);
        network.intercept(delay_conflicts);
        let (mut store, mut snapshot) = (MemoryStorage::new(), MemoryStorage::new());
        let other = start(&network, "other", 1, &MemoryStorage::new());
        let first_run = start(&network, "first run", 2, &store);
        other.put("first", &1).await.unwrap();
        first_run.leave().await;
        let loaded = store.open().await.unwrap();
        while snapshot.open().await.unwrap().opening <= loaded.opening {}
        let opening = loaded.opening.next();
        snapshot.apply(Batch { opening, puts: loaded.records, removes: Vec::new() }).await.unwrap();

        let folder = tempfile::tempdir().unwrap();
        let original = start(&network, "original", 2, &store);
        let _monitors = monitor_seat(&original, Vec::new, Default::default(), Some(folder.path()));
        other.put("by the original", &1).await.unwrap();
        network.cut("original", "other");
        let _copy = start(&network, "copy", 2, &snapshot);
        other.put("by the copy", &1).await.unwrap();
        assert_eq!(check(folder.path()), Ok(()));

        network.heal();
        sleep(MINUTE).await;
        assert_eq!(original.refused().now_or_never(), None);
        assert!(check(folder.path()).is_err());
    }
}
