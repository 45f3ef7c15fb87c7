//! The disk space that a store may use.

use std::path::Path;

/// The free bytes of a directory's file system, where the system reports them.
#[cfg(unix)]
#[allow(clippy::useless_conversion)] // The types differ between systems.
pub(super) fn free(dir: &Path) -> Option<u64> {
    let stats = nix::sys::statvfs::statvfs(dir).ok().filter(|stats| stats.blocks() > 0)?;
    Some(u64::from(stats.blocks_available()).saturating_mul(stats.fragment_size().into()))
}

#[cfg(not(unix))]
pub(super) fn free(_: &Path) -> Option<u64> {
    None
}

/// The largest store that the disk allows, in bytes. The log has each value twice, and a rewrite adds a third copy
/// while writes go on.
pub(super) fn disk_quota(dir: &Path) -> Option<u64> {
    let files = std::fs::read_dir(dir).ok()?.flatten();
    let own = files.filter(|file| file.file_name().to_string_lossy().starts_with("store-"));
    let used: u64 = own.filter_map(|file| Some(file.metadata().ok()?.len())).sum();
    Some(free(dir)?.saturating_add(used) / 4)
}
