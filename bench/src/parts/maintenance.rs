//! What maintenance of a large store costs its clients and its seats.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::future::try_join_all;
use paxoskv::types::BucketKind;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use crate::load::{Keys, name};
use crate::servers::{Process, Site};
use crate::systems::paxoskv::{Cluster, Node};

/// The numbers of keys on the page.
pub(crate) const STORE_SIZES: [u64; 2] = [300_000, 3_000_000];

const OPTIONS: &[&str] = &["--keep-names-for=2s", "--log=paxoskv::slow=debug"];

/// Holds two thirds of the keys, because compaction needs half of all keys to be vacant.
const BUCKET: &str = "b";

const FILLERS: usize = 512;

/// The clients whose puts are timed. They pause between puts, so that the store hardly grows.
const CLIENTS: usize = 4;
const PAUSE: Duration = Duration::from_millis(10);

/// Slower puts are printed at once, so that they can be matched with the seats' logs.
const SLOW_PUT: Duration = Duration::from_millis(50);

/// How long the measurement goes on after an action.
const AFTER: Duration = Duration::from_secs(3);

const LIMIT: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Action {
    Nothing,
    Backup,
    Restart,
    Replacement,
    Compaction,
}

/// The effect of one action.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Impact {
    pub(crate) keys: u64,
    pub(crate) action: Action,
    pub(crate) took: Duration,
    pub(crate) slowest_put: Duration,
    pub(crate) locks_lost: usize,
    /// Resident bytes: the mean of the seats before all actions, and the peak of any seat during this one.
    pub(crate) steady: u64,
    pub(crate) peak: u64,
    /// By seat.
    #[serde(default)]
    pub(crate) longest: Vec<Longest>,
}

/// A seat's longest write of a batch, and its replica's longest cycle, in microseconds. `None` if it logged none as
/// slow.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Longest {
    pub(crate) sync: Option<u64>,
    pub(crate) cycle: Option<u64>,
}

impl Longest {
    fn in_log(log: &str) -> Self {
        let longest = |prefix| {
            log.lines().filter_map(|line| line.split_once(prefix)?.1.strip_suffix(" µs")?.parse().ok()).max()
        };
        Self { sync: longest("slow sync: "), cycle: longest("slow cycle: ") }
    }
}

struct Run {
    cluster: Cluster,
    node: Node,
    /// The keys that the store was filled with.
    count: u64,
    /// Also has the keys of the timed puts.
    keys: Keys,
}

/// Measures a new cluster for each number of keys.
pub(crate) async fn maintenance(site: &Site, sizes: &[u64]) -> Result<Vec<Impact>> {
    let mut impacts = Vec::new();
    for count in sizes {
        impacts.extend(measure_store(site, *count).await?);
    }
    Ok(impacts)
}

/// Fills a cluster with `count` keys, and measures each action in turn.
async fn measure_store(site: &Site, count: u64) -> Result<Vec<Impact>> {
    let cluster = Cluster::new(site, &format!("maintenance-{count}"), 3)?.with(OPTIONS);
    let mut seats = cluster.start_all()?;
    let run = Run { node: cluster.observer().await?, cluster, count, keys: Keys::default() };
    eprintln!("storing {count} keys");
    run.node.cluster().create_bucket(BUCKET, BucketKind::Droppable).await?;
    try_join_all((0..FILLERS).map(|_| run.fill())).await?;
    sleep(AFTER).await;
    let steady = seats.iter().map(Process::memory).sum::<Result<u64>>()? / 3;
    let mut impacts = Vec::new();
    for action in [Action::Nothing, Action::Backup, Action::Restart, Action::Replacement, Action::Compaction]
    {
        let impact =
            run.measure(action, &mut seats, steady).await.with_context(|| format!("{action:?} failed"))?;
        eprintln!("{impact:?}");
        impacts.push(impact);
    }
    Ok(impacts)
}

impl Run {
    async fn fill(&self) -> Result<()> {
        while self.keys.count() < self.count {
            let n = self.keys.fresh();
            let put = self.node.cluster().put(&name(n), &"v".repeat(64));
            if n.is_multiple_of(3) { put } else { put.bucket(BUCKET) }.await?;
        }
        Ok(())
    }

    async fn measure(&self, action: Action, seats: &mut [Process], steady: u64) -> Result<Impact> {
        let client = self.node.cluster();
        let locks = [client.lock("plain").await?, client.lock("ttl").ttl(Duration::from_secs(2)).await?];
        take_peak(seats)?;
        take_longest(seats);
        let (is_over, start) = (Cell::new(false), Instant::now());
        let work = async {
            timeout(LIMIT, self.perform(action, &mut seats[2])).await??;
            let took = start.elapsed();
            sleep(AFTER).await;
            is_over.set(true);
            Ok(took)
        };
        let (slowest, took) =
            tokio::try_join!(try_join_all((0..CLIENTS).map(|_| self.slowest_put(&is_over))), work)?;
        let locks_lost = locks.iter().filter(|lock| !lock.is_held()).count();
        for lock in locks {
            lock.release().await?;
        }
        let slowest_put = slowest.into_iter().max().unwrap_or_default();
        Ok(Impact {
            keys: self.count,
            action,
            took,
            slowest_put,
            locks_lost,
            steady,
            peak: take_peak(seats)?,
            longest: take_longest(seats),
        })
    }

    async fn slowest_put(&self, is_over: &Cell<bool>) -> Result<Duration> {
        let mut slowest = Duration::ZERO;
        while !is_over.get() {
            let start = Instant::now();
            self.node.cluster().put(&name(self.keys.fresh()), &"v".repeat(64)).await?;
            let took = start.elapsed();
            if took >= SLOW_PUT {
                eprintln!("a put took {took:.0?}");
            }
            slowest = slowest.max(took);
            sleep(PAUSE).await;
        }
        Ok(slowest)
    }

    async fn perform(&self, action: Action, third: &mut Process) -> Result<()> {
        match action {
            Action::Nothing => sleep(AFTER).await,
            Action::Backup => self.cluster.backup().await?,
            Action::Restart | Action::Replacement => {
                // Waiting for the exit here would delay the timed puts.
                third.signal(nix::sys::signal::SIGKILL)?;
                sleep(Duration::from_millis(500)).await;
                if let Action::Replacement = action {
                    // A real replacement does not burden the other seats' disks with deleting files.
                    tokio::fs::rename(self.cluster.data(3), self.cluster.data(0)).await?;
                    self.node.cluster().replace(3).await?;
                }
                *third = self.cluster.start(3)?;
                // A few puts are always in flight.
                self.until_records(3, |records| records + 100 >= self.keys.count()).await;
                self.node.until_up(3).await?;
            }
            Action::Compaction => {
                self.node.cluster().drop_bucket(BUCKET).await?;
                for seat in 1..=3 {
                    self.until_records(seat, |records| {
                        records + self.count / 3 * 2 <= self.keys.count() + 100
                    })
                    .await;
                }
            }
        }
        Ok(())
    }

    async fn until_records(&self, seat: usize, is_done: impl Fn(u64) -> bool) {
        while !self.cluster.records(seat).await.is_ok_and(&is_done) {
            sleep(Duration::from_millis(100)).await;
        }
    }
}

fn take_peak(seats: &[Process]) -> Result<u64> {
    seats.iter().try_fold(0, |peak, seat| Ok(seat.take_peak_memory()?.max(peak)))
}

fn take_longest(seats: &mut [Process]) -> Vec<Longest> {
    seats.iter_mut().map(|seat| Longest::in_log(&seat.take_printed())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_longest_times_in_a_log() {
        let log = "DEBUG slow sync: 9000 µs\nINFO 3 of 3 seats\nDEBUG node{seat=1}: slow sync: 12000 µs\n";
        assert_eq!(Longest::in_log(log), Longest { sync: Some(12_000), cycle: None });
    }
}
