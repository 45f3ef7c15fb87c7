//! Converts the redb store of an earlier release into a snapshot.

use std::fs::File;
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use paxoskv_core::Opening;
use paxoskv_core::storage::{Record, StorageError};
use redb::backends::InMemoryBackend;
use redb::{Builder, Database, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition};

use super::OLD;
use super::disk::Disk;
use super::names::{Files, Place};
use super::read::{damaged, failed};
use super::snapshot;

/// The start of a redb file.
const MAGIC: &[u8] = b"redb";

const META: TableDefinition<'static, &[u8], &[u8]> = TableDefinition::new("paxoskv.meta");
const RECORDS: TableDefinition<'static, &[u8], &[u8]> = TableDefinition::new("paxoskv.records");

/// Replaces the directory's redb file, if there is one, with a snapshot.
pub(super) fn convert(disk: &dyn Disk, folder: &Path) -> Result<(), StorageError> {
    let path = folder.join(OLD);
    let place = path.display().to_string();
    if !path.try_exists().map_err(|error| failed("look for", &place, &error))? {
        return Ok(());
    }
    let (from, records) = load(disk, folder, |builder| Ok(builder.open(&path)?))?;
    snapshot::write_records(disk, from, &records)?;
    tracing::info!(store = place, records = records.len(), "converted the redb store to the log format");
    let removed = disk.remove(OLD).and_then(|()| disk.sync_names());
    removed.map_err(|error| failed("remove", &place, &error))
}

/// Reads the redb file without changing it. redb repairs a file after a crash, so it gets an in-memory copy.
pub(super) fn read_old(disk: &dyn Disk, folder: &Path) -> Result<Vec<Record>, StorageError> {
    let unreadable = |error: io::Error| failed("read", &disk.place(OLD), &error);
    let (mut file, mut bytes) = (File::open(folder.join(OLD)).map_err(unreadable)?, Vec::new());
    // Any other file may be too large to read.
    file.by_ref().take(MAGIC.len() as u64).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes != MAGIC {
        return Err(damaged(&disk.place(OLD), "it is not a redb file"));
    }
    file.read_to_end(&mut bytes).map_err(unreadable)?;
    let open = |builder: &Builder| {
        let copy = InMemoryBackend::new();
        copy.set_len(bytes.len() as u64)?;
        copy.write(0, &bytes)?;
        Ok(builder.create_with_backend(copy)?)
    };
    load(disk, folder, open).map(|(_, records)| records)
}

/// Returns the redb file's position in the log and its records. Fails if other files in the directory supersede it.
fn load(
    disk: &dyn Disk,
    folder: &Path,
    open: impl FnOnce(&Builder) -> Result<Database, redb::Error>,
) -> Result<(Place, Vec<Record>), StorageError> {
    let place = disk.place(OLD);
    let names = disk.names().map_err(|error| failed("read", &folder.display().to_string(), &error))?;
    let files = Files::of(&names);
    if !files.segments.is_empty() {
        let why = "there is a log next to it, so an older release created it after the store was converted";
        return Err(damaged(&place, why));
    }
    // Some kinds of damage make redb panic.
    let read =
        catch_unwind(AssertUnwindSafe(|| read(open))).unwrap_or_else(|_| Err("reading it failed".into()));
    let (opening, records) = read.map_err(|why| damaged(&place, &why))?;
    let from = Place { opening, index: 0 };
    // A snapshot exists if a conversion was interrupted, in which case an older release may have used the file since.
    if files.snapshot.is_some_and(|snapshot| snapshot > from) {
        return Err(damaged(&place, "there is a newer snapshot next to it"));
    }
    Ok((from, records))
}

fn read(
    open: impl FnOnce(&Builder) -> Result<Database, redb::Error>,
) -> Result<(Opening, Vec<Record>), String> {
    let text = |error: redb::Error| match error {
        redb::Error::Io(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
            "it is truncated".to_owned()
        }
        error => error.to_string(),
    };
    let mut builder: Builder = Database::builder();
    builder.set_check_integrity_on_open(true);
    let db = open(&builder).map_err(text)?;
    let transaction = db.begin_read().map_err(|error| text(error.into()))?;
    let meta = transaction.open_table(META).map_err(|error| text(error.into()))?;
    let number = |key: &str| -> Result<u64, String> {
        let sealed = meta.get(key.as_bytes()).map_err(|error| text(error.into()))?;
        let number =
            sealed.as_ref().and_then(|sealed| unseal(key.as_bytes(), sealed.value())?.try_into().ok());
        number.map(u64::from_le_bytes).ok_or_else(|| format!("its {key} is missing or corrupt"))
    };
    if number("format")? != 1 {
        return Err("its format is unknown".into());
    }
    let opening = Opening(number("opening")?);
    let mut records = Vec::new();
    let table = transaction.open_table(RECORDS).map_err(|error| text(error.into()))?;
    for row in table.iter().map_err(|error| text(error.into()))? {
        let (key, sealed) = row.map_err(|error| text(error.into()))?;
        let value = unseal(key.value(), sealed.value()).ok_or("the checksum of a record is wrong")?;
        records.push(Record { key: key.value().to_vec(), value: value.to_vec() });
    }
    Ok((opening, records))
}

/// Verifies and strips a value's leading CRC-32, which covers the key's length, the key and the value.
fn unseal<'a>(key: &[u8], sealed: &'a [u8]) -> Option<&'a [u8]> {
    let (checksum, value) = sealed.split_first_chunk::<4>()?;
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(key.len() as u64).to_le_bytes());
    hasher.update(key);
    hasher.update(value);
    (hasher.finalize().to_le_bytes() == *checksum).then_some(value)
}
