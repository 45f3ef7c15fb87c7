//! The latency of a durable batch of votes, in the log and in embedded databases that could replace it.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::executor::block_on;
use paxoskv::storage::{Batch, LogStorage, Record, Storage};

use super::rounds::Rounds;
use crate::load::name;
use crate::results::Spread;
use crate::servers::Site;
use crate::systems::on_thread;

/// How many records there are in a batch.
pub(crate) const SIZES: [usize; 3] = [1, 16, 128];

/// The length of a record's value. With its key of 16 bytes a record is as long as a vote for a short value.
const VALUE: usize = 104;

/// How long a batch took in each round, in milliseconds, and any errors.
#[derive(Default)]
pub(crate) struct Batches {
    /// For each store, and for each of the [`SIZES`].
    pub(crate) times: Vec<(&'static str, [Vec<f64>; SIZES.len()])>,
    pub(crate) faults: Vec<String>,
}

/// Writes a batch, and returns when it is durable.
type Write = Box<dyn FnMut(Vec<Record>) -> Result<()>>;

/// Creates a store in a directory.
type Make = fn(&Path) -> Result<Write>;

/// The stores and their constructors.
const STORES: &[(&str, Make)] = &[
    ("PaxosKV's log", log),
    #[cfg(feature = "others")]
    ("redb", redb),
    #[cfg(feature = "others")]
    ("fjall", fjall),
];

/// Lets the stores take turns, in several rounds.
pub(crate) async fn batches(site: &Site, rounds: Rounds) -> Batches {
    let times = STORES.iter().map(|(store, _)| (*store, Default::default())).collect();
    let mut batches = Batches { times, faults: Vec::new() };
    for round in 0..rounds.count {
        for (size, records) in SIZES.into_iter().enumerate() {
            eprintln!("round {} of {}: batches of {records}", round + 1, rounds.count);
            // The order rotates in each round.
            for n in (0..STORES.len()).map(|n| (n + round) % STORES.len()) {
                let ((store, make), folder) = (STORES[n], site.disk().to_owned());
                match on_thread(move || turn(make, &folder, records, rounds.time)).await {
                    Ok(time) => {
                        eprintln!("  {store:36}{time:>12.3} ms");
                        batches.times[n].1[size].push(time);
                    }
                    Err(error) => {
                        eprintln!("  {store:36}FAILED: {error:#}");
                        batches.faults.push(format!("{store}, batches of {records}: {error:#}"));
                    }
                }
            }
        }
    }
    batches
}

/// Writes batches to a new store, one after the other. Returns the median latency, in milliseconds.
fn turn(make: Make, folder: &Path, records: usize, time: Duration) -> Result<f64> {
    let folder = tempfile::tempdir_in(folder)?;
    let mut write = make(folder.path())?;
    let (mut numbers, mut times, start) = (0.., Vec::new(), Instant::now());
    while times.is_empty() || start.elapsed() < time {
        let record = |n| Record { key: name(n).into_bytes(), value: vec![7; VALUE] };
        let batch = numbers.by_ref().take(records).map(record).collect();
        let began = Instant::now();
        write(batch)?;
        times.push(began.elapsed().as_secs_f64() * 1e3);
    }
    Spread::of(times).map(|times| times.median).context("no batch was written")
}

fn log(folder: &Path) -> Result<Write> {
    let mut log = LogStorage::open(folder)?;
    let opening = block_on(Storage::open(&mut log))?.opening;
    Ok(Box::new(move |puts| Ok(block_on(log.apply(Batch { opening, puts, removes: Vec::new() }))?)))
}

#[cfg(feature = "others")]
fn redb(folder: &Path) -> Result<Write> {
    const VOTES: redb::TableDefinition<'static, &[u8], &[u8]> = redb::TableDefinition::new("votes");
    let store = redb::Database::create(folder.join("store"))?;
    Ok(Box::new(move |puts| {
        let batch = store.begin_write()?;
        let mut votes = batch.open_table(VOTES)?;
        for Record { key, value } in &puts {
            votes.insert(&**key, &**value)?;
        }
        drop(votes);
        Ok(batch.commit()?)
    }))
}

#[cfg(feature = "others")]
fn fjall(folder: &Path) -> Result<Write> {
    use fjall::{Database, KeyspaceCreateOptions, PersistMode};
    let store = Database::builder(folder).open()?;
    let votes = store.keyspace("votes", KeyspaceCreateOptions::default)?;
    Ok(Box::new(move |puts| {
        let mut batch = store.batch().durability(Some(PersistMode::SyncData));
        for Record { key, value } in puts {
            batch.insert(&votes, key, value);
        }
        Ok(batch.commit()?)
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn every_store_takes_batches_of_every_size() {
        let folder = tempfile::tempdir().unwrap();
        let site = Site::new(std::path::PathBuf::new(), folder.path()).unwrap();
        let batches =
            batches(&site, Rounds { count: 2, time: Duration::ZERO, warm_up: Duration::ZERO }).await;
        assert_eq!(batches.faults, [""; 0]);
        assert!(batches.times.iter().flat_map(|(_, times)| times).all(|times| times.len() == 2));
    }
}
