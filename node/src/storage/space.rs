//! The disk space that a store may use.

use std::path::Path;

/// Segments are multiples of this many bytes on a disk with little space.
const SHORTEST_SEGMENT: u64 = 64 << 10;

/// A directory's file system, where the system reports it. All its files count as used.
#[cfg(unix)]
#[allow(clippy::useless_conversion)] // The types differ between systems.
pub(super) fn file_system(dir: &Path) -> Option<Space> {
    let stats = nix::sys::statvfs::statvfs(dir).ok().filter(|stats| stats.blocks() > 0)?;
    let [free, used] = [stats.blocks_available(), stats.blocks().saturating_sub(stats.blocks_free())]
        .map(|blocks| u64::from(blocks).saturating_mul(stats.fragment_size().into()));
    Some(Space { free, used })
}

#[cfg(not(unix))]
pub(super) fn file_system(_: &Path) -> Option<Space> {
    None
}

/// In bytes.
#[derive(Clone, Copy)]
pub(super) struct Space {
    pub(super) free: u64,
    /// The total length of the store's files.
    pub(super) used: u64,
}

impl Space {
    /// Stands in where the system reports nothing.
    pub(super) const UNLIMITED: Self = Self { free: u64::MAX, used: 0 };

    pub(super) fn of(dir: &Path) -> Self {
        let files = std::fs::read_dir(dir).into_iter().flatten().flatten();
        let own = files.filter(|file| file.file_name().to_string_lossy().starts_with("store-"));
        let used = own.filter_map(|file| Some(file.metadata().ok()?.len())).sum();
        file_system(dir).map_or(Self::UNLIMITED, |all| Self { used, ..all })
    }

    /// The largest store that fits. The log has each value twice, and a rewrite adds a third copy while writes go on.
    pub(super) fn quota(self) -> u64 {
        self.free.saturating_add(self.used) / 5
    }

    /// The longest segment to preallocate, in whole blocks.
    pub(super) fn longest_segment(self) -> u64 {
        (self.free / 16).max(1).next_multiple_of(SHORTEST_SEGMENT)
    }

    /// Whether no further segment fits.
    pub(super) fn is_full(self) -> bool {
        self.free < SHORTEST_SEGMENT
    }

    /// The space if `bytes` of the store's files had not been written.
    pub(super) fn without(self, bytes: u64) -> Self {
        Self { free: self.free.saturating_add(bytes), used: self.used.saturating_sub(bytes) }
    }

    /// Whether a snapshot of about `live` bytes fits, after `written` more.
    pub(super) fn fits(self, live: u64, written: u64) -> bool {
        self.free >= written + live + live / 8
    }
}
