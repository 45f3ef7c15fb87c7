//! The write-ahead log. Batches are appended to segments, which are periodically rewritten as a snapshot.
//!
//! Segments are written in whole 4 KiB blocks, on Linux with `O_DIRECT` if the file system allows it, and each batch is
//! followed by `fdatasync`. A background thread rewrites the log as a snapshot once the store is about three times as
//! large as its live records, whose size is estimated from a sample. It holds a 16-byte hash and count for each key
//! that changed since the last snapshot, and frees old files 4 MiB at a time. It pauses for half of the time, unless
//! batches are waiting for space or the log has grown by a quarter meanwhile. Each opening starts a new segment. It
//! first rewrites the log if more than 4 MiB, and more than half of the store, is unused preallocated space.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use paxoskv_core::Opening;
use paxoskv_core::codec::Escaped;
use paxoskv_core::storage::{Loaded, StorageError};

use super::disk::{BLOCK, Disk, WhenFull};
use super::frame::{EncodedBatch, SECTOR, frame_len};
use super::live::Live;
use super::names::{Files, Name, Place, UNFINISHED};
use super::read::{Extent, failed, make_durable, read_records};
use super::segment::Segment;
use super::snapshot::{self, Progress};
use super::task::Task;

/// The log's tuning parameters. Sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    /// The size of an opening's first segment. Each later one doubles, up to `largest_segment`.
    pub(super) first_segment: u64,
    pub(super) largest_segment: u64,
    /// A log shorter than this is not rewritten.
    pub(super) rewrite_at: u64,
    /// A store smaller than this multiple of its live records is not rewritten.
    pub(super) amplification: u64,
    /// The live bytes per sampled record. With 1, the estimate is exact.
    pub(super) grain: u64,
    /// Having this many more closed segments than their contents need triggers a rewrite. Each opening adds some.
    pub(super) most_segments: usize,
    /// An opening rewrites the log first if more preallocated space is unused than this, and than is used.
    pub(super) most_unused: u64,
    /// A store that exceeds its `amplification` by this much is rewritten without waiting for more batches.
    pub(super) most_excess: u64,
    /// Run background work synchronously, on the caller's thread.
    pub(super) inline: bool,
}

impl Default for Plan {
    fn default() -> Self {
        Self {
            first_segment: 1 << 20,
            largest_segment: 16 << 20,
            rewrite_at: 4 << 20,
            // A key is written once as a vote and once as a decision, so new keys alone reach a little over 2.
            amplification: 3,
            grain: 16 << 10,
            most_segments: 32,
            most_unused: 4 << 20,
            most_excess: 32 << 20,
            inline: false,
        }
    }
}

/// An open store.
pub(super) struct Log {
    disk: Arc<dyn Disk>,
    plan: Plan,
    opening: Opening,
    active: Segment,
    /// The next segment, which is preallocated in the background.
    spare: Option<Task<Segment>>,
    /// The number of the next batch.
    next: u64,
    /// The number of the first batch after the closed files.
    closed_next: u64,
    /// The live bytes in the closed files.
    closed_live: u64,
    /// The files before the active segment.
    closed: Files,
    extent: Extent,
    live: Live,
    /// The log is not rewritten while its closed segments are shorter than this.
    rewrite_at: u64,
    rewriting: Option<Rewriting>,
    /// The live bytes when the last rewrite failed, if it did. A smaller snapshot may fit on the disk.
    failed_with: Option<u64>,
}

struct Rewriting {
    task: Task<u64>,
    progress: Arc<Progress>,
    /// The expected length of the snapshot.
    live: u64,
    /// The files being rewritten. `segments` is the total length of the segments among them, in bytes.
    files: Files,
    segments: u64,
    /// The number of the first batch after these files.
    next: u64,
}

impl Rewriting {
    fn hurry(&self) {
        self.progress.is_urgent.store(true, Ordering::Relaxed);
    }

    fn join(&mut self) {
        self.hurry();
        self.task.join();
    }
}

impl Drop for Rewriting {
    fn drop(&mut self) {
        self.progress.is_stopped.store(true, Ordering::Relaxed);
    }
}

impl Log {
    /// Reads all records and durably increments the opening.
    pub(super) fn open(disk: Arc<dyn Disk>, plan: Plan) -> Result<(Self, Loaded), StorageError> {
        let folder_failed = |error: std::io::Error| failed("read", &disk.place(""), &error);
        let names = disk.names().map_err(folder_failed)?;
        let is_unfinished = |name: &str| name.strip_suffix(UNFINISHED).and_then(Name::parse).is_some();
        for name in names.iter().filter(|name| is_unfinished(name)) {
            disk.remove(name).map_err(folder_failed)?;
        }
        let files = Files::of(&names);
        let (records, extent) = read_records(&*disk, &files)?;
        make_durable(&*disk, &extent)?;
        if !files.replaced.is_empty() {
            // The snapshot's directory entry must be durable before the files that it replaces are removed.
            disk.sync_names().map_err(folder_failed)?;
            snapshot::remove(&*disk, files.replaced.iter().copied());
        }
        let opening = files.opening().next();
        let length = plan.first_segment.min(disk.space().longest_segment());
        let active = Segment::create(&*disk, Place::first(opening), length, extent.next, WhenFull::Fail)?;
        let live = Live::new(plan.grain, &records);
        let mut log = Self {
            disk,
            plan,
            opening,
            active,
            spare: None,
            next: extent.next,
            closed_next: extent.next,
            closed: Files { replaced: Vec::new(), ..files },
            extent,
            closed_live: live.bytes(),
            live,
            rewrite_at: plan.rewrite_at.max(extent.snapshot),
            rewriting: None,
            failed_with: None,
        };
        if extent.unused > plan.most_unused.max(extent.snapshot + extent.segments) {
            // A node that keeps restarting may never run long enough to finish this in the background.
            let result = snapshot::replace(&*log.disk, &log.closed, &records, extent.next);
            log.track_rewrite(Task::start(true, || result), Arc::default());
        } else {
            log.rewrite_if_old();
        }
        log.free_space_for(length);
        Ok((log, Loaded { opening, records }))
    }

    /// Makes a batch durable, or changes nothing.
    pub(super) fn apply(&mut self, batch: EncodedBatch) -> Result<(), StorageError> {
        if batch.opening != self.opening {
            return Err(StorageError::TakenOver { found: self.opening, expected: batch.opening });
        }
        let Some(body) = batch.numbered(self.next) else { return Ok(()) };
        let min_length = (2 * SECTOR + frame_len(body.len())).next_multiple_of(BLOCK) as u64;
        while !self.active.can_hold(&body) {
            self.begin_segment(min_length, WhenFull::Wait)?;
        }
        self.active.append(&*self.disk, &body)?;
        self.next += 1;
        self.live.apply(&body);
        self.tidy();
        Ok(())
    }

    /// Starts and completes background work. While the log [has shrunk](Self::has_shrunk), call it without batches too.
    pub(super) fn tidy(&mut self) {
        if self.spare.is_none() {
            self.make_spare();
        }
        self.rewritten();
        let is_busy = self.rewriting.is_some() || self.spare.as_ref().is_some_and(Task::is_running);
        // The removals may be in the active segment, and only closed segments are rewritten.
        if !is_busy && self.has_shrunk() && self.begin_segment(0, WhenFull::Fail).is_err() {
            self.failed_with = Some(self.live.bytes());
        }
    }

    /// Whether most of the data has been removed, which takes too few bytes to fill a segment.
    pub(super) fn has_shrunk(&self) -> bool {
        let size = self.extent.snapshot + self.extent.segments;
        let excess = size.saturating_sub(self.plan.amplification * self.live.bytes());
        excess > self.plan.most_excess && self.failed_with.is_none_or(|live| self.live.bytes() < live / 4 * 3)
    }

    /// Closes the active segment and switches to the spare. Without a spare, creates a segment of at least `min_length`
    /// bytes.
    fn begin_segment(&mut self, min_length: u64, when_full: WhenFull) -> Result<(), StorageError> {
        // Preallocation may have failed on a full disk that has space again by now.
        let spare = self.spare.take().and_then(|spare| spare.wait().ok());
        let length = self.next_length().max(min_length);
        self.free_space_for(length);
        let fresh = match spare {
            Some(spare) => spare,
            None => Segment::create(&*self.disk, self.active.place().next(), length, self.next, when_full)?,
        };
        self.closed.segments.push(self.active.place());
        self.extent.segments += self.active.used();
        // A rewrite stops pausing once the log has grown by a quarter beside it.
        self.rewriting
            .iter()
            .filter(|it| self.extent.segments > it.segments / 4 * 5)
            .for_each(Rewriting::hurry);
        self.active = fresh;
        (self.closed_next, self.closed_live) = (self.next, self.live.bytes());
        self.rewrite_if_old();
        Ok(())
    }

    /// Rewrites the log now, or waits for that, if a segment of `length` would take the space that a rewrite needs.
    fn free_space_for(&mut self, length: u64) {
        // A rewrite in progress does not cover the segments that were closed since it began.
        for _ in 0..2 {
            let live = self.rewriting.as_ref().map_or(0, |rewriting| rewriting.live).max(self.live.bytes());
            let written = self.rewriting.as_ref().map_or(0, |it| it.progress.written.load(Ordering::Relaxed));
            if self.disk.space().without(written).fits(live, 2 * length) {
                return;
            }
            if self.has_garbage() {
                self.rewrite_if_possible();
            }
            self.rewriting.iter_mut().for_each(Rewriting::join);
            self.rewritten();
        }
    }

    /// Whether a rewrite frees enough to be worthwhile on a small disk.
    fn has_garbage(&self) -> bool {
        self.disk.space().used.saturating_sub(2 * self.active.length()) > self.live.bytes() / 4 * 5
    }

    fn next_length(&self) -> u64 {
        let length = (self.active.length() * 2).clamp(self.plan.first_segment, self.plan.largest_segment);
        length.min(self.disk.space().longest_segment())
    }

    /// Preallocates the next segment in the background, so that batches need not wait for it.
    fn make_spare(&mut self) {
        let (disk, at) = (self.disk.clone(), self.active.place().next());
        let (length, next) = (self.next_length(), self.next);
        self.spare = Some(Task::start(self.plan.inline, move || {
            Segment::create(&*disk, at, length, next, WhenFull::Fail)
        }));
    }

    fn is_old(&self) -> bool {
        let Extent { snapshot, segments, .. } = self.extent;
        // Any two consecutive full segments hold at least one segment's worth of batches.
        let needed = 2 * (segments / self.plan.largest_segment) as usize;
        self.closed.segments.len() > needed + self.plan.most_segments
            || self.has_shrunk()
            || segments >= self.rewrite_at
                && snapshot + segments >= self.plan.amplification * self.live.bytes()
    }

    fn rewrite_if_old(&mut self) {
        let space = self.disk.space();
        if self.is_old() || space.used > space.free && self.has_garbage() {
            self.rewrite_if_possible();
        }
    }

    fn rewrite_if_possible(&mut self) {
        if self.rewriting.is_some() || self.closed.segments.is_empty() {
            return;
        }
        // A snapshot that filled the disk would make batches fail.
        if self.disk.space().fits(self.closed_live, 0) {
            self.rewrite();
        } else if self.failed_with.replace(self.closed_live).is_none() {
            tracing::warn!(
                "the disk is too full to rewrite the store's log: erase keys, or enlarge the disk"
            );
        }
    }

    /// Replaces the closed files with a snapshot in the background.
    fn rewrite(&mut self) {
        let inline = self.plan.inline;
        let progress = Arc::new(Progress { is_urgent: inline.into(), ..Progress::default() });
        let (disk, files, shared) = (self.disk.clone(), self.closed.clone(), progress.clone());
        let batches = self.extent.first..self.closed_next;
        let task = Task::start(inline, move || snapshot::rewrite(&*disk, &files, batches, &shared));
        self.track_rewrite(task, progress);
    }

    fn track_rewrite(&mut self, task: Task<u64>, progress: Arc<Progress>) {
        self.rewriting = Some(Rewriting {
            task,
            progress,
            files: self.closed.clone(),
            segments: self.extent.segments,
            live: self.closed_live,
            next: self.closed_next,
        });
        self.rewritten();
    }

    /// Applies the result of a background rewrite, if one has finished.
    fn rewritten(&mut self) {
        let Some(result) = self.rewriting.as_ref().and_then(|rewriting| rewriting.task.poll()) else {
            return;
        };
        let Some(rewriting) = self.rewriting.take() else { return };
        self.failed_with = result.is_err().then(|| self.live.bytes());
        match result {
            Ok(length) => {
                let count = rewriting.files.segments.len();
                self.closed.snapshot = rewriting.files.segments.last().copied();
                self.closed.segments.drain(..count);
                self.extent.segments -= rewriting.segments;
                self.extent.snapshot = length;
                self.extent.first = rewriting.next;
                self.rewrite_at = self.plan.rewrite_at.max(length);
            }
            Err(error) => {
                let error = Escaped(&error.to_string()).to_string();
                tracing::warn!(%error, "cannot rewrite the store's log; it will grow until a retry succeeds");
                self.rewrite_at = self.extent.segments + self.plan.rewrite_at;
            }
        }
    }
}
