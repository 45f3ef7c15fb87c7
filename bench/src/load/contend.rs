//! Clients that share a key or a lock. A turn fails if the system breaks the recipe's guarantee.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;
use futures::TryStreamExt;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Instant, sleep, timeout};

use super::coordinator::{Coordinator, Values};
use super::keys::name;
use super::latencies::Latencies;

/// Clients run for this long before their calls count.
const RAMP: Duration = Duration::from_millis(100);

/// The time limit for a turn's setup and its last calls.
const OVERTIME: Duration = Duration::from_secs(30);

/// The time from the last watcher's event to the next write.
const WRITE_GAP: Duration = Duration::from_millis(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Work {
    Set,
    Increment,
    HandOver,
    OwnLock,
    Watch,
}

const WATCHERS: usize = 1000;

/// A kind of work at some concurrency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contest {
    pub(crate) work: Work,
    pub(crate) clients: usize,
}

impl From<Work> for Contest {
    fn from(work: Work) -> Self {
        let clients = match work {
            Work::Set | Work::OwnLock => 64,
            Work::Increment | Work::HandOver => 16,
            Work::Watch => WATCHERS,
        };
        Self { work, clients }
    }
}

impl fmt::Display for Contest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let work = match self.work {
            Work::Set => "set one key",
            Work::Increment => "increment one key",
            Work::HandOver => "share one lock",
            Work::OwnLock => "take a lock each",
            Work::Watch => "watch one key",
        };
        write!(f, "{} clients {work}", self.clients)
    }
}

/// The result of one turn.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Contended {
    pub(crate) per_second: f64,
    /// Each client's calls, without the one in flight at the end, which even a starved client completes.
    pub(crate) shares: Vec<u64>,
    /// Each client's slowest call, including that one. For watches, each write's time to the last watcher.
    pub(crate) times: Latencies,
}

impl Contended {
    pub(crate) fn has_starved_client(&self) -> bool {
        self.shares.contains(&0)
    }
}

/// Measures one turn on new keys, with the clients spread over `connections`.
pub(crate) async fn contend<C: Coordinator>(
    connections: &[C],
    contest: Contest,
    time: Duration,
) -> Result<Contended> {
    let turn = async {
        let key = new_key();
        connections[0].prepare(&key).await?;
        match contest.work {
            Work::Watch => fan_out(connections, &key, time).await,
            _ => compete(connections, &key, contest, time).await,
        }
    };
    timeout(time + OVERTIME, turn).await.context("a call was never answered")?
}

/// A random key of 16 bytes that is not a number in JSON.
pub(crate) fn new_key() -> String {
    format!("k{}", &name(fastrand::u64(..))[1..])
}

/// What a lock protects.
#[derive(Default)]
struct Resource {
    in_use: AtomicBool,
    was_shared: AtomicBool,
    last_user: AtomicUsize,
}

impl Resource {
    /// Returns whether the previous user was another client.
    async fn visit(&self, client: usize) -> bool {
        self.was_shared.fetch_or(self.in_use.swap(true, SeqCst), SeqCst);
        yield_now().await;
        self.in_use.store(false, SeqCst);
        self.last_user.swap(client, SeqCst) != client
    }
}

struct Rival<C> {
    number: usize,
    client: C,
    key: String,
    session: String,
    calls: u64,
    counted: u64,
    slowest: Duration,
}

impl<C: Coordinator> Rival<C> {
    async fn new(number: usize, client: C, key: &str, work: Work) -> Result<Self> {
        let (mut key, mut session) = (key.to_owned(), String::new());
        if work == Work::OwnLock {
            key = new_key();
            client.prepare(&key).await?;
        }
        if matches!(work, Work::OwnLock | Work::HandOver) {
            session = client.session().await?;
        }
        Ok(Self { number, client, key, session, calls: 0, counted: 0, slowest: Duration::ZERO })
    }

    async fn run(mut self, work: Work, resource: Arc<Resource>, from: Instant, to: Instant) -> Result<Self> {
        let mut now = Instant::now();
        while now < to {
            let mut counts = true;
            match work {
                Work::Set | Work::Watch => self.client.set(&self.key, self.calls).await?,
                Work::Increment => self.client.increment(&self.key).await?,
                Work::OwnLock => self.client.with_lock(&self.session, &self.key, async {}).await?,
                Work::HandOver => {
                    let visit = async { counts = resource.visit(self.number).await };
                    self.client.with_lock(&self.session, &self.key, visit).await?;
                }
            }
            let called = std::mem::replace(&mut now, Instant::now());
            self.calls += 1;
            self.counted += u64::from(counts && (from..to).contains(&now));
            self.slowest = self.slowest.max(now - called);
        }
        Ok(self)
    }
}

async fn compete<C: Coordinator>(
    connections: &[C],
    key: &str,
    Contest { work, clients }: Contest,
    time: Duration,
) -> Result<Contended> {
    let rival = |n: usize| Rival::new(n, connections[n % connections.len()].clone(), key, work);
    let rivals = try_join_all((0..clients).map(rival)).await?;
    let (from, resource) = (Instant::now() + RAMP, Arc::new(Resource::default()));
    let tasks: JoinSet<_> =
        rivals.into_iter().map(|rival| rival.run(work, resource.clone(), from, from + time)).collect();
    let rivals = tasks.join_all().await.into_iter().collect::<Result<Vec<_>>>()?;
    ensure!(!resource.was_shared.load(SeqCst), "two clients held the lock at once");
    if work == Work::Increment {
        let (total, calls) =
            (connections[0].read(key).await?, rivals.iter().map(|rival| rival.calls).sum::<u64>());
        ensure!(total == calls, "the counter is {total} after {calls} increments");
    }
    let shares: Vec<u64> = rivals.iter().map(|rival| rival.counted).collect();
    let times = rivals.iter().map(|rival| rival.slowest).collect();
    Ok(Contended { per_second: shares.iter().sum::<u64>() as f64 / time.as_secs_f64(), shares, times })
}

/// Writes one value at a time, through each connection in turn, and waits until all watchers have it.
async fn fan_out<C: Coordinator>(connections: &[C], key: &str, time: Duration) -> Result<Contended> {
    let (report, mut reports) = mpsc::unbounded_channel();
    let (events, mut tasks) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
    for (n, client) in connections.iter().enumerate() {
        for values in client.watch(key, (WATCHERS + n) / connections.len()).await? {
            let (events, report) = (events.clone(), report.clone());
            tasks.spawn(async move {
                if let Err(error) = follow(values, &events, &report).await {
                    report.send(Err(error)).ok();
                }
            });
        }
    }
    reports.recv().await.context("the watchers have stopped")??;
    let (from, mut times) = (Instant::now() + RAMP, Vec::new());
    for (value, writer) in (1..).zip(connections.iter().cycle()) {
        sleep(WRITE_GAP).await;
        let written = Instant::now();
        if written >= from + time && !times.is_empty() {
            break;
        }
        writer.set(key, value).await?;
        let received = reports.recv().await.context("the watchers have stopped")??;
        times.extend((written >= from).then(|| received - written));
    }
    tasks.shutdown().await;
    let per_second = times.len() as f64 / time.as_secs_f64();
    Ok(Contended { per_second, shares: Vec::new(), times: times.into_iter().collect() })
}

/// Counts events, and reports the time of each value's last one.
async fn follow(
    mut values: Values,
    events: &AtomicUsize,
    report: &mpsc::UnboundedSender<Result<Instant>>,
) -> Result<()> {
    while let Some(value) = values.try_next().await? {
        let earlier = events.fetch_add(1, SeqCst);
        let expected = (earlier / WATCHERS) as u64;
        ensure!(value == expected, "a watcher received {value} instead of {expected}");
        if (earlier + 1).is_multiple_of(WATCHERS) {
            report.send(Ok(Instant::now())).ok();
        }
    }
    bail!("a watch has ended")
}

#[cfg(test)]
mod tests {
    use futures::{StreamExt, stream};
    use tokio::sync::watch;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// One key with no concurrency control. Writes take 10 ms, and each connection's first watcher another 20 ms.
    #[derive(Clone, Default)]
    struct Careless(watch::Sender<u64>);

    impl Coordinator for Careless {
        async fn set(&self, _: &str, value: u64) -> Result<()> {
            sleep(10 * MS).await;
            self.0.send_replace(value);
            Ok(())
        }

        async fn read(&self, _: &str) -> Result<u64> {
            Ok(*self.0.borrow())
        }

        async fn increment(&self, key: &str) -> Result<()> {
            self.set(key, self.read(key).await? + 1).await
        }

        async fn with_lock(&self, _: &str, name: &str, work: impl Future<Output = ()> + Send) -> Result<()> {
            work.await;
            self.set(name, 0).await
        }

        async fn watch(&self, _: &str, count: usize) -> Result<Vec<Values>> {
            let watcher = |n| {
                let changes = stream::unfold(self.0.subscribe(), move |mut key| async move {
                    key.changed().await.unwrap();
                    sleep(20 * MS * u32::from(n == 0)).await;
                    let value = *key.borrow();
                    Some((value, key))
                });
                stream::iter([0]).chain(changes).map(Ok).boxed()
            };
            Ok((0..count).map(watcher).collect())
        }
    }

    async fn turn(work: Work) -> Result<Contended> {
        contend(&vec![Careless::default(); 3], work.into(), 100 * MS).await
    }

    #[tokio::test(start_paused = true)]
    async fn counts_calls_and_waits_for_the_last_watcher() {
        let sets = turn(Work::Set).await.unwrap();
        assert_eq!((sets.per_second.round(), sets.shares), (6400.0, vec![10; 64]));
        assert_eq!(turn(Work::Watch).await.unwrap().times, Latencies::from_iter([30 * MS; 3]));
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_ends_after_the_turn_is_no_progress() {
        assert!(!turn(Work::Set).await.unwrap().has_starved_client());
        let empty = contend(&[Careless::default()], Work::Set.into(), Duration::ZERO).await.unwrap();
        assert!(empty.has_starved_client());
    }

    #[tokio::test(start_paused = true)]
    async fn rejects_lost_increments_and_two_holders() {
        for (work, error) in [(Work::Increment, "the counter is"), (Work::HandOver, "two clients")] {
            assert!(turn(work).await.unwrap_err().to_string().starts_with(error));
        }
    }
}
