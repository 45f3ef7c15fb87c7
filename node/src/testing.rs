//! A cluster for the tests of applications.

use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Poll;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt};
use paxoskv_core::memory::{MemoryStorage, Network};
use paxoskv_core::{Cluster, Seat, Settings, Timer};
use tokio::task::JoinSet;

use crate::timer::TokioTimer;

/// The date at which every test starts: 1 January 2030.
const START: Duration = Duration::from_secs(1_893_456_000);

/// The default one-way delay, and the most that is added at random. It is the resolution of Tokio's timers.
const TICK: Duration = Duration::from_millis(1);

/// Real nodes in one process, on a network that can fail. They use neither sockets nor files.
///
/// All clocks follow Tokio's, including the one by which keys expire. So under `#[tokio::test(start_paused = true)]`,
/// which needs Tokio's feature `test-util`, nothing waits in real time. The nodes stop when this value is dropped.
///
/// A call on a node without a quorum waits for ever, so give it a `timeout`.
///
/// Nodes are numbered from 1: first the seats (voting members' slots), then the observers.
///
/// # Panics
/// A method panics if it is given the number of no node.
///
/// # Examples
///
/// ```
/// # #[tokio::main(flavor = "current_thread", start_paused = true)]
/// # async fn main() -> Result<(), paxoskv::Error> {
/// use std::time::Duration;
///
/// let mut cluster = paxoskv::testing::TestCluster::new(3).await;
/// cluster.node(1).put("code", &4711).expires_in(Duration::from_secs(60)).await?;
///
/// cluster.crash(1);
/// assert!(cluster.node(2).get("code").await?.is_some());
///
/// tokio::time::sleep(Duration::from_secs(65)).await;
/// assert!(cluster.restart(1).get("code").await?.is_none());
/// # Ok(()) }
/// ```
pub struct TestCluster {
    seats: u8,
    settings: Settings,
    random: fastrand::Rng,
    timer: VirtualDate,
    network: Network,
    nodes: Vec<Node>,
    tasks: JoinSet<()>,
}

struct Node {
    handle: Cluster,
    store: MemoryStorage,
    /// Shared with its task, so that a crash takes effect at once. `None` once the node has stopped.
    driver: Arc<Mutex<Option<BoxFuture<'static, ()>>>>,
}

impl fmt::Debug for TestCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestCluster").field("seats", &self.seats).finish_non_exhaustive()
    }
}

impl TestCluster {
    /// Starts this many seats with seed 0, and waits until all of them vote.
    ///
    /// # Panics
    /// Unless there are 1 to 31 seats.
    pub async fn new(seats: u8) -> Self {
        Self::with_seed(seats, 0).await
    }

    /// Like [`new`](Self::new), with the seed of the nodes' IDs and backoffs, and of the network's jitter.
    ///
    /// With time paused, the same seed and the same calls give the same run. Note that `tokio::select!` is random
    /// unless it is `biased`.
    pub async fn with_seed(seats: u8, seed: u64) -> Self {
        Self::with_settings(seats, seed, Settings::default()).await
    }

    /// Like [`with_seed`](Self::with_seed), with the limits and timeouts of all nodes.
    ///
    /// # Panics
    /// If the settings are invalid.
    pub async fn with_settings(seats: u8, seed: u64, settings: Settings) -> Self {
        assert!(Seat::new(seats).is_some(), "a cluster has 1 to {} seats", Seat::MAX);
        let (mut random, timer) = (fastrand::Rng::with_seed(seed), VirtualDate(TokioTimer::new()));
        let (mut jitter, (network, delivery)) = (random.fork(), Network::with_timer(timer));
        network.delay(TICK);
        network.intercept(move |_, _, _| TICK * jitter.u32(0..=1));
        let tasks = JoinSet::from_iter([delivery]);
        let mut cluster = Self { seats, settings, random, timer, network, nodes: Vec::new(), tasks };
        cluster.nodes = (1..=seats).map(|seat| cluster.start(seat, MemoryStorage::new())).collect();
        for node in &cluster.nodes {
            let is_formed = node.handle.statuses().any(|status| {
                let all_vote = status.seats.iter().all(|seat| seat.is_up() && seat.store.is_some());
                std::future::ready(status.quorum && all_vote)
            });
            assert!(is_formed.await, "a node stopped during the bootstrap");
        }
        cluster
    }

    /// Returns a node's handle, to pass to the code under test.
    #[track_caller]
    pub fn node(&self, node: u8) -> Cluster {
        self.find(node).handle.clone()
    }

    /// Starts an observer, which does not vote, and returns its number. Earlier partitions do not affect it.
    ///
    /// # Panics
    /// If there are 255 nodes already.
    #[track_caller]
    pub fn add_observer(&mut self) -> u8 {
        let Some(number) = self.count().checked_add(1) else {
            panic!("a test cluster has at most 255 nodes")
        };
        let node = self.start(number, MemoryStorage::new());
        self.nodes.push(node);
        number
    }

    /// Cuts these nodes off from all others, in addition to earlier partitions. Both sides notice only silence.
    #[track_caller]
    pub fn partition(&self, nodes: &[u8]) {
        for &inside in nodes {
            self.find(inside);
            for outside in (1..=self.count()).filter(|node| !nodes.contains(node)) {
                self.network.cut(&address(inside), &address(outside));
                self.network.cut(&address(outside), &address(inside));
            }
        }
    }

    /// Ends all partitions. The delay stays, and crashed nodes stay down.
    pub fn heal(&self) {
        self.network.heal();
    }

    /// Sets the one-way delay of all links. The default is 1 ms, and jitter adds up to 1 ms.
    pub fn delay(&self, delay: Duration) {
        self.network.delay(delay);
    }

    /// Kills a node: its connections close, and calls on its handles fail with [`Closed`](crate::Error::Closed).
    ///
    /// For a loss of power, [partition](Self::partition) the node first.
    #[track_caller]
    pub fn crash(&self, node: u8) {
        *self.find(node).driver.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Starts a node again with the data that it had persisted, and returns its new handle. If it is still running, it
    /// [crashes](Self::crash) first.
    #[track_caller]
    pub fn restart(&mut self, node: u8) -> Cluster {
        self.crash(node);
        self.nodes[usize::from(node) - 1] = self.start(node, self.find(node).store.clone());
        self.node(node)
    }

    /// Returns the date by the nodes' clocks, which start on 1 January 2030 so that runs can be repeated. Use it instead
    /// of [`SystemTime::now`] for [`Put::until`](crate::Put::until).
    pub fn now(&self) -> SystemTime {
        UNIX_EPOCH + self.timer.unix()
    }

    fn count(&self) -> u8 {
        self.nodes.len() as u8
    }

    #[track_caller]
    fn find(&self, node: u8) -> &Node {
        assert!((1..=self.count()).contains(&node), "there is no node {node}: choose 1 to {}", self.count());
        &self.nodes[usize::from(node) - 1]
    }

    fn start(&mut self, number: u8, store: MemoryStorage) -> Node {
        let mut builder = Cluster::builder("test")
            .storage(store.clone())
            .transport(self.network.endpoint(&address(number)))
            .timer(self.timer)
            .entropy(std::array::from_fn(|_| self.random.u8(..)))
            .settings(self.settings.clone())
            .dial((1..=self.seats).map(address));
        if number <= self.seats {
            builder = builder.cluster_size(self.seats).seat(number);
        }
        let (handle, driver) = builder.build().unwrap_or_else(|error| panic!("node {number}: {error}"));
        let driver =
            driver.map(move |result| result.unwrap_or_else(|error| panic!("node {number}: {error}")));
        let driver = Arc::new(Mutex::new(Some(driver.boxed())));
        let node = Node { handle, store, driver: driver.clone() };
        self.tasks.spawn(poll_fn(move |cx| {
            let mut driver = driver.lock().unwrap_or_else(PoisonError::into_inner);
            *driver =
                driver.take().and_then(|mut driver| driver.poll_unpin(cx).is_pending().then_some(driver));
            if driver.is_some() { Poll::Pending } else { Poll::Ready(()) }
        }));
        node
    }
}

fn address(node: u8) -> String {
    format!("node {node}")
}

/// Tokio's clock, with a wall clock that follows it.
#[derive(Clone, Copy)]
struct VirtualDate(TokioTimer);

impl Timer for VirtualDate {
    fn now(&self) -> Duration {
        self.0.now()
    }

    fn unix(&self) -> Duration {
        START + self.now()
    }

    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        self.0.clock()
    }

    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()> {
        self.0.sleep_until(at)
    }
}
