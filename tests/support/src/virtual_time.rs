//! The clock, network and disk of whole nodes in virtual time, for the core's tests and for the simulation.
//!
//! All nodes run in one thread, and time passes only while all of them wait. So a run is repeatable to the microsecond.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::IntoFuture;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use futures::executor::{LocalPool, LocalSpawner};
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::{MemoryStorage, MemoryTransport, Network};
use paxoskv_core::storage::{Batch, Loaded, NoStorage, StorageError};
use paxoskv_core::transport::{Joined, NoTransport};
use paxoskv_core::{Builder, Cluster, Error, Settings, Storage, Timer, WallClock};

/// The attribute of a test: these run natively, and in wasm under Node.
#[cfg(not(target_family = "wasm"))]
pub use std::prelude::v1::test;
#[cfg(target_family = "wasm")]
pub use wasm_bindgen_test::wasm_bindgen_test as test;

/// A clock that stands still until it is moved. Clones are one clock.
#[derive(Clone, Default)]
pub struct VirtualTimer(Arc<Mutex<Time>>);

#[derive(Default)]
struct Time {
    now: Duration,
    /// The sum of the wall clock's steps, in milliseconds.
    stepped: i64,
    sleepers: BTreeMap<(Duration, u64), Waker>,
    last: u64,
}

impl VirtualTimer {
    /// Moves the clock to the first sleeper's moment, if that is not after `end`, and wakes it.
    fn wake_next(&self, end: Duration) -> bool {
        let mut time = self.0.lock().unwrap();
        let Some(first) = time.sleepers.first_entry().filter(|first| first.key().0 <= end) else {
            time.now = end;
            return false;
        };
        let ((at, _), waker) = first.remove_entry();
        time.now = time.now.max(at);
        drop(time);
        waker.wake();
        true
    }

    pub fn micros(&self) -> u64 {
        self.now().as_micros() as u64
    }

    pub fn sleep_micros(&self, time: u64) -> impl Future<Output = ()> {
        self.sleep_until(self.now() + Duration::from_micros(time))
    }

    /// Moves the clock, and wakes nobody: as a thread does that is busy with something else.
    pub fn jump(&self, time: Duration) {
        self.0.lock().unwrap().now += time;
    }

    /// Moves the wall clock alone, forward as after a sleep, or back.
    pub fn step_wall_clock(&self, milliseconds: i64) {
        self.0.lock().unwrap().stepped += milliseconds;
    }
}

impl Timer for VirtualTimer {
    fn now(&self) -> Duration {
        self.0.lock().unwrap().now
    }

    fn unix(&self) -> Duration {
        let time = self.0.lock().unwrap();
        Duration::from_millis(1_750_000_000_000_u64.saturating_add_signed(time.stepped)) + time.now
    }

    fn wall_clock(&self) -> Option<WallClock> {
        let timer = self.clone();
        Some(Box::new(move || timer.unix()))
    }

    fn clock(&self) -> impl Fn() -> Duration + Send + Sync + 'static {
        let timer = self.clone();
        move || timer.now()
    }

    fn sleep_until(&self, at: Duration) -> impl Future<Output = ()> {
        Sleep { timer: self.clone(), at, number: None }
    }
}

struct Sleep {
    timer: VirtualTimer,
    at: Duration,
    number: Option<u64>,
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let timer = self.timer.clone();
        let mut time = timer.0.lock().unwrap();
        if time.now >= self.at {
            return Poll::Ready(());
        }
        let number = *self.number.get_or_insert_with(|| {
            time.last += 1;
            time.last
        });
        time.sleepers.insert((self.at, number), cx.waker().clone());
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(number) = self.number {
            self.timer.0.lock().unwrap().sleepers.remove(&(self.at, number));
        }
    }
}

/// An in-memory store whose writes take time, so that a crash loses the last one.
pub struct SlowStorage<W = Duration> {
    pub inner: MemoryStorage,
    pub timer: VirtualTimer,
    pub write: W,
}

/// How long a write takes.
pub trait WriteTime {
    fn wait(&mut self, timer: &VirtualTimer, batch: &Batch) -> impl Future<Output = ()>;

    /// Whether the store counts as locked, like the real log.
    fn is_exclusive(&self) -> bool {
        false
    }
}

impl WriteTime for Duration {
    async fn wait(&mut self, timer: &VirtualTimer, _: &Batch) {
        timer.sleep_until(timer.now() + *self).await;
    }
}

impl<F: FnMut(&Batch) -> Duration> WriteTime for F {
    async fn wait(&mut self, timer: &VirtualTimer, batch: &Batch) {
        self(batch).wait(timer, batch).await;
    }
}

/// As with the real log, an empty batch needs no sync.
pub fn needs_sync(batch: &Batch) -> bool {
    !batch.puts.is_empty() || !batch.removes.is_empty()
}

impl<W: WriteTime> Storage for SlowStorage<W> {
    fn is_exclusive(&self) -> bool {
        self.write.is_exclusive()
    }

    async fn open(&mut self) -> Result<Loaded, StorageError> {
        self.inner.open().await
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        self.write.wait(&self.timer, &batch).await;
        self.inner.apply(batch).await
    }
}

/// What a call came to, once it is done.
pub struct Begun<T>(Rc<RefCell<Option<T>>>);

impl<T> Begun<T> {
    pub fn is_done(&self) -> bool {
        self.0.borrow().is_some()
    }

    /// # Panics
    /// Where it is not done yet.
    pub fn take(&self) -> T {
        self.0.borrow_mut().take().unwrap()
    }
}

/// Nodes, and the time that they live in.
pub struct World {
    pub timer: VirtualTimer,
    pub network: Network,
    pub settings: Settings,
    /// The number of sleeps that have ended.
    pub steps: u64,
    pool: LocalPool,
}

impl Default for World {
    fn default() -> Self {
        Self::new()
    }
}

impl World {
    pub fn new() -> Self {
        Self::with(Settings::default())
    }

    pub fn with(settings: Settings) -> Self {
        let (timer, network) = (VirtualTimer::default(), Network::new());
        Self { timer, network, settings, steps: 0, pool: LocalPool::new() }
    }

    /// A world whose network has this one-way delay.
    pub fn with_delay(delay: Duration) -> Self {
        let world = Self::new();
        let (network, delivery) = Network::with_timer(world.timer.clone());
        network.delay(delay);
        world.spawner().spawn_local(delivery).unwrap();
        Self { network, ..world }
    }

    pub fn spawner(&self) -> LocalSpawner {
        self.pool.spawner()
    }

    /// A node with this world's clock and settings, whose address on its network is `name`.
    pub fn node(&self, name: &str) -> Builder<NoStorage, Joined<NoTransport, MemoryTransport>, VirtualTimer> {
        let builder = Cluster::builder("test").transport(self.network.endpoint(name));
        builder.timer(self.timer.clone()).settings(self.settings.clone())
    }

    /// A node in a seat of a cluster of three, whose seats are linked in memory.
    pub fn seat(&mut self, seat: u8) -> Cluster {
        let node = self.node(&format!("seat {seat}")).seat(seat).storage(MemoryStorage::new());
        self.spawn(node.entropy([seat; 32]).dial((1..=3).map(|seat| format!("seat {seat}"))).build())
    }

    /// A node without a seat.
    pub fn observer(&mut self) -> Cluster {
        self.named_observer("observer", 99)
    }

    /// One of several observers, which differ in both arguments.
    pub fn named_observer(&mut self, name: &str, entropy: u8) -> Cluster {
        self.spawn(
            self.node(name).entropy([entropy; 32]).dial((1..=3).map(|seat| format!("seat {seat}"))).build(),
        )
    }

    /// A cluster of one whose writes take this long.
    pub fn slow(&mut self, write: Duration) -> Cluster {
        let disk = SlowStorage { inner: MemoryStorage::new(), timer: self.timer.clone(), write };
        self.spawn(self.node("seat 1").cluster_size(1).seat(1).storage(disk).entropy([1; 32]).build())
    }

    pub fn spawn(
        &mut self,
        built: Result<(Cluster, impl Future<Output = Result<(), Error>> + 'static), Error>,
    ) -> Cluster {
        let (cluster, driver) = built.unwrap();
        self.spawner().spawn_local(async { driver.await.unwrap() }).unwrap();
        self.settle();
        cluster
    }

    /// Begins a call, and does what can be done of it at this moment.
    pub fn begin<T: 'static>(&mut self, call: impl IntoFuture<Output = T> + 'static) -> Begun<T> {
        let done = Rc::new(RefCell::new(None));
        let (result, call) = (done.clone(), call.into_future());
        let task = async move { *result.borrow_mut() = Some(call.await) };
        self.spawner().spawn_local(task).unwrap();
        self.settle();
        Begun(done)
    }

    /// Lets time pass until a call is done.
    ///
    /// # Panics
    /// Where that takes longer than a day.
    pub fn run<T: 'static>(&mut self, call: impl IntoFuture<Output = T> + 'static) -> T {
        let begun = self.begin(call);
        self.pass_until(Duration::from_secs(24 * 60 * 60), || begun.is_done());
        begun.take()
    }

    /// Lets time pass.
    pub fn pass(&mut self, time: Duration) {
        self.pass_until(time, || false);
        self.settle();
    }

    /// Lets time pass until `is_done` holds, or for `limit`.
    pub fn pass_until(&mut self, limit: Duration, is_done: impl Fn() -> bool) {
        let end = self.timer.now() + limit;
        while !is_done() && self.timer.wake_next(end) {
            self.steps += 1;
            self.settle();
        }
    }

    /// Does all that can be done at this moment.
    pub fn settle(&mut self) {
        self.pool.run_until_stalled();
    }
}
