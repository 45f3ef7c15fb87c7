//! Choosing a data directory among those of one parent, which several instances may share.
//!
//! The directories are numbered from 1, like those of nodes with a seat number, and such a node's store is adopted.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use paxoskv_core::codec::{Escaped, Quoted};
use paxoskv_core::instance::Record;
use paxoskv_core::storage::StorageError;
use tracing::warn;

use crate::storage::{Aside, LogStorage, RecordFile};

/// The directories of `paxoskv/node` have the same record, but another kind of store.
const NODE_PREFIX: &str = "node-";

/// Locks a directory of this cluster. Those whose store has held a seat come first, so that a restart of fewer
/// instances finds a quorum. `id` names a directory that has no record yet.
pub(super) fn choose(
    parent: &Path,
    cluster: &str,
    id: [u8; 16],
) -> Result<(RecordFile, Record), StorageError> {
    let numbers = numbers(parent, "")?;
    let own = (LogStorage::exists(parent) || RecordFile::path(parent).exists()).then(|| parent.to_owned());
    let mut existing: Vec<PathBuf> =
        own.into_iter().chain(numbers.iter().map(|n| parent.join(n.to_string()))).collect();
    existing.sort_by_cached_key(|dir| match read(dir) {
        Ok(Some(record)) => !record.is_seated(),
        _ => !LogStorage::exists(dir),
    });
    let unused = (1..=u32::MAX).filter(|n| !numbers.contains(n)).map(|n| parent.join(n.to_string()));
    for dir in existing.into_iter().chain(unused) {
        // Locking another cluster's directory even briefly could make its instance take a new one.
        if read(&dir)?.is_some_and(|record| record.cluster() != cluster) {
            continue;
        }
        let Some(file) = RecordFile::lock(&dir).map_err(failed("lock", &dir))? else { continue };
        let (record, is_new) = match read(&dir)? {
            Some(record) => (record, false),
            None => match first_record(parent, &dir, cluster, id) {
                // A node with a seat number is running there.
                Err(StorageError::InUse(_)) => continue,
                record => (record?, true),
            },
        };
        if record.cluster() == cluster {
            crate::native::copied::check(&dir)?;
            if is_new {
                save(&file, &record)?;
            }
            return Ok((file, record));
        }
        if is_new {
            let dir = dir.to_string_lossy();
            let (dir, other, cluster) = (Escaped(&dir), Quoted(record.cluster()), Quoted(cluster));
            warn!(
                "not using the store in {dir}, because it belongs to cluster {other}, not {cluster}: to serve its \
                 data, start all instances with that cluster name (--cluster)"
            );
        }
    }
    Err(StorageError::InUse(parent.display().to_string()))
}

pub(super) fn save(file: &RecordFile, record: &Record) -> Result<(), StorageError> {
    file.write(&record.encode()).map_err(failed("write to", file.dir()))
}

/// The numbers that follow `prefix` in the names of the existing directories, in order.
fn numbers(parent: &Path, prefix: &str) -> Result<Vec<u32>, StorageError> {
    let entries = match fs::read_dir(parent) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(failed("read", parent))?,
    };
    let mut numbers = Vec::new();
    for entry in entries {
        let name = entry.map_err(failed("read", parent))?.file_name();
        let Some(digits) = name.to_str().and_then(|name| name.strip_prefix(prefix)) else { continue };
        numbers.extend(digits.parse::<u32>().ok().filter(|number| number.to_string() == digits));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

fn read(dir: &Path) -> Result<Option<Record>, StorageError> {
    let path = RecordFile::path(dir);
    let bytes = RecordFile::read(dir).map_err(failed("read", &path))?;
    let unusable = |why| StorageError::Failed(format!("cannot use {}: {why}", path.display()));
    bytes.map(|bytes| Record::decode(&bytes).map_err(unusable)).transpose()
}

fn first_record(parent: &Path, dir: &Path, cluster: &str, id: [u8; 16]) -> Result<Record, StorageError> {
    let store = if LogStorage::exists(dir) { LogStorage::read(dir)? } else { Vec::new() };
    let has_cluster = Aside::TakenOut.folder(dir).exists() || has_data_of_node(parent, cluster)?;
    Record::adopting(cluster, id, &store, has_cluster)
        .map_err(|error| StorageError::Failed(error.to_string()))
}

/// Whether a JavaScript instance keeps this cluster in `parent`. An empty cluster must not take the place of its data.
fn has_data_of_node(parent: &Path, cluster: &str) -> Result<bool, StorageError> {
    for number in numbers(parent, NODE_PREFIX)? {
        let dir = parent.join(format!("{NODE_PREFIX}{number}"));
        if read(&dir)?.is_some_and(|record| record.cluster() == cluster && record.has_cluster()) {
            let dir = dir.to_string_lossy();
            warn!("{} has the data of a Node instance, so this one only joins its cluster", Escaped(&dir));
            return Ok(true);
        }
    }
    Ok(false)
}

fn failed(doing: &'static str, path: &Path) -> impl Fn(io::Error) -> StorageError {
    let path = path.display().to_string();
    move |error| StorageError::Failed(format!("cannot {doing} {path}: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(parent: &Path, cluster: &str) -> (String, RecordFile) {
        let (file, _) = choose(parent, cluster, [0; 16]).unwrap();
        (file.dir().strip_prefix(parent).unwrap().display().to_string(), file)
    }

    #[test]
    fn instances_and_clusters_share_a_parent() {
        let parent = tempfile::tempdir().unwrap();
        let (first, second) = (name(parent.path(), "jobs"), name(parent.path(), "jobs"));
        assert_eq!([&first.0, &second.0], ["1", "2"]);
        drop(first);
        assert_eq!(name(parent.path(), "shop").0, "3");
        assert_eq!(name(parent.path(), "jobs").0, "1");
    }

    #[test]
    fn the_data_of_a_node_instance_is_not_replaced() {
        let parent = tempfile::tempdir().unwrap();
        let file = RecordFile::lock(&parent.path().join("node-1")).unwrap().unwrap();
        save(&file, &Record::adopting("jobs", [1; 16], &[], true).unwrap()).unwrap();
        assert!(choose(parent.path(), "jobs", [0; 16]).unwrap().1.has_cluster());
        assert!(!choose(parent.path(), "shop", [0; 16]).unwrap().1.has_cluster());
    }

    #[test]
    fn a_damaged_record_is_an_error() {
        let parent = tempfile::tempdir().unwrap();
        name(parent.path(), "jobs").1.write(b"?").unwrap();
        let error = choose(parent.path(), "jobs", [0; 16]).unwrap_err().to_string();
        assert!(error.contains("instance: it is damaged"), "{error}");
    }
}
