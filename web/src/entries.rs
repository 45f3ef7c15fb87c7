//! The format of a store's log entries.
//!
//! An entry is a sequence of changes. Each change is a tag byte (1 for a put, 0 for a removal), the key and, for a put,
//! the value. Keys and values are prefixed with their length as a little-endian `u32`.

use std::collections::BTreeMap;

use paxoskv_core::storage::Record;
use paxoskv_sorted::Gather;

/// Soft limit on an entry's size in bytes. A larger batch is split into several entries.
const ENTRY: usize = 4 << 20;

/// The encoded size of a record, in bytes.
pub(crate) fn length(record: &Record) -> usize {
    9 + record.key.len() + record.value.len()
}

/// Encodes a batch as log entries.
pub(crate) fn write(puts: &[Record], removes: &[Vec<u8>]) -> Vec<Vec<u8>> {
    let mut entries: Vec<Vec<u8>> = Vec::new();
    let mut add = |key: &[u8], value: Option<&[u8]>| {
        if entries.last().is_none_or(|entry| entry.len() > ENTRY) {
            entries.push(Vec::new());
        }
        if let Some(entry) = entries.last_mut() {
            entry.push(value.is_some().into());
            for bytes in [Some(key), value].into_iter().flatten() {
                entry.extend_from_slice(&(bytes.len() as u32).to_le_bytes());
                entry.extend_from_slice(bytes);
            }
        }
    };
    puts.iter().for_each(|put| add(&put.key, Some(&put.value)));
    removes.iter().for_each(|key| add(key, None));
    entries
}

/// The records that result from replaying entries.
#[derive(Default)]
pub(crate) struct Records(BTreeMap<Vec<u8>, Vec<u8>>);

impl Records {
    /// Applies the next entry. Returns `None` if it is malformed.
    pub(crate) fn apply(&mut self, mut entry: &[u8]) -> Option<()> {
        while let Some(is_put) = entry.split_off_first() {
            let key = bytes(&mut entry)?;
            match is_put {
                0 => self.0.remove(&key),
                _ => self.0.insert(key, bytes(&mut entry)?),
            };
        }
        Some(())
    }

    pub(crate) fn into_vec(self) -> Vec<Record> {
        self.0.into_iter().map(|(key, value)| Record { key, value }).gather()
    }
}

fn bytes(rest: &mut &[u8]) -> Option<Vec<u8>> {
    let length = u32::from_le_bytes(rest.split_off(..4)?.try_into().ok()?);
    Some(rest.split_off(..length as usize)?.to_vec())
}

#[cfg(all(test, not(target_family = "wasm")))]
mod tests {
    use super::*;

    fn record(key: &[u8], value: &[u8]) -> Record {
        Record { key: key.to_vec(), value: value.to_vec() }
    }

    #[test]
    fn the_format_stays() {
        let puts = [record(b"k", b"vw")];
        assert_eq!(write(&puts, &[b"r".to_vec()]), [b"\x01\x01\0\0\0k\x02\0\0\0vw\0\x01\0\0\0r"]);
        assert_eq!(write(&puts, &[])[0].len(), length(&puts[0]));
        assert!(write(&[], &[]).is_empty());
    }

    #[test]
    fn later_changes_count_and_long_batches_are_several_entries() {
        let large = |n: u8| record(&[n], &vec![n; 3 << 20]);
        let first = write(&[large(1), large(2), large(3), record(b"", b"")], &[]);
        assert_eq!(first.len(), 2);
        let mut records = Records::default();
        for entry in first.iter().chain(&write(&[record(&[1], b"new")], &[vec![2], vec![9]])) {
            records.apply(entry).unwrap();
        }
        assert!(records.into_vec() == [record(b"", b""), record(&[1], b"new"), large(3)]);
    }

    #[test]
    fn an_entry_that_is_cut_off_is_none() {
        let entry = write(&[record(b"key", b"value")], &[]).remove(0);
        assert!((1..entry.len()).all(|end| Records::default().apply(&entry[..end]).is_none()));
    }
}
