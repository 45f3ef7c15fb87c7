//! Reads the stores of `paxoskv/node`, and of `paxoskv/ws` with `data`, without changing them.
//!
//! This module finds the log and replays its entries, and `log` parses the file.
// See `web/js/node/directory.js`, `web/js/storage/files.js` and `web/src/entries.rs`.

mod log;

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use paxoskv::storage::{Record, StorageError};

/// The places of an instance's store. `next` exists only if a crash has interrupted a committed replacement.
const STORES: [&str; 2] = ["next", "store"];

/// The store that is in `dir`, or that belongs to the instance whose directory that is.
pub(super) fn find(dir: &Path) -> Option<PathBuf> {
    let is_store = |dir: &PathBuf| latest(dir, "log-").max(latest(dir, "opened-")).is_some();
    STORES.iter().map(|name| dir.join(name)).chain([dir.to_owned()]).find(is_store)
}

/// The stores of the instances that share this parent directory.
pub(super) fn find_in_parent(parent: &Path) -> Vec<PathBuf> {
    numbers(parent, "node-").into_iter().filter_map(|n| find(&parent.join(format!("node-{n}")))).collect()
}

/// Reads all records, without those of a torn last batch.
pub(super) fn read(store: &Path) -> Result<Vec<Record>, StorageError> {
    if is_running(&store.join("..")) {
        return Err(StorageError::InUse(store.display().to_string()));
    }
    // `opened-N` is made after `log-N`, so the log of the latest must be there.
    let opening = latest(store, "log-").max(latest(store, "opened-")).unwrap_or_default();
    let path = store.join(format!("log-{opening}"));
    let damaged = |what: &str| {
        StorageError::Failed(format!("the store is damaged: {} {what}; use the other stores", path.display()))
    };
    let bytes = read_log(&path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => damaged("is missing"),
        _ => StorageError::Failed(format!("cannot read {}: {error}", path.display())),
    })?;
    let mut records = BTreeMap::new();
    for entry in log::parse(&bytes).map_err(|what| damaged(&what))? {
        apply(&mut records, &entry).ok_or_else(|| damaged("has an entry in an unknown format"))?;
    }
    Ok(records.into_iter().map(|(key, value)| Record { key, value }).collect())
}

/// Reads only the start of any other file, which may be too large for the memory.
fn read_log(path: &Path) -> io::Result<Vec<u8>> {
    let (mut file, mut bytes) = (fs::File::open(path)?, Vec::new());
    file.by_ref().take(log::START).read_to_end(&mut bytes)?;
    if log::may_be_log(&bytes) {
        file.read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}

fn apply(records: &mut BTreeMap<Vec<u8>, Vec<u8>>, mut entry: &[u8]) -> Option<()> {
    let bytes = |rest: &mut &[u8]| {
        let length = u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?);
        Some(rest.split_off(..length as usize)?.to_vec())
    };
    while let Some(is_put) = entry.split_off_first() {
        let key = bytes(&mut entry)?;
        match is_put {
            0 => records.remove(&key),
            _ => records.insert(key, bytes(&mut entry)?),
        };
    }
    Some(())
}

/// An instance's lock is a socket that accepts connections while it runs.
#[cfg(unix)]
fn is_running(instance: &Path) -> bool {
    use std::os::fd::AsRawFd;
    use std::os::unix::net::UnixStream;

    let Ok(handle) = fs::File::open(instance) else { return false };
    // The directory's own path may be too long for a socket.
    let paths = [instance.to_owned(), format!("/proc/self/fd/{}", handle.as_raw_fd()).into()];
    let accepts = |n| paths.iter().any(|dir| UnixStream::connect(dir.join(format!("lock-{n}"))).is_ok());
    numbers(instance, "lock-").into_iter().any(accepts)
}

#[cfg(not(unix))]
fn is_running(_: &Path) -> bool {
    false
}

/// The numbers that follow `prefix` in the names in `dir`, in order.
fn numbers(dir: &Path, prefix: &str) -> Vec<u64> {
    let names = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let mut all: Vec<u64> =
        names.filter_map(|name| name.to_str()?.strip_prefix(prefix)?.parse().ok()).collect();
    all.sort_unstable();
    all
}

fn latest(dir: &Path, prefix: &str) -> Option<u64> {
    numbers(dir, prefix).pop()
}
