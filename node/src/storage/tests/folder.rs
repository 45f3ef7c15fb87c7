//! The log in a real directory, with background threads.

use std::sync::Arc;

use paxoskv_core::storage::StorageError;

use super::super::disk::Folder;
use super::super::log::Plan;
use super::super::worker::Store;
use super::{Records, after, batch, realistic, records};

fn open(dir: &tempfile::TempDir) -> Store {
    let folder = Folder::open(dir.path()).expect("a folder");
    Store::new(Arc::new(folder), Plan { inline: false, ..realistic() })
}

#[test]
fn segments_and_snapshots_are_made_beside_the_batches() -> Result<(), StorageError> {
    let dir = tempfile::tempdir().expect("a folder");
    let mut expected = Records::new();
    for run in 0..3_u8 {
        let mut store = open(&dir);
        let loaded = store.open()?;
        assert_eq!(records(&loaded), expected);
        for n in 0..150_u8 {
            let length = usize::from(n) * 13 % 900;
            let batch = batch(loaded.opening, &[(&[n % 11, run], &vec![n; length])], &[&[n % 5, run]]);
            store.apply(&batch)?;
            expected = after(&expected, &batch);
        }
    }
    let files = std::fs::read_dir(dir.path()).expect("the folder").count();
    assert!(files < 20, "{files} files");
    Ok(())
}

#[test]
fn what_is_not_whole_is_removed() -> Result<(), StorageError> {
    let dir = tempfile::tempdir().expect("a folder");
    open(&dir).open()?;
    let unfinished = dir.path().join("store-000001-000009.log.new");
    std::fs::write(&unfinished, "half a segm").expect("written");
    let note = dir.path().join("store-notes.new");
    std::fs::write(&note, "another program's").expect("written");
    open(&dir).open()?;
    assert!(!unfinished.exists() && note.exists());
    Ok(())
}

#[test]
fn quick_restarts_leave_few_segments() -> Result<(), StorageError> {
    let dir = tempfile::tempdir().expect("a folder");
    for n in 0..10_u8 {
        let plan = Plan { inline: false, most_segments: Plan::default().most_segments, ..realistic() };
        let mut store = Store::new(Arc::new(Folder::open(dir.path())?), plan);
        let loaded = store.open()?;
        assert_eq!(loaded.records.first().map(|record| record.value[0]), n.checked_sub(1));
        store.apply(&batch(loaded.opening, &[(b"key", &[n])], &[]))?;
        drop(store);
        // The lock, a snapshot, and two segments for each of two openings.
        assert!(std::fs::read_dir(dir.path()).expect("the folder").count() <= 6, "opening {n}");
    }
    Ok(())
}
