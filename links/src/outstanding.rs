//! Accounting of unsent frames, pending closes and dropped frames.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::task::AtomicWaker;

use crate::runtime::{Runtime, Sleep};

/// Counters of a transport's unsent and dropped frames.
#[derive(Debug, Default)]
pub struct Outstanding {
    count: AtomicUsize,
    bytes: AtomicUsize,
    dropped: AtomicU64,
    /// The length, in bytes, of the longest message for which the queues have grown, or 0.
    longest: AtomicUsize,
    waker: AtomicWaker,
}

/// A guard that counts a frame or a close as outstanding until it is dropped.
#[derive(Debug)]
pub struct Unsent {
    outstanding: Arc<Outstanding>,
    bytes: usize,
}

impl Outstanding {
    /// Registers an outstanding item of `bytes` bytes.
    pub(crate) fn add(self: &Arc<Self>, bytes: usize) -> Unsent {
        self.count.fetch_add(1, Ordering::AcqRel);
        self.bytes.fetch_add(bytes, Ordering::AcqRel);
        Unsent { outstanding: Arc::clone(self), bytes }
    }

    /// Returns the number of unsent bytes across all links.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Acquire)
    }

    /// Makes all queues large enough for messages of `length` bytes.
    pub(crate) fn grow_for(&self, length: usize) {
        self.longest.fetch_max(length, Ordering::Relaxed);
    }

    pub(crate) fn longest(&self) -> usize {
        self.longest.load(Ordering::Relaxed)
    }

    /// Counts a dropped frame and returns the new total.
    pub(crate) fn drop_one(&self) -> u64 {
        self.dropped.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Returns the number of frames dropped because they were too large or their link's queue was full.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Registers the waker and returns whether nothing is outstanding.
    fn poll_none(&self, cx: &Context<'_>) -> bool {
        self.waker.register(cx.waker());
        self.count.load(Ordering::Acquire) == 0
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        let bytes = self.outstanding.bytes.fetch_sub(self.bytes, Ordering::AcqRel);
        let count = self.outstanding.count.fetch_sub(1, Ordering::AcqRel);
        debug_assert!(count > 0 && bytes >= self.bytes, "an item counts until its guard is dropped");
        if count == 1 {
            self.outstanding.waker.wake();
        }
    }
}

/// The state of a flush with a timeout.
#[derive(Debug, Default)]
pub struct Flush {
    /// Set while a flush is in progress.
    timer: Option<Pin<Box<Sleep>>>,
}

impl Flush {
    /// Returns `Ready` when nothing is outstanding, or when `allowed` has elapsed since this flush was first polled.
    pub fn poll(
        &mut self,
        outstanding: &Outstanding,
        runtime: &Runtime,
        allowed: Duration,
        cx: &mut Context<'_>,
    ) -> Poll<()> {
        let timer = self.timer.get_or_insert_with(|| Box::pin(runtime.sleep(allowed)));
        if outstanding.poll_none(cx) || timer.as_mut().poll(cx).is_ready() {
            self.timer = None;
            return Poll::Ready(());
        }
        Poll::Pending
    }
}
