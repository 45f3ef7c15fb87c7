//! The thread that reads and writes a store.
//!
//! Jobs run in order. After the first failure, every later job fails with the same error, because the disk's contents
//! are unknown until the store is reopened.

use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::RecvTimeoutError;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use paxoskv_core::storage::{Loaded, StorageError};

#[cfg(feature = "redb")]
use super::convert::convert;
use super::disk::{Disk, Folder};
use super::frame::EncodedBatch;
use super::log::{Log, Plan};
use super::shortage::Shortage;
use super::space::{Space, file_system};

/// How often the disk's space is measured. Other programs may take or free some.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

/// How long a batch may take before a drop stops waiting for it. The core calls no disk stalled sooner.
const BATCH_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a drop waits for anything else, such as background work.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(35);

/// How often an idle store that has space to free checks its background work.
const TIDY_EVERY: Duration = Duration::from_millis(100);

/// A batch that takes this long to write and sync is logged.
const SLOW_SYNC: Duration = Duration::from_millis(5);

type Reply<T> = oneshot::Sender<Result<T, StorageError>>;

/// A job with its reply channel. The job runs even if the receiver has been dropped.
pub(super) enum Job {
    Open(Reply<Loaded>),
    Apply(EncodedBatch, Reply<()>),
}

/// What the storage thread publishes. The lock is never held during I/O.
#[derive(Debug)]
struct Report {
    /// The largest store that fits on the disk, in bytes.
    disk_quota: u64,
    /// When the batch in progress was started.
    writing_since: Option<Instant>,
}

fn lock(report: &Mutex<Report>) -> MutexGuard<'_, Report> {
    report.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A handle to the storage thread. Dropping it waits for the thread, unless the disk hangs.
#[derive(Debug)]
pub(super) struct Worker {
    jobs: Option<mpsc::Sender<Job>>,
    thread: JoinHandle<()>,
    report: Arc<Mutex<Report>>,
    pub(super) shortage: Arc<Shortage>,
    /// The largest store that fits if it has the disk to itself, in bytes, as of the start.
    pub(super) whole_disk_quota: u64,
}

impl Worker {
    /// Locks a directory and starts its storage thread.
    pub(super) fn start(path: &Path) -> Result<Self, StorageError> {
        let folder = Folder::open(path)?;
        super::aside::finish(path)?;
        super::replace::finish(path)?;
        convert(&folder, path)?;
        let shortage = Arc::clone(&folder.shortage);
        let whole_disk_quota = file_system(path).unwrap_or(Space::UNLIMITED).quota();
        let store = Store::new(Arc::new(folder), Plan::default());
        let (jobs, inbox) = mpsc::channel();
        let report =
            Arc::new(Mutex::new(Report { disk_quota: Space::of(path).quota(), writing_since: None }));
        let shared = (Arc::clone(&report), Arc::clone(&shortage));
        let span = tracing::Span::current();
        let thread = thread::Builder::new()
            .name("paxoskv-storage".into())
            .spawn(move || span.in_scope(|| work(store, &inbox, &shared.0, &shared.1)))
            .map_err(|error| StorageError::Failed(format!("cannot start the storage thread: {error}")))?;
        Ok(Self { jobs: Some(jobs), thread, report, shortage, whole_disk_quota })
    }

    pub(super) fn disk_quota(&self) -> u64 {
        lock(&self.report).disk_quota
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
        self.shortage.may_wait.store(false, Relaxed);
        if self.shortage.is_full.load(Relaxed) {
            // A batch that has only waited for space is about to fail, so its time starts again.
            lock(&self.report).writing_since.iter_mut().for_each(|since| *since = Instant::now());
        }
        // The thread unlocks the directory as it finishes. A join could not time out.
        let began = Instant::now();
        while !self.thread.is_finished() {
            let is_stalled = lock(&self.report).writing_since.is_some_and(|at| at.elapsed() >= BATCH_TIMEOUT);
            if is_stalled || began.elapsed() >= CLOSE_TIMEOUT {
                return tracing::warn!("the data directory stays locked until its disk responds");
            }
            thread::sleep(Duration::from_millis(1));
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

    pub(super) fn apply(&mut self, batch: impl Into<EncodedBatch>) -> Result<(), StorageError> {
        self.attempt(|store| match &mut store.log {
            Some(log) => log.apply(batch.into()),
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

fn work(mut store: Store, inbox: &mpsc::Receiver<Job>, report: &Mutex<Report>, shortage: &Shortage) {
    let mut measured = Instant::now();
    loop {
        let untidy = store.log.as_mut().filter(|log| store.failed.is_none() && log.has_shrunk());
        match inbox.recv_timeout(if untidy.is_some() { TIDY_EVERY } else { MEASURE_INTERVAL }) {
            Ok(Job::Open(reply)) => drop(reply.send(store.open())),
            Ok(Job::Apply(batch, reply)) => {
                let began = Instant::now();
                lock(report).writing_since = Some(began);
                let result = store.apply(batch);
                lock(report).writing_since = None;
                let took = began.elapsed();
                drop(reply.send(result));
                if took >= SLOW_SYNC {
                    tracing::debug!(target: "paxoskv::slow", "slow sync: {} µs", took.as_micros());
                }
            }
            Err(RecvTimeoutError::Timeout) => untidy.into_iter().for_each(Log::tidy),
            Err(RecvTimeoutError::Disconnected) => return,
        }
        if measured.elapsed() >= MEASURE_INTERVAL {
            let space = store.disk.space();
            if store.failed.is_none() {
                shortage.record(space.is_full());
            }
            let quota = space.quota();
            measured = Instant::now();
            let known = &mut lock(report).disk_quota;
            // Each change is announced to all seats, so small ones are ignored.
            if quota.abs_diff(*known) > *known / 16 {
                *known = quota;
            }
        }
    }
}
