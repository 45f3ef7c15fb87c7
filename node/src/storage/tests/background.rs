//! Batches do not wait for background work.

use std::io::{self, Read};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use super::super::disk::{Disk, Folder, Output};
use super::super::log::{Log, Plan};
use super::faulty::Faulty;
use super::{batch, content, realistic, store_with};

/// Background threads create no file until the sender is dropped.
struct Gated(Faulty, Mutex<mpsc::Receiver<()>>);

impl Disk for Gated {
    fn create(&self, name: &str) -> io::Result<Box<dyn Output>> {
        if std::thread::current().name() == Some("paxoskv-log") {
            // The limit only turns a deadlock into a failure.
            let _ = self.1.lock().unwrap().recv_timeout(Duration::from_secs(30));
        }
        self.0.create(name)
    }
    fn place(&self, name: &str) -> String {
        self.0.place(name)
    }
    fn names(&self) -> io::Result<Vec<String>> {
        self.0.names()
    }
    fn open(&self, name: &str) -> io::Result<Box<dyn Output>> {
        self.0.open(name)
    }
    fn read(&self, name: &str) -> io::Result<Box<dyn Read + Send>> {
        self.0.read(name)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn sync_names(&self) -> io::Result<()> {
        self.0.sync_names()
    }
}

#[test]
fn a_removal_does_not_wait_for_preallocation_and_its_space_is_freed_later() {
    let (disk, plan) = (Faulty::default(), Plan { most_unused: u64::MAX, ..realistic() });
    let mut store = store_with(&disk, plan);
    let opening = store.open().unwrap().opening;
    store.apply(&batch(opening, &[(b"large", &vec![1; 50_000]), (b"small", b"")], &[])).unwrap();
    drop(store);
    let (gate, receiver) = mpsc::channel();
    let gated = Arc::new(Gated(disk.clone(), receiver.into()));
    let (mut log, loaded) = Log::open(gated, Plan { inline: false, ..plan }).unwrap();
    let files = disk.list();
    log.apply((&batch(loaded.opening, &[], &[b"large"])).into()).unwrap();
    assert!(log.has_shrunk() && disk.list() == files);
    drop(gate);
    while log.has_shrunk() {
        log.tidy();
        std::thread::yield_now();
    }
    drop(log);
    assert!(!files.iter().any(|name| disk.list().contains(name)));
    assert!(content(&disk).unwrap().keys().eq([b"small"]));
}

#[cfg(unix)]
#[test]
fn a_file_is_freed_in_steps_unless_it_has_another_link() {
    let dir = tempfile::tempdir().unwrap();
    let (folder, path) = (Folder::open(dir.path()).unwrap(), dir.path().join("old"));
    std::fs::File::create(&path).unwrap().set_len(9 << 20).unwrap();
    std::fs::hard_link(&path, dir.path().join("copy")).unwrap();
    assert!(!folder.shorten("old").unwrap());
    folder.remove("copy").unwrap();
    assert_eq!([(); 3].map(|()| folder.shorten("old").unwrap()), [true, true, false]);
}
