//! Waiting for space on a full disk.
//!
//! The batch stays in flight meanwhile, so the seat sends no reply that depends on it and counts as stalled. Only two
//! steps are repeated: filling a segment under its temporary name, and writing a frame before its sync. After any other
//! failure the disk's contents are unknown.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::space::Space;

/// How often a waiting write checks for space.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The state that a directory's storage thread shares with its owner.
#[derive(Debug, Default)]
pub(super) struct Shortage {
    /// Unset during a restore or a conversion, and once the store is closing.
    pub(super) may_wait: AtomicBool,
    /// Whether a write waits for space, or no further segment fits.
    pub(super) is_full: Arc<AtomicBool>,
}

impl Shortage {
    /// Blocks until `dir` has `bytes` free. Returns false if the write should fail instead.
    pub(super) fn wait(&self, dir: &Path, bytes: u64) -> bool {
        while self.may_wait.load(Relaxed) {
            self.record(true);
            std::thread::sleep(RETRY_INTERVAL);
            if Space::of(dir).free >= bytes {
                return true;
            }
        }
        false
    }

    /// Publishes whether the disk is full, and logs a change.
    pub(super) fn record(&self, is_full: bool) {
        match (self.is_full.swap(is_full, Relaxed), is_full) {
            (false, true) => {
                tracing::error!("the disk is full: free space on it, and this seat continues by itself")
            }
            (true, false) => tracing::info!("the disk has space again"),
            _ => {}
        }
    }
}
