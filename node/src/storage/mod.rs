//! Durable storage for a seat.
//!
//! A seat replies only once the state behind the reply would survive a crash. A batch reported as durable must
//! therefore be on disk, and a damaged store must be detected before it votes.
//!
//! The core keeps all records in memory, so the disk needs no index. A [`LogStorage`] is a segmented write-ahead log
//! with one `fdatasync` per batch, plus a snapshot that replaces older segments.
//!
//! | Private module | Responsibility |
//! |---|---|
//! | `names` | File names and their order |
//! | `frame` | The file format, and distinguishing torn writes from corruption |
//! | `read` | Recovery |
//! | `segment` | Appending to one log file |
//! | `snapshot` | Rewriting the log as a snapshot |
//! | `tally` | Finding each key's last change |
//! | `live` | Estimating how much of the log is still needed |
//! | `space` | Free disk space |
//! | `shortage` | Waiting for space on a full disk |
//! | `log` | Openings, batches and segment rotation |
//! | `task` | Background work |
//! | `worker` | The storage thread |
//! | `disk` | The file system interface and the directory lock |
//! | `direct` | Bypassing the page cache |
//! | `aside` | Moving a store aside |
//! | `replace` | Replacing a store atomically |
//! | `restore` | Marking an unfinished restore |
//! | `convert` | Converting the redb stores of earlier releases |

mod aside;
#[cfg(feature = "redb")]
mod convert;
#[cfg(target_os = "linux")]
mod direct;
mod disk;
mod frame;
mod live;
mod log;
mod names;
mod read;
#[cfg(feature = "_ws")]
mod record_file;
mod replace;
mod replay;
mod restore;
mod segment;
mod shortage;
mod snapshot;
mod space;
mod tally;
mod task;
#[cfg(test)]
mod tests;
mod worker;

use std::future::poll_fn;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Poll;

use futures::channel::oneshot;
use worker::{Job, Worker};

pub use aside::Aside;
pub use paxoskv_core::storage::*;
#[cfg(feature = "_ws")]
pub(crate) use record_file::RecordFile;

use paxoskv_core::Opening;

/// A durable store backed by a write-ahead log in its own directory.
///
/// The directory holds log segments (`store-*.log`), a snapshot of older segments (`store-*.snapshot`) and a lock file
/// (`store.lock`). The log is rewritten as a new snapshot once about two thirds of the store are obsolete and its
/// closed segments exceed both the current snapshot and 4 MiB, once most data has been removed, or once restarts have
/// left segments mostly unused. Segments are preallocated: 3 MiB in total at first, growing to 32 MiB. A batch that
/// does not fit waits for a larger segment.
///
/// On a disk with little free space, segments are shorter, the log is rewritten sooner, and batches may wait for that.
/// On a full disk, batches wait until there is space.
///
/// Writes run on a dedicated thread. Dropping the store blocks until that thread exits, and releases the directory
/// lock. If a batch has taken 5 s, or closing takes 35 s, the thread is left behind and keeps the lock until it exits.
///
/// ```no_run
/// use paxoskv::storage::LogStorage;
/// # fn main() -> Result<(), paxoskv_core::storage::StorageError> {
/// let storage = LogStorage::open("/var/lib/paxoskv/seat-1".as_ref())?;
/// // Pass it to `Cluster::builder(…).storage(storage)`.
/// # drop(storage); Ok(()) }
/// ```
#[derive(Debug)]
pub struct LogStorage {
    worker: Worker,
    /// The current opening. `None` before the store is opened and after it fails.
    opening: Option<Opening>,
}

impl LogStorage {
    /// Locks `dir` for a store, creating the directory (mode 0700 on Unix) if necessary.
    ///
    /// The records are loaded, or an empty store is created, when the core calls
    /// [`Storage::open`]. That call fails if a file is damaged, missing or in the wrong
    /// format. A damaged store is never replaced by an empty one, because a seat that forgets its votes can break
    /// consensus.
    ///
    /// # Errors
    ///
    /// Returns [`StorageError::InUse`] if another process has the store open. Returns [`StorageError::Failed`] if the
    /// directory cannot be created or locked (on a file system without locks, for example), or holds a redb store that
    /// cannot be converted, or if a restore into it did not finish.
    pub fn open(dir: &Path) -> Result<Self, StorageError> {
        let storage = Self::lock(dir)?;
        if Self::exists(dir) {
            restore::unmark(dir)?;
        } else {
            restore::check(dir)?;
        }
        storage.worker.shortage.may_wait.store(true, Relaxed);
        Ok(storage)
    }

    /// A flag that is set while the disk is full. It can be read during a batch.
    #[cfg(feature = "_native")]
    pub(crate) fn full_flag(&self) -> std::sync::Arc<std::sync::atomic::AtomicBool> {
        self.worker.shortage.is_full.clone()
    }

    fn lock(dir: &Path) -> Result<Self, StorageError> {
        Ok(Self { worker: Worker::start(dir)?, opening: None })
    }

    /// Atomically creates a store with these records, in a directory that has no store.
    pub(crate) async fn create(
        dir: &Path,
        records: impl Iterator<Item = Result<Record, StorageError>>,
    ) -> Result<(), StorageError> {
        Self::create_after(dir, records, std::future::ready(())).await
    }

    /// Like [`create`](Self::create), but no node can start on the directory until `delay` is over too.
    pub(crate) async fn create_after(
        dir: &Path,
        records: impl Iterator<Item = Result<Record, StorageError>>,
        delay: impl Future<Output = ()>,
    ) -> Result<(), StorageError> {
        let has_none = || {
            let why = format!("{} already contains a store: choose another data directory", dir.display());
            if dir.is_dir() && Self::exists(dir) { Err(StorageError::Failed(why)) } else { Ok(()) }
        };
        // Check before opening, which would convert a redb store, and again under the lock, because a node may have
        // created a store in between.
        has_none()?;
        let mut storage = Self::lock(dir)?;
        has_none()?;
        restore::begin(dir)?;
        let opening = storage.open().await?.opening;
        let mut records = records.peekable();
        while records.peek().is_some() {
            let (mut puts, mut bytes) = (Vec::new(), 0);
            while let Some(record) = records.next_if(|_| bytes <= 1 << 20).transpose()? {
                bytes += record.key.len() + record.value.len();
                puts.push(record);
            }
            storage.apply(Batch { opening, puts, removes: Vec::new() }).await?;
        }
        delay.await;
        restore::finish(dir)
    }

    /// Returns whether `dir` contains a store.
    ///
    /// Also returns `true` if listing the directory fails for any reason other than its absence.
    pub fn exists(dir: &Path) -> bool {
        let mut names = match std::fs::read_dir(dir) {
            Ok(entries) => entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()),
            Err(error) => return error.kind() != std::io::ErrorKind::NotFound,
        };
        let has_files = names.any(|name| names::Name::parse(&name).is_some() || name == OLD);
        has_files && aside::under_way(dir).is_none() || replace::is_under_way(dir)
    }

    /// Returns whether the disk of `dir` is too full for a store to open. Always `false` on Windows.
    pub fn is_disk_full(dir: &Path) -> bool {
        space::Space::of(dir).is_full()
    }

    /// Reads all records of the store in `dir` without modifying it. If a crash has interrupted a recovery, the new
    /// store's files are moved into place first.
    ///
    /// # Errors
    ///
    /// Returns [`StorageError::InUse`] if a process has the store open, and [`StorageError::Failed`] if the store is
    /// missing or damaged.
    pub fn read(dir: &Path) -> Result<Vec<Record>, StorageError> {
        if !Self::exists(dir) {
            return Err(StorageError::Failed(format!("there is no store in {}", dir.display())));
        }
        let folder = disk::Folder::open_to_read(dir)?;
        replace::finish(dir)?;
        let names = disk::Disk::names(&folder)
            .map_err(|error| read::failed("read", &dir.display().to_string(), &error))?;
        if names.iter().any(|name| name == OLD) {
            #[cfg(feature = "redb")]
            return convert::read_old(&folder, dir);
            #[cfg(not(feature = "redb"))]
            return Err(needs_redb(&folder));
        }
        read::read_records(&folder, &names::Files::of(&names)).map(|(records, _)| records)
    }

    /// Moves the store's files into the subdirectory for `why`, replacing its previous contents.
    ///
    /// The next node started on `dir` creates a new store. If a crash interrupts the move, that node finishes it first.
    ///
    /// # Errors
    ///
    /// Returns [`StorageError::InUse`] if a process has the store open, and [`StorageError::Failed`] if a file cannot
    /// be moved.
    pub fn set_aside(dir: &Path, why: Aside) -> Result<(), StorageError> {
        let _locked = disk::Folder::open_to_read(dir)?;
        replace::finish(dir)?;
        why.begin(dir)?;
        aside::finish(dir)
    }

    async fn run<T>(
        &self,
        job: impl FnOnce(oneshot::Sender<Result<T, StorageError>>) -> Job,
    ) -> Result<T, StorageError> {
        let (reply, answer) = oneshot::channel();
        self.worker.submit(job(reply));
        answer.await.unwrap_or_else(|_| {
            Err(StorageError::Failed(
                "the storage thread has stopped; restart the node to open the store again".into(),
            ))
        })
    }
}

/// The file name of an earlier release's redb store.
const OLD: &str = "store.redb";

#[cfg(not(feature = "redb"))]
fn needs_redb(folder: &disk::Folder) -> StorageError {
    StorageError::Failed(format!(
        "{} is a redb store, which this build cannot convert: enable the feature `redb` of paxoskv, or \
         install the binary with its default features",
        disk::Disk::place(folder, OLD)
    ))
}

/// Lets other ready tasks run. Tokio's `yield_now` would hang under another executor that blocks a Tokio thread.
async fn yield_once() {
    poll_fn(|cx| {
        cx.waker().wake_by_ref();
        Poll::Ready(())
    })
    .await;
    futures::pending!();
}

impl paxoskv_core::Storage for LogStorage {
    fn is_exclusive(&self) -> bool {
        true
    }

    fn default_quota(&self) -> u64 {
        crate::limits::memory_quota().min(self.worker.disk_quota())
    }

    fn max_quota(&self) -> Option<Capacity> {
        let disk = self.worker.disk_quota();
        Some(match crate::limits::memory_capacity() {
            Some(bytes) if bytes < disk => Capacity::Memory { bytes },
            _ => Capacity::Disk { bytes: disk },
        })
    }

    fn highest_quota(&self, configured: Option<u64>) -> Option<u64> {
        let wanted = configured.unwrap_or_else(crate::limits::memory_quota);
        Some(crate::limits::memory_capacity().unwrap_or(wanted).min(wanted).min(self.worker.whole_disk_quota))
    }

    async fn open(&mut self) -> Result<Loaded, StorageError> {
        let loaded = self.run(Job::Open).await?;
        self.opening = Some(loaded.opening);
        Ok(loaded)
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        let is_empty = batch.puts.is_empty() && batch.removes.is_empty();
        // The lock stops other processes from opening the store, so an empty batch needs no check on the storage
        // thread.
        if is_empty && self.opening == Some(batch.opening) {
            return Ok(());
        }
        // Let the links send this cycle's Accepts first: the storage thread may preempt this one when it wakes up.
        yield_once().await;
        let encoded = frame::EncodedBatch::from(&batch);
        drop(batch);
        let applied = self.run(|reply| Job::Apply(encoded, reply)).await;
        if applied.is_err() {
            self.opening = None;
        }
        applied
    }
}
