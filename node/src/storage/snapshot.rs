//! Snapshots, which replace a mostly obsolete log with one file of live records.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use paxoskv_core::storage::{Record, StorageError};

use super::disk::{Disk, Output, publish, unfinished};
use super::frame::{Body, Change, Header, frame_start, write_frame};
use super::names::{Files, Kind, Name, Place};
use super::read::{Extent, failed, read_base, read_log};
use super::tally::Tally;

/// The target size of a frame body in bytes.
const FRAME: usize = 64 << 10;
/// The number of bytes between syncs, which limits how long a concurrent batch waits.
const PIECE: usize = 1 << 20;
/// How long a rewrite works between pauses.
const STEP: Duration = Duration::from_millis(1);
/// The number of bytes of changes after which a rewrite reads the clock.
const CLOCK_EVERY: usize = 8 << 10;
/// The longest pause of a rewrite.
const MAX_REST: Duration = Duration::from_millis(50);

/// The state that a rewrite shares with its log.
#[derive(Default)]
pub(super) struct Progress {
    /// Makes the rewrite fail.
    pub(super) is_stopped: AtomicBool,
    /// Whether batches wait for the rewrite or are outrunning it, so that it must not pause.
    pub(super) is_urgent: AtomicBool,
    /// The length of the unfinished snapshot in bytes.
    pub(super) written: AtomicU64,
}

impl Progress {
    fn check(&self) -> Result<(), StorageError> {
        match self.is_stopped.load(Ordering::Relaxed) {
            true => Err(StorageError::Failed("the store is being closed".into())),
            false => Ok(()),
        }
    }

    fn may_rest(&self) -> bool {
        !self.is_stopped.load(Ordering::Relaxed) && !self.is_urgent.load(Ordering::Relaxed)
    }
}

/// Leaves the CPU and the disk to batches for half of the time.
struct Pacer<'a> {
    progress: &'a Progress,
    /// The end of the last pause.
    since: Instant,
    /// The bytes of changes since the clock was last read.
    unclocked: usize,
}

impl<'a> Pacer<'a> {
    fn new(progress: &'a Progress) -> Self {
        Self { progress, since: Instant::now(), unclocked: 0 }
    }

    /// Follows the work on one change, which usually takes less time than reading the clock.
    fn count(&mut self, change: &Change<'_>) {
        self.unclocked += match change {
            Change::Put(key, value) => key.len() + value.len(),
            Change::Remove(key) => key.len(),
            Change::End { .. } => 0,
        };
        if self.unclocked >= CLOCK_EVERY {
            self.unclocked = 0;
            self.rest_if_due();
        }
    }

    fn rest_if_due(&mut self) {
        let worked = self.since.elapsed();
        if worked >= STEP && self.progress.may_rest() {
            std::thread::sleep(worked.min(MAX_REST));
            self.since = Instant::now();
        }
    }
}

/// A snapshot being written.
struct Snapshot<'a> {
    disk: &'a dyn Disk,
    file: Box<dyn Output>,
    header: Header,
    place: String,
    /// Buffered bytes, which belong at file offset `written`.
    pending: Vec<u8>,
    written: u64,
    body: Body,
}

impl<'a> Snapshot<'a> {
    fn create(disk: &'a dyn Disk, at: Place) -> Result<Self, StorageError> {
        let header = Header::salted(Name(Kind::Snapshot, at), 0, 0).map_err(StorageError::Failed)?;
        let name = header.name.to_string();
        let place = disk.place(&name);
        let file = disk.create(&unfinished(&name)).map_err(|error| failed("create", &place, &error))?;
        let pending = header.encode().to_vec();
        Ok(Self { disk, file, header, place, pending, written: 0, body: Body::new(0) })
    }

    fn add(&mut self, key: &[u8], value: &[u8]) -> Result<(), StorageError> {
        self.body.add(&Change::Put(key, value));
        if self.body.len() >= FRAME { self.end_frame() } else { Ok(()) }
    }

    fn add_all(&mut self, records: &[Record]) -> Result<(), StorageError> {
        records.iter().try_for_each(|record| self.add(&record.key, &record.value))
    }

    /// Syncs the file, renames it to its final name and returns its length.
    fn finish(mut self, next: u64) -> Result<u64, StorageError> {
        self.body.add(&Change::End { next });
        self.end_frame()?;
        self.write()?;
        let name = self.header.name.to_string();
        publish(self.disk, &name).map_err(|error| failed("rename", &self.place, &error))?;
        Ok(self.written)
    }

    fn end_frame(&mut self) -> Result<(), StorageError> {
        let body = std::mem::replace(&mut self.body, Body::new(0));
        if !body.fits() {
            return Err(StorageError::Failed("a snapshot frame is larger than 4 GiB".into()));
        }
        let start = frame_start(self.written + self.pending.len() as u64);
        self.pending.resize((start - self.written) as usize, 0);
        write_frame(&mut self.pending, &self.header, start, body.bytes());
        if self.pending.len() >= PIECE { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> Result<(), StorageError> {
        let written = self.file.write_at(self.written, &self.pending).and_then(|()| self.file.sync());
        written.map_err(|error| failed("write", &self.place, &error))?;
        self.written += self.pending.len() as u64;
        self.pending.clear();
        self.disk.evict(&unfinished(&self.header.name.to_string()));
        Ok(())
    }
}

/// Writes a snapshot of imported records. The next batch is number 1 rather than 0, so that losing the snapshot is
/// detected.
#[cfg(feature = "redb")]
pub(super) fn write_records(disk: &dyn Disk, at: Place, records: &[Record]) -> Result<(), StorageError> {
    write(disk, at, |snapshot| snapshot.add_all(records).map(|()| 1)).map(drop)
}

/// Like [`rewrite`], for files whose live records are in memory. It reads nothing and needs no [`Tally`].
pub(super) fn replace(
    disk: &dyn Disk,
    files: &Files,
    records: &[Record],
    next: u64,
) -> Result<u64, StorageError> {
    let length = write(disk, last_place(files)?, |snapshot| snapshot.add_all(records).map(|()| next))?;
    let progress = Progress { is_urgent: true.into(), ..Progress::default() };
    remove_replaced(disk, files, &mut Pacer::new(&progress));
    Ok(length)
}

fn last_place(files: &Files) -> Result<Place, StorageError> {
    let last = files.segments.last().copied().max(files.snapshot);
    last.ok_or_else(|| StorageError::Failed("an empty store cannot be rewritten".into()))
}

/// Writes a snapshot and returns its length. `fill` adds the records and returns the next batch number.
fn write(
    disk: &dyn Disk,
    at: Place,
    fill: impl FnOnce(&mut Snapshot<'_>) -> Result<u64, StorageError>,
) -> Result<u64, StorageError> {
    let made = Snapshot::create(disk, at).and_then(|mut snapshot| {
        let next = fill(&mut snapshot)?;
        snapshot.finish(next)
    });
    made.inspect_err(|_| {
        // Free the space of the partial file, because the disk may be full.
        let _ = disk.remove(&unfinished(&Name(Kind::Snapshot, at).to_string()));
    })
}

/// Replaces `files`, whose segments hold `batches`, with a snapshot and returns its length.
///
/// The segments are read twice: to count each key's changes, and to copy the last one.
pub(super) fn rewrite(
    disk: &dyn Disk,
    files: &Files,
    batches: Range<u64>,
    progress: &Progress,
) -> Result<u64, StorageError> {
    let (mut changes, mut pacer) = (Tally::new(), Pacer::new(progress));
    let start = Extent { next: batches.start, ..Extent::default() };
    let indexed = read_log(disk, files, start, &mut |change| {
        if let Change::Put(key, _) | Change::Remove(key) = change {
            changes.add(key)?;
        }
        pacer.count(&change);
        progress.check()
    })?;
    let length = write(disk, last_place(files)?, |snapshot| {
        let mut copy = |change: Change<'_>, is_last: &mut dyn FnMut(&[u8]) -> bool| {
            match change {
                Change::Put(key, value) if is_last(key) => snapshot.add(key, value)?,
                Change::Remove(key) => _ = is_last(key),
                _ => {}
            }
            progress.written.store(snapshot.written, Ordering::Relaxed);
            pacer.count(&change);
            progress.check()
        };
        let base = read_base(disk, files, &mut |change| copy(change, &mut |key| !changes.contains(key)))?;
        let copied = read_log(disk, files, start, &mut |change| copy(change, &mut |key| changes.take(key)))?;
        if (base.next..copied.next) != batches || copied != indexed {
            let why = "the log differs from what was written: the disk lost data, or another program changed the store";
            return Err(StorageError::Failed(why.into()));
        }
        Ok(batches.end)
    });
    drop(changes);
    progress.written.store(0, Ordering::Relaxed);
    length.inspect(|_| remove_replaced(disk, files, &mut pacer))
}

fn remove_replaced(disk: &dyn Disk, files: &Files, pacer: &mut Pacer<'_>) {
    let old = files.snapshot.map(|place| Name(Kind::Snapshot, place));
    let segments = files.segments.iter().map(|place| Name(Kind::Segment, *place));
    old.into_iter().chain(segments).for_each(|name| remove_gradually(disk, name, pacer));
}

/// Batches wait while the file system frees blocks, so this frees few at a time.
fn remove_gradually(disk: &dyn Disk, name: Name, pacer: &mut Pacer<'_>) {
    while pacer.progress.may_rest() && disk.shorten(&name.to_string()).unwrap_or(false) {
        pacer.rest_if_due();
    }
    remove(disk, std::iter::once(name));
    if pacer.progress.check().is_ok() && disk.sync_names().is_ok() {
        pacer.rest_if_due();
    }
}

/// Removes obsolete files. Any that remain are removed when the store is next opened.
pub(super) fn remove(disk: &dyn Disk, names: impl Iterator<Item = Name>) {
    for name in names {
        if let Err(error) = disk.remove(&name.to_string()) {
            tracing::warn!(file = disk.place(&name.to_string()), %error, "cannot remove an old store file");
        }
    }
}
