//! Millions of leased keys that come and go under the same names: what they leave behind, and whether all tokens grow.
//!
//! A third of the time one seat is away. Callers open sessions, bind keys to them, and end them; others take one lock in turns, put into
//! buckets that are dropped, and leave without ending their sessions. A few callers watch and wait all the while.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::StreamExt;
use futures::future::{join_all, try_join_all};
use paxoskv::types::BucketKind;
use tokio::time::{sleep, timeout};

use crate::load::name;
use crate::servers::{Process, Site, disk_use};
use crate::systems::paxoskv::Cluster;

/// How many names the keys have.
const NAMES: u64 = 100_000;

/// How long names are kept here, so that those who wait see many compactions.
const KEPT: &str = "--keep-names-for=20s";

/// How many callers open sessions at once, and how many keys are bound to each.
const CALLERS: u64 = 10;
const KEYS: u64 = 100;

/// How often a seat is started to see how long that takes.
const STARTS: usize = 5;

/// How long the allocator may take to give memory back that is free.
const GIVEN_BACK: Duration = Duration::from_secs(5);

/// So many times as much as living keys take may be left in the end.
const MOST: f64 = 1.5;

/// The memory and disk that a seat takes, in bytes, and the time that it takes to start.
#[derive(Clone, Copy, Debug)]
struct Size {
    memory: u64,
    disk: u64,
    start: Duration,
}

/// Shared by all callers.
struct Work<'a> {
    cluster: &'a Cluster,
    /// Keys that were bound and whose sessions have ended.
    ended: AtomicU64,
    wanted: u64,
    /// A caller has failed, or all is done.
    is_over: AtomicBool,
}

/// Ends so many leased keys, and prints what they leave behind.
///
/// # Errors
/// A token that did not grow, or a seat that has grown.
pub(crate) async fn soak(site: &Site, wanted: u64) -> Result<()> {
    let cluster = Cluster::new(site, "soak", 3)?.with(&[KEPT]);
    let mut servers = cluster.start_all()?;
    let node = cluster.observer().await?;
    let names: Vec<u64> = (0..NAMES).collect();
    println!("each name has a living key:");
    let session = node.cluster().open_session().await?;
    for some in names.chunks(1000) {
        try_join_all(
            some.iter().map(|n| node.cluster().put(&name(*n), "living").bound_to(&session).into_future()),
        )
        .await?;
    }
    let living = measure(&cluster, &mut servers).await?;
    session.close().await?;

    let work = Work { cluster: &cluster, ended: AtomicU64::new(0), wanted, is_over: AtomicBool::new(false) };
    let begun = Instant::now();
    let callers = async {
        let all = (0..CALLERS).map(|caller| work.bind(caller));
        let done = try_join_all(all).await;
        work.is_over.store(true, Ordering::Relaxed);
        done.map(drop)
    };
    let seat = async {
        while !work.has_done(1, 3) {
            sleep(Duration::from_millis(100)).await;
        }
        println!("seat 3 is away");
        servers[2].kill();
        while !work.has_done(2, 3) {
            sleep(Duration::from_millis(100)).await;
        }
        println!("seat 3 is back");
        servers[2] = cluster.start(3)?;
        anyhow::Ok(())
    };
    let report = async {
        while !work.is_over.load(Ordering::Relaxed) {
            sleep(Duration::from_secs(30)).await;
            let ended = work.ended.load(Ordering::Relaxed);
            println!("{ended} keys have ended, {:.0} a second", ended as f64 / begun.elapsed().as_secs_f64());
        }
        anyhow::Ok(())
    };
    tokio::try_join!(callers, seat, report, work.lock(), work.drop_buckets(), work.leave(), work.wait())?;
    node.until_up(3).await?;
    // Nothing else changes the roster here.
    let compactions = node.cluster().status().await?.epoch.0;
    println!("names were forgotten {compactions} times");
    ensure!(compactions > 1 || wanted < 20 * NAMES, "nobody has waited across several compactions");

    println!("each name has a living key again, after {wanted} that have ended:");
    let session = node.cluster().open_session().await?;
    for some in names.chunks(1000) {
        let puts =
            some.iter().map(|n| node.cluster().put(&name(*n), "living").bound_to(&session).into_future());
        ensure!(
            join_all(puts).await.into_iter().all(|put| put.is_ok_and(|put| put.won())),
            "a key was not vacant"
        );
    }
    let left = measure(&cluster, &mut servers).await?;
    for (what, before, after) in [
        ("memory", living.memory as f64, left.memory as f64),
        ("disk", living.disk as f64, left.disk as f64),
        ("the time to start", living.start.as_secs_f64(), left.start.as_secs_f64()),
    ] {
        println!("{what}: {:.2} times as much", after / before);
        ensure!(after < before * MOST, "{what} has grown by more than {MOST} times");
    }
    Ok(())
}

impl Work<'_> {
    fn has_done(&self, part: u64, of: u64) -> bool {
        self.is_over.load(Ordering::Relaxed) || self.ended.load(Ordering::Relaxed) >= self.wanted * part / of
    }

    /// Binds keys to sessions and ends these, under names that no other caller uses.
    async fn bind(&self, caller: u64) -> Result<()> {
        let node = self.cluster.observer().await?;
        let own: Vec<u64> = (caller..NAMES).step_by(CALLERS as usize).collect();
        let mut tokens = vec![0; own.len()];
        let mut at = 0;
        while !self.has_done(1, 1) {
            let session = node.cluster().open_session().await?;
            let places: Vec<usize> = (at..at + KEYS as usize).map(|place| place % own.len()).collect();
            at = (at + KEYS as usize) % own.len();
            let puts = places.iter().map(|place| {
                node.cluster().put(&name(own[*place]), &caller).bound_to(&session).into_future()
            });
            for (place, put) in places.iter().zip(join_all(puts).await) {
                let put = put?;
                let token = put.generation().0;
                ensure!(put.won(), "{} was not vacant, though its session had ended", name(own[*place]));
                ensure!(
                    token > tokens[*place],
                    "the token of {} was {}, and is {token}",
                    name(own[*place]),
                    tokens[*place]
                );
                tokens[*place] = token;
            }
            session.close().await?;
            self.ended.fetch_add(KEYS, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Two callers take one lock in turns.
    async fn lock(&self) -> Result<()> {
        let node = self.cluster.observer().await?;
        let last = AtomicU64::new(0);
        let hold = async || {
            while !self.has_done(1, 1) {
                let lock = node.cluster().lock("soak").await?;
                let token = lock.token().0 + 1;
                ensure!(last.fetch_max(token, Ordering::Relaxed) < token, "the lock's token did not grow");
                lock.release().await?;
            }
            Ok(())
        };
        tokio::try_join!(hold(), hold()).map(drop)
    }

    /// Some wait from the beginning to the end: one watches a name that comes and goes, one wants a lock, and one a value.
    async fn wait(&self) -> Result<()> {
        let node = self.cluster.observer().await?;
        let cluster = node.cluster();
        let held = cluster.lock("all the while").await?;
        let token = held.token();
        let watch = async {
            let (mut states, mut last, mut count) = (cluster.watch(&name(0)), None, 0);
            while !self.has_done(1, 1) {
                let Ok(state) = timeout(Duration::from_secs(1), states.next()).await else { continue };
                let state = state.context("a watch has ended")??;
                let now = Some((state.generation, state.found.is_some()));
                ensure!(last < now, "a watch went back from {last:?} to {now:?}");
                last = now;
                count += 1;
            }
            ensure!(count > 1, "a watch was told of {count} states");
            Ok(())
        };
        let lock = async {
            let lock = cluster.lock("all the while").await?;
            ensure!(lock.token() > token, "the next holder's token is not higher");
            Ok(lock.release().await?)
        };
        let value = async {
            let found = cluster.get("in the end").wait().await?;
            ensure!(
                found.is_some_and(|found| found.value::<u8>().ok() == Some(1)),
                "the last value did not come"
            );
            Ok(())
        };
        let end = async {
            while !self.has_done(1, 1) {
                sleep(Duration::from_millis(100)).await;
            }
            held.release().await?;
            cluster.put("in the end", &1_u8).await?;
            Ok(())
        };
        tokio::try_join!(watch, lock, value, end).map(drop)
    }

    /// Puts into buckets that are dropped.
    async fn drop_buckets(&self) -> Result<()> {
        let node = self.cluster.observer().await?;
        for n in 0_u64.. {
            if self.has_done(1, 1) {
                break;
            }
            let bucket = format!("bucket {}", n % 100);
            node.cluster().create_bucket(&bucket, BucketKind::Droppable).await?;
            try_join_all((0..KEYS).map(|n| node.cluster().put(&n, &n).bucket(&bucket).into_future())).await?;
            ensure!(node.cluster().drop_bucket(&bucket).await?, "{bucket} was dropped by nobody else");
            sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    }

    /// Nodes come, bind keys to themselves, and leave.
    async fn leave(&self) -> Result<()> {
        for n in 0_u64.. {
            if self.has_done(1, 1) {
                break;
            }
            let node = self.cluster.node().start().await?;
            let session = node.cluster().session().await?;
            let name = format!("member {}", n % 10);
            // The node that had the name has left. The seats know that, or will in a moment.
            let free = async {
                while !node.cluster().put(&name, &n).bound_to(&session).await?.won() {
                    sleep(Duration::from_millis(10)).await;
                }
                anyhow::Ok(())
            };
            timeout(Duration::from_secs(30), free).await.context("a node that had left is still there")??;
            node.leave().await;
        }
        Ok(())
    }
}

/// Measures seat 1, and how long seat 3 takes to start: the shortest time of several.
async fn measure(cluster: &Cluster, servers: &mut [Process]) -> Result<Size> {
    let mut start = Duration::MAX;
    for _ in 0..STARTS {
        servers[2].kill();
        let begun = Instant::now();
        servers[2] = cluster.start(3)?;
        timeout(Duration::from_secs(120), first_answer(cluster)).await.context("seat 3 does not start")??;
        start = start.min(begun.elapsed());
    }
    sleep(GIVEN_BACK).await;
    let size = Size { memory: servers[0].memory()?, disk: disk_use(&cluster.data(1))?, start };
    println!(
        "  memory {} MB, disk {} MB, start {:.2} s",
        size.memory >> 20,
        size.disk >> 20,
        size.start.as_secs_f64()
    );
    Ok(size)
}

/// Waits until seat 3 answers a local get.
async fn first_answer(cluster: &Cluster) -> Result<()> {
    while tokio::net::TcpStream::connect(cluster.address(3)).await.is_err() {
        sleep(Duration::from_millis(5)).await;
    }
    let node = cluster.observer_at(3).await?;
    node.cluster().get("any").local().await?;
    node.leave().await;
    Ok(())
}
