//! The thread that reads and writes a store.
//!
//! Jobs run in order. After the first failure, every later job fails with the same error, because the disk's contents
//! are unknown until the store is reopened.

use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use futures::channel::oneshot;
use paxoskv_core::storage::{Batch, Loaded, StorageError};

#[cfg(feature = "redb")]
use super::convert::convert;
use super::disk::{Disk, Folder};
use super::log::{Log, Plan};

/// How often an idle store that has space to free checks its background work.
const TIDY_EVERY: Duration = Duration::from_millis(100);

type Reply<T> = oneshot::Sender<Result<T, StorageError>>;

/// A job with its reply channel. The job runs even if the receiver has been dropped.
pub(super) enum Job {
    Open(Reply<Loaded>),
    Apply(Batch, Reply<()>),
}

/// A handle to the storage thread. Dropping it joins the thread.
#[derive(Debug)]
pub(super) struct Worker {
    jobs: Option<mpsc::Sender<Job>>,
    thread: Option<JoinHandle<()>>,
}

impl Worker {
    /// Locks a directory and starts its storage thread.
    pub(super) fn start(path: &Path) -> Result<Self, StorageError> {
        let folder = Folder::open(path)?;
        super::aside::finish(path)?;
        convert(&folder, path)?;
        let store = Store::new(Arc::new(folder), Plan::default());
        let (jobs, inbox) = mpsc::channel();
        let thread = thread::Builder::new()
            .name("paxoskv-storage".into())
            .spawn(move || work(store, &inbox))
            .map_err(|error| StorageError::Failed(format!("cannot start the storage thread: {error}")))?;
        Ok(Self { jobs: Some(jobs), thread: Some(thread) })
    }

    /// Queues a job. If the thread has exited, the reply channel is dropped, which cancels its receiver.
    pub(super) fn submit(&self, job: Job) {
        if let Some(jobs) = &self.jobs {
            let _ = jobs.send(job);
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        drop(self.jobs.take());
        // Joining ensures that the directory is unlocked when `drop` returns.
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// A build that cannot read a redb store must not create an empty store next to it.
#[cfg(not(feature = "redb"))]
fn convert(folder: &Folder, path: &Path) -> Result<(), StorageError> {
    let names =
        folder.names().map_err(|error| super::read::failed("read", &path.display().to_string(), &error))?;
    if names.iter().any(|name| name == super::OLD) {
        return Err(super::needs_redb(folder));
    }
    Ok(())
}

/// A store, which may not be open yet, and its first failure.
pub(super) struct Store {
    disk: Arc<dyn Disk>,
    plan: Plan,
    log: Option<Log>,
    failed: Option<StorageError>,
}

impl Store {
    pub(super) fn new(disk: Arc<dyn Disk>, plan: Plan) -> Self {
        Self { disk, plan, log: None, failed: None }
    }

    pub(super) fn open(&mut self) -> Result<Loaded, StorageError> {
        self.attempt(|store| {
            if store.log.is_some() {
                return Err(StorageError::Failed("the store is already open".into()));
            }
            let (log, loaded) = Log::open(store.disk.clone(), store.plan)?;
            store.log = Some(log);
            Ok(loaded)
        })
    }

    pub(super) fn apply(&mut self, batch: &Batch) -> Result<(), StorageError> {
        self.attempt(|store| match &mut store.log {
            Some(log) => log.apply(batch),
            None => Err(StorageError::Failed("the store is not open yet".into())),
        })
    }

    fn attempt<T>(
        &mut self,
        job: impl FnOnce(&mut Self) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        if let Some(first) = &self.failed {
            return Err(first.clone());
        }
        job(self).inspect_err(|error| self.failed = Some(error.clone()))
    }
}

fn next_job(store: &mut Store, inbox: &mpsc::Receiver<Job>) -> Option<Job> {
    while let Some(log) = store.log.as_mut().filter(|log| store.failed.is_none() && log.has_shrunk()) {
        match inbox.recv_timeout(TIDY_EVERY) {
            Err(mpsc::RecvTimeoutError::Timeout) => log.tidy(),
            received => return received.ok(),
        }
    }
    inbox.recv().ok()
}

fn work(mut store: Store, inbox: &mpsc::Receiver<Job>) {
    while let Some(job) = next_job(&mut store, inbox) {
        match job {
            Job::Open(reply) => drop(reply.send(store.open())),
            Job::Apply(batch, reply) => drop(reply.send(store.apply(&batch))),
        }
    }
}
