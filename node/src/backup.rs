//! Backups in files, and new clusters made of them.
//!
//! A file has a line that says what it is, and then parts. Each part begins with its length and a CRC-32 over all parts so far,
//! this one included, both of 4 bytes, big-endian; the rest is a frame of the wire format
//! (`docs/internals/formats.md`). The first
//! frame holds the cluster's status, each further one a page of keys. The last page says that it is the last.

use std::io::{self, BufRead, Read, Write};
use std::path::Path;
use std::time::UNIX_EPOCH;

use crc32fast::Hasher;
use paxoskv_core::replica::new_store_at;
use paxoskv_core::wire::{Message, Outcome, read_frame, write_frame};
use paxoskv_core::{SavedKey, Status};

use crate::storage::{LogStorage, StorageError};

/// The first line of a backup.
const TITLE: &[u8] = b"PaxosKV backup 1\n";

/// A part is no longer than this: a page, and a value of the largest size.
const LONGEST_PART: u32 = 64 << 20;

/// So many keys, or bytes of values, are written at a time.
const PAGE_KEYS: usize = 1_000;
const PAGE_BYTES: usize = 256 << 10;

/// Writes a backup.
#[derive(Debug)]
pub struct BackupWriter<W> {
    to: W,
    checksum: Hasher,
    page: Vec<SavedKey>,
    bytes: usize,
}

impl<W: Write> BackupWriter<W> {
    /// Begins a backup of a cluster that is in this state.
    ///
    /// # Errors
    /// That it could not be written.
    pub fn new(to: W, status: Status) -> io::Result<Self> {
        let mut writer = Self { to, checksum: Hasher::new(), page: Vec::new(), bytes: 0 };
        writer.to.write_all(TITLE)?;
        writer.write(Outcome::Status { status })?;
        Ok(writer)
    }

    /// Adds a key.
    ///
    /// # Errors
    /// That it could not be written.
    pub fn add(&mut self, key: SavedKey) -> io::Result<()> {
        self.bytes += key.entry.as_ref().map_or(0, |entry| entry.value.cbor().len());
        self.page.push(key);
        if self.page.len() == PAGE_KEYS || self.bytes > PAGE_BYTES { self.end_page(true) } else { Ok(()) }
    }

    /// Writes the end, without which it is no backup. Gives back where it was written to.
    ///
    /// # Errors
    /// That it could not be written.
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

/// Reads a backup: its keys, in the order of listings. An error is the last item, and then none of the keys is to be used.
#[derive(Debug)]
pub struct BackupReader<R> {
    from: R,
    checksum: Hasher,
    status: Status,
    page: std::vec::IntoIter<SavedKey>,
    more: bool,
}

impl<R: BufRead> BackupReader<R> {
    /// Begins to read a backup.
    ///
    /// # Errors
    /// That it is none, or could not be read.
    pub fn new(mut from: R) -> io::Result<Self> {
        let mut title = Vec::new();
        from.by_ref().take(TITLE.len() as u64).read_to_end(&mut title)?;
        if title != TITLE {
            return Err(damaged("it is no backup that this program knows"));
        }
        let mut checksum = Hasher::new();
        match read(&mut from, &mut checksum)? {
            Outcome::Status { status } => {
                Ok(Self { from, checksum, status, page: Vec::new().into_iter(), more: true })
            }
            _ => Err(damaged("it does not begin with the cluster's status")),
        }
    }

    /// The cluster when the backup was made.
    pub fn status(&self) -> &Status {
        &self.status
    }

    fn next_page(&mut self) -> io::Result<()> {
        match read(&mut self.from, &mut self.checksum)? {
            Outcome::Backup { keys, more, .. } => (self.page, self.more) = (keys.into_iter(), more),
            _ => return Err(damaged("a part of it is no list of keys")),
        }
        if self.more || self.from.fill_buf()?.is_empty() {
            Ok(())
        } else {
            Err(damaged("something follows its end"))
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
        io::ErrorKind::UnexpectedEof => damaged("it is cut short"),
        _ => error,
    };
    let (mut length, mut expected) = ([0; 4], [0; 4]);
    from.read_exact(&mut length).map_err(cut)?;
    from.read_exact(&mut expected).map_err(cut)?;
    let count = u32::from_be_bytes(length);
    if count > LONGEST_PART {
        return Err(damaged("a part of it is changed"));
    }
    let mut frame = Vec::new();
    from.take(count.into()).read_to_end(&mut frame)?;
    if frame.len() as u64 != u64::from(count) {
        return Err(damaged("it is cut short"));
    }
    checksum.update(&length);
    checksum.update(&frame);
    if checksum.clone().finalize().to_be_bytes() != expected {
        return Err(damaged("a part of it is changed"));
    }
    let messages =
        read_frame(&frame).map_err(|error| damaged(&format!("a part of it is damaged: {error}")))?;
    match messages.into_iter().next() {
        Some(Message::Response { outcome, .. }) => Ok(outcome),
        _ => Err(damaged("a part of it is no list of keys")),
    }
}

fn damaged(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.to_owned())
}

/// Makes a store in this folder, in seat 1 of a new cluster of that name, whose only seat that is. Other seats can be added once
/// a node runs there (`paxoskv resize`).
///
/// The folder may be there already, as a mounted volume is, and may have other files. If this is interrupted, it can be done again.
///
/// Fencing tokens continue from the system clock, above those of every earlier restore: see [`new_store_at`].
///
/// # Errors
/// [`StorageError::Failed`] where there is a store in the folder, or it cannot be written;
/// [`StorageError::InUse`] where another process is making one.
pub async fn restore(
    folder: &Path,
    cluster: &str,
    keys: impl IntoIterator<Item = SavedKey>,
) -> Result<(), StorageError> {
    let mut entropy = [0; 32];
    getrandom::fill(&mut entropy)
        .map_err(|error| StorageError::Failed(format!("the system gives no random numbers: {error}")))?;
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    LogStorage::create(folder, new_store_at(cluster, entropy, now, keys)).await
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
        let status = Status {
            cluster: "test".into(),
            cluster_size: 3,
            quorum: true,
            epoch: Epoch(2),
            seats: Vec::new(),
            observers: 0,
        };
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
