//! Replaces a store atomically, although its files move one at a time.
//!
//! The new store is built in a subdirectory, whose name shows the stage. Whoever uses the store next finishes a
//! replacement that has reached [`COMPLETE`].

use std::path::Path;
use std::{fs, io};

use paxoskv_core::storage::StorageError;

use super::disk::{make_folder, sync_folder};
use super::names::Name;
use super::read::failed;

/// The new store is being written. The old one still counts.
#[cfg(feature = "_ws")]
const PARTIAL: &str = "next.partial";

/// The new store counts, and the old one's files are moving out.
const COMPLETE: &str = "next.complete";

/// The new store's files are moving in.
const MOVING: &str = "next.moving";

/// Where the old store stays until the next replacement.
const REPLACED: &str = "replaced";

#[cfg(feature = "_ws")]
impl super::LogStorage {
    /// Replaces the store in `dir`, if any, by one with these records. This blocks on the disk.
    pub(crate) async fn replace(dir: &Path, records: Vec<super::Record>) -> Result<(), StorageError> {
        let _locked = super::disk::Folder::open(dir)?;
        super::aside::finish(dir)?;
        finish(dir)?;
        for earlier in [PARTIAL, REPLACED].map(|name| dir.join(name)).iter().filter(|path| path.exists()) {
            fs::remove_dir_all(earlier).map_err(not_replaced(dir))?;
        }
        Self::create(&dir.join(PARTIAL), records.into_iter().map(Ok)).await?;
        rename(dir, PARTIAL, COMPLETE).map_err(not_replaced(dir))?;
        finish(dir)
    }
}

/// Whether `dir` has a new store whose files are not all in place.
pub(super) fn is_under_way(dir: &Path) -> bool {
    [COMPLETE, MOVING].iter().any(|stage| dir.join(stage).exists())
}

/// Finishes a replacement that is under way, if any. The caller must hold the directory lock.
pub(super) fn finish(dir: &Path) -> Result<(), StorageError> {
    move_out(dir).and_then(|()| move_in(dir)).map_err(not_replaced(dir))
}

fn move_out(dir: &Path) -> io::Result<()> {
    if !dir.join(COMPLETE).exists() {
        return Ok(());
    }
    make_folder(&dir.join(REPLACED))?;
    move_files(dir, &dir.join(REPLACED))?;
    rename(dir, COMPLETE, MOVING)
}

fn move_in(dir: &Path) -> io::Result<()> {
    let moving = dir.join(MOVING);
    if !moving.exists() {
        return Ok(());
    }
    move_files(&moving, dir)?;
    fs::remove_dir_all(moving)?;
    sync_folder(dir)
}

fn move_files(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        if name == super::OLD || Name::parse(&name.to_string_lossy()).is_some() {
            fs::rename(from.join(&name), to.join(&name))?;
        }
    }
    sync_folder(to)?;
    sync_folder(from)
}

fn rename(dir: &Path, from: &str, to: &str) -> io::Result<()> {
    fs::rename(dir.join(from), dir.join(to))?;
    sync_folder(dir)
}

fn not_replaced(dir: &Path) -> impl Fn(io::Error) -> StorageError {
    move |error| failed("replace the store in", &dir.display().to_string(), &error)
}

#[cfg(test)]
#[cfg(feature = "_ws")]
mod tests {
    use futures::executor::block_on;
    use paxoskv_core::Storage;
    use paxoskv_core::storage::{Batch, Record};

    use super::super::LogStorage;
    use super::*;

    fn records(keys: [u8; 2]) -> Vec<Record> {
        keys.map(|key| Record { key: vec![key], value: vec![key] }).into()
    }

    /// Each record gets a file of its own. Two such stores have files of the same names.
    fn write(dir: &Path, records: Vec<Record>) {
        for record in records {
            let mut storage = LogStorage::open(dir).unwrap();
            let opening = block_on(storage.open()).unwrap().opening;
            block_on(storage.apply(Batch { opening, puts: vec![record], removes: Vec::new() })).unwrap();
        }
    }

    fn move_one(from: &Path, to: &Path) {
        let mut names = fs::read_dir(from).unwrap().map(|entry| entry.unwrap().file_name());
        let name = names.find(|name| Name::parse(&name.to_string_lossy()).is_some()).unwrap();
        fs::create_dir_all(to).unwrap();
        fs::rename(from.join(&name), to.join(&name)).unwrap();
    }

    fn sorted(mut records: Vec<Record>) -> Vec<Record> {
        records.sort_by(|one, other| one.key.cmp(&other.key));
        records
    }

    #[test]
    fn a_crash_leaves_the_old_store_or_the_new_one() {
        let steps: [fn(&Path); 6] = [
            |dir| rename(dir, PARTIAL, COMPLETE).unwrap(),
            |dir| move_one(dir, &dir.join(REPLACED)),
            |dir| move_files(dir, &dir.join(REPLACED)).unwrap(),
            |dir| rename(dir, COMPLETE, MOVING).unwrap(),
            |dir| move_one(&dir.join(MOVING), dir),
            |dir| move_files(&dir.join(MOVING), dir).unwrap(),
        ];
        for done in 0..=steps.len() {
            let folder = tempfile::tempdir().unwrap();
            let dir = folder.path();
            write(dir, records([1, 2]));
            write(&dir.join(PARTIAL), records([3, 4]));
            steps[..done].iter().for_each(|step| step(dir));
            assert!(LogStorage::exists(dir), "{done}");
            let found = match done % 2 {
                0 => block_on(LogStorage::open(dir).unwrap().open()).unwrap().records,
                _ => LogStorage::read(dir).unwrap(),
            };
            assert_eq!(sorted(found), records(if done == 0 { [1, 2] } else { [3, 4] }), "{done}");
        }
    }

    #[test]
    fn replaces_any_store_and_keeps_the_last_one() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        write(&dir.join(PARTIAL), records([7, 8]));
        for keys in [[1, 2], [3, 4], [5, 6]] {
            block_on(LogStorage::replace(dir, records(keys))).unwrap();
            assert_eq!(sorted(LogStorage::read(dir).unwrap()), records(keys));
        }
        assert_eq!(sorted(LogStorage::read(&dir.join(REPLACED)).unwrap()), records([3, 4]));
    }
}
