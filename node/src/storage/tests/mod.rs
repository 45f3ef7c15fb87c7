//! Tests of the log on a disk that fails, loses writes and corrupts data.
//!
//! They inject power cuts, full disks and failed syncs at every step, and corrupt every byte. Opening must return all
//! acknowledged batches or, after corruption, an error that names the file.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test that cannot go on has failed")]

mod background;
mod bytes;
mod faulty;
mod folder;
mod power;
mod small_disk;

use std::collections::BTreeMap;
use std::sync::Arc;

use paxoskv_core::Opening;
use paxoskv_core::storage::{Batch, Loaded, Record, StorageError};

use super::log::Plan;
use super::worker::Store;
use faulty::Faulty;

/// Records by key.
type Records = BTreeMap<Vec<u8>, Vec<u8>>;

/// Small files, so that there are many of them after a few batches.
const SMALL: Plan = Plan {
    first_segment: 2048,
    largest_segment: 4096,
    rewrite_at: 3000,
    amplification: 0,
    grain: 1,
    most_segments: 4,
    most_unused: u64::MAX,
    most_excess: u64::MAX,
    inline: true,
};

/// Segments of several blocks, rewritten under the same condition as in production.
fn realistic() -> Plan {
    let Plan { amplification, .. } = Plan::default();
    Plan {
        first_segment: 8192,
        largest_segment: 16_384,
        most_unused: 32_768,
        most_excess: 32_768,
        amplification,
        ..SMALL
    }
}

fn store(disk: &Faulty) -> Store {
    store_with(disk, SMALL)
}

fn store_with(disk: &Faulty, plan: Plan) -> Store {
    Store::new(Arc::new(disk.clone()), plan)
}

fn records(loaded: &Loaded) -> Records {
    loaded.records.iter().map(|record| (record.key.clone(), record.value.clone())).collect()
}

fn batch(opening: Opening, puts: &[(&[u8], &[u8])], removes: &[&[u8]]) -> Batch {
    let record = |(key, value): &(&[u8], &[u8])| Record { key: key.to_vec(), value: value.to_vec() };
    Batch {
        opening,
        puts: puts.iter().map(record).collect(),
        removes: removes.iter().map(|key| key.to_vec()).collect(),
    }
}

/// The records after a batch.
fn after(records: &Records, batch: &Batch) -> Records {
    let mut records = records.clone();
    batch.removes.iter().for_each(|key| drop(records.remove(key)));
    records.extend(batch.puts.iter().map(|record| (record.key.clone(), record.value.clone())));
    records
}

/// Opens the store and returns its records.
fn content(disk: &Faulty) -> Result<Records, StorageError> {
    store(disk).open().map(|loaded| records(&loaded))
}
