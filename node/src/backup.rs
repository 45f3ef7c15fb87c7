//! Reading, writing and restoring backup files.
//!
//! A backup consists of a title line followed by parts. Each part starts with its length and a running CRC-32 of all
//! parts up to and including this one, both 4 bytes and big-endian. The rest of the part is a wire-format frame.
//! The first frame holds the cluster's status, and each later frame holds a page of keys.
//! The last page is marked, so truncation is detected.
//!
//! A mutable entry has one more field than a write-once entry, so releases without swaps refuse a backup that has one.
// See `docs/internals/formats.md`.

use std::io::{self, BufRead, Read, Write};
use std::path::Path;
use std::sync::OnceLock;
use std::time::UNIX_EPOCH;

use crc32fast::Hasher;
use paxoskv_core::replica::{Contents, FirstStore, new_store_at};
use paxoskv_core::wire::{Message, Outcome, read_frame, write_frame};
use paxoskv_core::{SavedKey, Status};

use crate::storage::{LogStorage, StorageError};

/// The first line of a backup.
const TITLE: &[u8] = b"PaxosKV backup 1\n";

/// The maximum length of a part in bytes. It fits a full page plus a value of the maximum size.
const LONGEST_PART: u32 = 64 << 20;

/// A page is written once it has `PAGE_KEYS` keys or more than `PAGE_BYTES` bytes of values.
const PAGE_KEYS: usize = 1_000;
const PAGE_BYTES: usize = 256 << 10;

/// A streaming writer for backup files.
///
/// The backup is invalid until [`finish`](Self::finish) is called.
#[derive(Debug)]
pub struct BackupWriter<W> {
    to: W,
    checksum: Hasher,
    page: Vec<SavedKey>,
    bytes: usize,
}

impl<W: Write> BackupWriter<W> {
    /// Starts a backup by writing the title line and the cluster's status.
    ///
    /// # Errors
    /// Returns an error if the underlying writer fails.
    pub fn new(to: W, status: Status) -> io::Result<Self> {
        let mut writer = Self { to, checksum: Hasher::new(), page: Vec::new(), bytes: 0 };
        writer.to.write_all(TITLE)?;
        writer.write(Outcome::Status { status })?;
        Ok(writer)
    }

    /// Adds a key to the backup. Keys are buffered and written in pages.
    ///
    /// # Errors
    /// Returns an error if the underlying writer fails.
    pub fn add(&mut self, key: SavedKey) -> io::Result<()> {
        self.bytes += key.entry.as_ref().map_or(0, |entry| entry.value.cbor().len());
        self.page.push(key);
        if self.page.len() == PAGE_KEYS || self.bytes > PAGE_BYTES { self.end_page(true) } else { Ok(()) }
    }

    /// Writes the last page, flushes the underlying writer and returns it.
    ///
    /// # Errors
    /// Returns an error if the underlying writer fails.
    pub fn finish(mut self) -> io::Result<W> {
        self.end_page(false)?;
        self.to.flush()?;
        Ok(self.to)
    }

    fn end_page(&mut self, more: bool) -> io::Result<()> {
        self.bytes = 0;
        let keys = std::mem::take(&mut self.page);
        self.write(Outcome::Backup { number: 0, keys, more })
    }

    fn write(&mut self, outcome: Outcome) -> io::Result<()> {
        let frame = write_frame(&[Message::Response { number: 0, outcome }]);
        let length = u32::try_from(frame.len()).map_err(io::Error::other)?.to_be_bytes();
        self.checksum.update(&length);
        self.checksum.update(&frame);
        self.to.write_all(&length)?;
        self.to.write_all(&self.checksum.clone().finalize().to_be_bytes())?;
        self.to.write_all(&frame)
    }
}

/// An iterator over the keys of a backup, in listing order.
///
/// Iteration ends at the first error. In that case, discard the keys that were already read.
#[derive(Debug)]
pub struct BackupReader<R> {
    from: R,
    checksum: Hasher,
    status: Status,
    page: std::vec::IntoIter<SavedKey>,
    more: bool,
}

impl<R: BufRead> BackupReader<R> {
    /// Opens a backup and reads the cluster's status from it.
    ///
    /// # Errors
    /// Returns [`io::ErrorKind::InvalidData`] if the input is damaged or is not a backup, and any error of the
    /// underlying reader.
    pub fn new(mut from: R) -> io::Result<Self> {
        let mut title = Vec::new();
        from.by_ref().take(TITLE.len() as u64).read_to_end(&mut title)?;
        if title != TITLE {
            return Err(damaged("it is not a backup in a supported format"));
        }
        let mut checksum = Hasher::new();
        match read(&mut from, &mut checksum)? {
            Outcome::Status { status } => {
                Ok(Self { from, checksum, status, page: Vec::new().into_iter(), more: true })
            }
            _ => Err(damaged("it does not start with the cluster's status")),
        }
    }

    /// Returns the cluster's status at the time of the backup.
    pub fn status(&self) -> &Status {
        &self.status
    }

    fn next_page(&mut self) -> io::Result<()> {
        match read(&mut self.from, &mut self.checksum)? {
            Outcome::Backup { keys, more, .. } => (self.page, self.more) = (keys.into_iter(), more),
            _ => return Err(damaged("a part of it is not a list of keys")),
        }
        if self.more || self.from.fill_buf()?.is_empty() {
            Ok(())
        } else {
            Err(damaged("it has trailing data"))
        }
    }
}

impl<R: BufRead> Iterator for BackupReader<R> {
    type Item = io::Result<SavedKey>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(key) = self.page.next() {
                return Some(Ok(key));
            }
            if !self.more {
                return None;
            }
            if let Err(error) = self.next_page() {
                (self.page, self.more) = (Vec::new().into_iter(), false);
                return Some(Err(error));
            }
        }
    }
}

/// Reads one part.
fn read(from: &mut impl Read, checksum: &mut Hasher) -> io::Result<Outcome> {
    let cut = |error: io::Error| match error.kind() {
        io::ErrorKind::UnexpectedEof => damaged("it is truncated"),
        _ => error,
    };
    let (mut length, mut expected) = ([0; 4], [0; 4]);
    from.read_exact(&mut length).map_err(cut)?;
    from.read_exact(&mut expected).map_err(cut)?;
    let count = u32::from_be_bytes(length);
    if count > LONGEST_PART {
        return Err(damaged("a part of it has an invalid length"));
    }
    let mut frame = Vec::new();
    from.take(count.into()).read_to_end(&mut frame)?;
    if frame.len() as u64 != u64::from(count) {
        return Err(damaged("it is truncated"));
    }
    checksum.update(&length);
    checksum.update(&frame);
    if checksum.clone().finalize().to_be_bytes() != expected {
        return Err(damaged("a part of it has a wrong checksum"));
    }
    let messages =
        read_frame(&frame).map_err(|error| damaged(&format!("a part of it is damaged: {error}")))?;
    match messages.into_iter().next() {
        Some(Message::Response { outcome, .. }) => Ok(outcome),
        _ => Err(damaged("a part of it is not a list of keys")),
    }
}

fn damaged(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.to_owned())
}

/// Creates a store in `folder` that holds `keys`, as the only seat of a new cluster named `cluster`.
///
/// Start a node in seat 1 on this directory, then add seats with `paxoskv resize`. The directory may already exist (a
/// mounted volume, for example) and may contain other files. An interrupted restore can be retried, and no node
/// starts on the directory until then.
///
/// Fencing tokens continue from the system clock, above those of every earlier restore: see [`new_store_at`].
///
/// # Errors
/// Returns [`StorageError::Failed`] if the directory already holds a store or cannot be written, and
/// [`StorageError::InUse`] if another process is creating a store there.
pub async fn restore(
    folder: &Path,
    cluster: &str,
    keys: impl IntoIterator<Item = SavedKey>,
) -> Result<(), StorageError> {
    try_restore(folder, cluster, keys.into_iter().map(Ok)).await
}

/// Like [`restore`], for keys that are read on the way, as from a [`BackupReader`].
///
/// # Errors
/// Those of [`restore`], and [`StorageError::Failed`] with the text of the first error among `keys`.
pub async fn try_restore(
    folder: &Path,
    cluster: &str,
    keys: impl IntoIterator<Item = io::Result<SavedKey>>,
) -> Result<(), StorageError> {
    let (entropy, now) = (entropy()?, UNIX_EPOCH.elapsed().unwrap_or_default());
    let failure = OnceLock::new();
    let keys = keys.into_iter().map_while(|key| key.map_err(|error| failure.set(error.to_string())).ok());
    // Further records follow the last key, so an error is always noticed.
    let records = new_store_at(cluster, entropy, now, keys)
        .map(|record| failure.get().map_or(Ok(record), |why| Err(StorageError::Failed(why.clone()))));
    LogStorage::create(folder, records).await
}

/// Like [`restore`], from the surviving stores of a cluster whose nodes have all stopped. It needs a Tokio runtime.
///
/// Holders of the old cluster's locks may still be at work. So this takes as long as its session grace, or its longest
/// TTL of a session up to a minute. A lock or key that a session with a TTL holds then stays taken for another TTL.
///
/// # Errors
/// Those of [`restore`].
pub async fn restore_from_stores(
    folder: &Path,
    cluster: &str,
    stores: &Contents,
) -> Result<(), StorageError> {
    let holders = tokio::time::sleep(FirstStore::wait_for_holders(stores));
    let records =
        FirstStore::replacing(cluster, entropy()?, UNIX_EPOCH.elapsed().unwrap_or_default(), stores);
    LogStorage::create_after(folder, records.into_iter().map(Ok), holders).await
}

fn entropy() -> Result<[u8; 32], StorageError> {
    let mut entropy = [0; 32];
    getrandom::fill(&mut entropy).map_err(|error| {
        StorageError::Failed(format!("cannot get random numbers from the system: {error}"))
    })?;
    Ok(entropy)
}

#[cfg(test)]
mod tests {
    use paxoskv_core::{Bucket, Entry, Epoch, Generation, Key, KeyId, RequestId, Value};

    use super::*;

    fn key(n: u32) -> SavedKey {
        let id = KeyId::new(Bucket::default(), Key::new(&n).unwrap());
        let value = Value::new(&"x".repeat(500)).unwrap();
        let entry = Entry { value, leases: Vec::new(), request: RequestId([1; 16]) };
        SavedKey { id, generation: Generation(u64::from(n)), entry: (!n.is_multiple_of(3)).then_some(entry) }
    }

    fn backup() -> Vec<u8> {
        let mut status = Status::new("test", 3, Vec::new());
        (status.quorum, status.epoch) = (true, Epoch(2));
        let mut writer = BackupWriter::new(Vec::new(), status).unwrap();
        (0..2_000).for_each(|n| writer.add(key(n)).unwrap());
        writer.finish().unwrap()
    }

    fn read_all(bytes: &[u8]) -> io::Result<Vec<SavedKey>> {
        BackupReader::new(bytes)?.collect()
    }

    #[test]
    fn what_is_written_is_read() {
        let bytes = backup();
        assert_eq!(BackupReader::new(&*bytes).unwrap().status().cluster, "test");
        assert_eq!(read_all(&bytes).unwrap(), (0..2_000).map(key).collect::<Vec<_>>());
    }

    #[test]
    fn whatever_is_cut_changed_or_added_is_noticed() {
        let bytes = backup();
        for end in (0..bytes.len()).step_by(997) {
            assert!(read_all(&bytes[..end]).is_err(), "the first {end} bytes");
        }
        for at in (0..bytes.len()).step_by(997) {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(read_all(&changed).is_err(), "byte {at}");
        }
        assert!(read_all(&[&*bytes, b"x"].concat()).is_err());
    }
}
