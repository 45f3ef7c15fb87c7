//! Builds the table of a large store on a blocking thread.
//!
//! The driver does that in one poll, which takes about a second per million keys. On the runtime's thread it would
//! delay health checks, signals and the application's own tasks.

use futures::FutureExt;
use futures::channel::oneshot;
use paxoskv_core::storage::{Batch, Capacity, Loaded, StorageError};
use paxoskv_core::{Error, Storage};

/// Fewer records take only milliseconds.
const MANY_RECORDS: usize = 5_000;

/// A storage that suspends the driver before it hands over many records.
pub(crate) struct Announcing<S> {
    storage: S,
    announce: Option<oneshot::Sender<Resume>>,
}

/// Dropping it lets the driver have the records.
type Resume = oneshot::Sender<()>;

/// Runs the driver of an [`Announcing`] storage.
pub(crate) struct Loader(oneshot::Receiver<Resume>);

impl Loader {
    pub(crate) fn new<S>(storage: S) -> (Self, Announcing<S>) {
        let (announce, announced) = oneshot::channel();
        (Self(announced), Announcing { storage, announce: Some(announce) })
    }

    pub(crate) async fn drive(
        self,
        mut driver: impl Future<Output = Result<(), Error>> + Send + Unpin + 'static,
    ) -> Result<(), Error> {
        tokio::select! {
            result = &mut driver => return result,
            Ok(resume) = self.0 => drop(resume),
        }
        let polled = tokio::task::spawn_blocking(move || ((&mut driver).now_or_never(), driver));
        match polled.await.map_err(|_| Error::Closed)? {
            (Some(result), _) => result,
            (None, driver) => driver.await,
        }
    }
}

impl<S: Storage> Storage for Announcing<S> {
    fn is_exclusive(&self) -> bool {
        self.storage.is_exclusive()
    }

    fn default_quota(&self) -> u64 {
        self.storage.default_quota()
    }

    fn max_quota(&self) -> Option<Capacity> {
        self.storage.max_quota()
    }

    fn highest_quota(&self, configured: Option<u64>) -> Option<u64> {
        self.storage.highest_quota(configured)
    }

    async fn open(&mut self) -> Result<Loaded, StorageError> {
        let loaded = self.storage.open().await?;
        if let Some(announce) = self.announce.take().filter(|_| loaded.records.len() >= MANY_RECORDS) {
            let (resume, resumed) = oneshot::channel();
            drop(announce.send(resume));
            let _ = resumed.await;
        }
        Ok(loaded)
    }

    fn apply(&mut self, batch: Batch) -> impl Future<Output = Result<(), StorageError>> {
        self.storage.apply(batch)
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use paxoskv_core::memory::MemoryStorage;
    use paxoskv_core::storage::Record;

    use super::*;

    #[tokio::test]
    async fn only_the_loading_of_a_large_store_leaves_the_runtime() {
        for count in [1, MANY_RECORDS] {
            let (mut storage, runtime) = (MemoryStorage::default(), thread::current().id());
            let opening = storage.open().await.unwrap().opening;
            let puts =
                (0..count).map(|n| Record { key: n.to_be_bytes().into(), value: Vec::new() }).collect();
            storage.apply(Batch { opening, puts, removes: Vec::new() }).await.unwrap();
            let (loader, mut storage) = Loader::new(storage);
            let driver = async move {
                assert_eq!(storage.open().await.unwrap().records.len(), count);
                assert_eq!(thread::current().id() == runtime, count == 1);
                tokio::task::yield_now().await;
                assert_eq!(thread::current().id(), runtime);
                Ok(())
            };
            loader.drive(Box::pin(driver)).await.unwrap();
        }
    }
}
