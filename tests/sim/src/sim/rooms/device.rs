//! A device and its tab: the counterpart of `web/js/webrtc/seating.js`.

use std::cell::{Cell, RefCell, RefMut};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;

use futures::executor::LocalSpawner;
use futures::future::{RemoteHandle, pending, select};
use futures::task::LocalSpawnExt;
use futures::{FutureExt, StreamExt};
use paxoskv_core::memory::{MemoryStorage, Network};
use paxoskv_core::room::{Action, Host, Millis, Policy, Seating};
use paxoskv_core::storage::Batch;
use paxoskv_core::{Cluster, Error, Manager, Settings, Statuses, Transport};

use crate::sim::rates::{Measurements, Metric};
use paxoskv_support::dice::{Dice, Stream, Streams};
use paxoskv_support::virtual_time::{SlowStorage, VirtualTimer};

/// The number of each device that does not vote.
pub(super) const SPECTATOR: usize = 0;

/// What all devices share.
pub(super) struct World {
    pub(super) clock: VirtualTimer,
    pub(super) network: Network,
    pub(super) spawner: LocalSpawner,
    pub(super) dice: RefCell<Streams>,
    pub(super) policy: Policy,
    /// The linked nodes' addresses, and whether each has a store. This takes the place of signalling.
    pub(super) nodes: RefCell<Vec<(String, bool)>>,
    pub(super) measurements: RefCell<Measurements>,
    pub(super) log: RefCell<Vec<String>>,
}

impl World {
    pub(super) fn now(&self) -> Millis {
        self.clock.micros() / 1_000
    }

    pub(super) fn dice(&self, stream: Stream) -> RefMut<'_, Dice> {
        RefMut::map(self.dice.borrow_mut(), |dice| dice.of(stream))
    }

    pub(super) fn between(&self, stream: Stream, low: u64, high: u64) -> u64 {
        self.dice(stream).between(low, high)
    }

    pub(super) async fn sleep(&self, time: Millis) {
        self.clock.sleep_micros(time * 1_000).await;
    }

    pub(super) fn measure(&self, what: &str, time: Millis, limit: Millis) {
        self.log(format_args!("{what} takes {time} ms"));
        self.measurements.borrow_mut().record(
            Metric::Departure,
            time,
            limit,
            format_args!("{what} takes {time} ms"),
        );
    }

    fn spectators(&self) -> u32 {
        let prefix = format!("{SPECTATOR}/");
        self.nodes.borrow().iter().filter(|(address, _)| address.starts_with(&prefix)).count() as u32
    }

    pub(super) fn log(&self, event: std::fmt::Arguments<'_>) {
        self.log.borrow_mut().push(format!("{:>7} {event}", self.now()));
    }
}

pub(super) struct Device {
    pub(super) number: usize,
    pub(super) votes: bool,
    world: Rc<World>,
    store: RefCell<MemoryStorage>,
    /// While it sleeps, the tasks that wait to run.
    asleep: RefCell<Option<Vec<Waker>>>,
    is_joining: Cell<bool>,
    is_leaving: Cell<bool>,
    /// Whether `join` would resolve, as of the latest step.
    has_arrived: Cell<bool>,
}

/// Dropping it stops the node abruptly.
pub(super) struct Node {
    pub(super) cluster: Cluster,
    statuses: Statuses,
    driver: RemoteHandle<Result<(), Error>>,
    address: String,
    world: Rc<World>,
}

impl Drop for Node {
    fn drop(&mut self) {
        self.world.nodes.borrow_mut().retain(|(address, _)| *address != self.address);
    }
}

/// Dropping it closes the tab.
pub(super) struct Tab {
    pub(super) device: Rc<Device>,
    pub(super) observer: Node,
    pub(super) seating: Seating,
    host: RemoteHandle<()>,
}

impl Tab {
    /// Waits as `join` does, but without a time limit.
    pub(super) async fn arrive(&self) {
        self.device.is_joining.set(true);
        while !self.device.has_arrived.get() {
            self.device.world.sleep(5).await;
        }
        self.device.is_joining.set(false);
    }

    pub(super) async fn leave(self) {
        self.device.is_leaving.set(true);
        self.observer.cluster.leave().await;
        self.host.await;
    }

    /// Closes it so that its peers notice only silence.
    pub(super) fn kill(self) {
        let (world, prefix) = (&self.device.world, format!("{}/", self.device.number));
        for (address, _) in world.nodes.borrow().iter().filter(|(address, _)| address.starts_with(&prefix)) {
            world.network.power_off(address);
        }
    }
}

impl Device {
    pub(super) fn new(world: &Rc<World>, number: usize, votes: bool) -> Rc<Self> {
        let (store, asleep, is_joining, is_leaving, has_arrived) = Default::default();
        Rc::new(Self {
            number,
            votes,
            world: world.clone(),
            store,
            asleep,
            is_joining,
            is_leaving,
            has_arrived,
        })
    }

    pub(super) fn set_asleep(&self, is_asleep: bool) {
        self.asleep.replace(is_asleep.then(Vec::new)).into_iter().flatten().for_each(Waker::wake);
    }

    /// Runs a task whenever the device is awake, until the handle is dropped.
    fn spawn<T: 'static>(self: &Rc<Self>, task: impl Future<Output = T> + 'static) -> RemoteHandle<T> {
        let (device, mut task) = (self.clone(), task.boxed_local());
        let gated = poll_fn(move |cx| {
            if let Some(waiting) = &mut *device.asleep.borrow_mut() {
                waiting.push(cx.waker().clone());
                return Poll::Pending;
            }
            task.poll_unpin(cx)
        });
        self.world.spawner.spawn_local_with_handle(gated).unwrap_or_else(|error| panic!("{error}"))
    }

    pub(super) fn open(self: &Rc<Self>, creates: bool) -> Tab {
        self.is_leaving.set(false);
        self.has_arrived.set(false);
        self.set_asleep(false);
        let observer = self.start(Action::Observe, false);
        let seating = Seating::new(self.world.policy, observer.cluster.clone());
        let first = creates.then(|| self.start(Action::Inspect, true));
        let host = self.spawn(self.clone().host(seating.clone(), first));
        Tab { device: self.clone(), observer, seating, host }
    }

    fn start(self: &Rc<Self>, action: Action, creates: bool) -> Node {
        let (world, has_store) = (self.world.clone(), action != Action::Observe);
        let address = format!("{}/{}", self.number, world.between(Stream::Host(self.number), 0, 1 << 60));
        let mut transport = world.network.endpoint(&address);
        if creates || action != Action::Inspect {
            let mut nodes = world.nodes.borrow_mut();
            let peers = nodes.iter().filter(|peer| has_store || peer.1).map(|peer| peer.0.clone());
            transport.dial(&peers.collect::<Vec<_>>());
            nodes.push((address.clone(), has_store));
        }
        let inner = if has_store { self.store.borrow().clone() } else { MemoryStorage::new() };
        let (timer, mut disk) = (world.clock.clone(), world.dice(Stream::Disk(self.number)).fork());
        let write = move |_: &Batch| Duration::from_millis(disk.between(1, 10));
        let builder = Cluster::builder("room")
            .storage(SlowStorage { inner, timer, write })
            .transport(transport)
            .timer(world.clock.clone())
            .settings(settings())
            .entropy(world.dice(Stream::Host(self.number)).bytes());
        let builder = match action {
            _ if creates => builder.seat(1).cluster_size(1).managed_by(Manager::Room),
            Action::Start(seat) => builder.seat(seat.get()).spare().managed_by(Manager::Room),
            Action::Inspect => builder.seat(1).spare(),
            _ => builder,
        };
        let (cluster, driver) = builder.build().unwrap_or_else(|error| panic!("{error}"));
        Node { statuses: cluster.statuses(), cluster, driver: self.spawn(driver), address, world }
    }

    async fn host(self: Rc<Self>, seating: Seating, mut node: Option<Node>) {
        let world = &self.world;
        if !self.votes {
            return;
        }
        loop {
            let host = Host {
                now: world.now(),
                is_joining: self.is_joining.get(),
                is_leaving: self.is_leaving.get(),
                spectators: world.spectators(),
                ..Host::default()
            };
            let action = match node.as_ref().and_then(|node| node.cluster.refused().now_or_never()) {
                Some(refusal) => Err(refusal),
                None => seating.step(host, node.as_ref().map(|node| &node.cluster)).await,
            };
            if let Ok(Action::Wait(time)) = action {
                self.has_arrived.set(has_arrived(&seating, node.as_ref()));
                let changed = async {
                    match &mut node {
                        Some(node) => drop(node.statuses.next().await),
                        None => pending().await,
                    }
                };
                select(select(pin!(changed), pin!(seating.replied())), pin!(world.sleep(time))).await;
                continue;
            }
            world.log(format_args!("  {}: {action:?}", self.number));
            if let Some(mut node) = node.take() {
                node.cluster.leave().await;
                if let Err(Error::Removed { .. }) = (&mut node.driver).await.and(action.clone()) {
                    self.store.take();
                }
            }
            match action {
                Ok(Action::Finish) => return,
                Ok(Action::Stop) | Err(_) => {}
                Ok(action) => {
                    world
                        .sleep(world.between(
                            Stream::Host(self.number),
                            5,
                            if action == Action::Inspect { 30 } else { 300 },
                        ))
                        .await;
                    node = Some(self.start(action, false));
                }
            }
        }
    }
}

/// The counterpart of `web/js/webrtc/arrival.js`.
fn has_arrived(seating: &Seating, node: Option<&Node>) -> bool {
    let summary = seating.summary();
    let status = node.and_then(|node| node.cluster.statuses().next().now_or_never()?);
    let votes =
        status.is_some_and(|status| status.seats.iter().any(|of| of.is_up() && of.store == summary.store));
    summary.has_arrived && (votes || !summary.holds_seat)
}

/// The defaults of `paxoskv/webrtc`.
fn settings() -> Settings {
    Settings {
        peer_timeout: Duration::from_secs(4),
        session_grace: Duration::from_secs(5),
        suspend_after: Duration::from_secs(3),
        auto_replace: Some(Duration::from_secs(24 * 60 * 60)),
        ..Settings::default()
    }
}
