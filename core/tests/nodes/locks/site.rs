//! Three seats and two observers on a network with faults.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::RemoteHandle;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::{MemoryStorage, MemoryTransport, Network};
use paxoskv_core::recipes::LockGuard;
use paxoskv_core::storage::Batch;
use paxoskv_core::transport::{Event, Joined, NoTransport};
use paxoskv_core::wire::{Message, read_frame, write_frame};
use paxoskv_core::{Builder, Cluster, Error, Settings, Storage, Timer, Value};

use paxoskv_support::virtual_time::{Begun, SlowStorage, VirtualTimer, World};

type NodeBuilder = Builder<SlowStorage, Joined<NoTransport, MemoryTransport>, VirtualTimer>;

pub(super) const OBSERVER: u8 = 4;
pub(super) const OTHER_OBSERVER: u8 = 5;

/// The resolution of all times, and the default delay of the network and the disks.
const STEP: Duration = Duration::from_millis(2);

thread_local! {
    static HAS_MARKERS: Cell<bool> = const { Cell::new(false) };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    Leave,
    Kill,
    PowerOff,
}

pub(super) struct Site {
    pub(super) network: Network,
    /// The time that a write takes at nodes started from now on.
    pub(super) sync: Duration,
    world: World,
    nodes: BTreeMap<u8, (Cluster, RemoteHandle<Result<(), Error>>)>,
    stores: BTreeMap<u8, MemoryStorage>,
    starts: u8,
}

/// A lock with a holder and a waiter.
pub(super) struct Contest {
    pub(super) held: LockGuard,
    next: Begun<Result<LockGuard, Error>>,
}

impl Contest {
    pub(super) fn is_unchanged(&self) -> bool {
        self.held.is_held() && !self.next.is_done()
    }
}

impl Site {
    pub(super) fn new() -> Self {
        if !HAS_MARKERS.get() {
            return Self::with(|_| {}, |_| Settings::default());
        }
        let mut site = Self::without_upgrade_key();
        for name in ["a", "report"] {
            let old = site.old_client(name);
            site.run(async move { old.mark().await }).unwrap();
        }
        site
    }

    /// Runs a test in whose new sites the locks `a` and `report` have markers.
    pub(super) fn with_markers(test: fn()) {
        HAS_MARKERS.set(true);
        let result = std::panic::catch_unwind(test);
        HAS_MARKERS.set(false);
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    }

    /// A cluster that 0.1.0 has created, and whose upgrade nobody has finished.
    pub(super) fn without_upgrade_key() -> Self {
        let mut site = Self::with(|_| {}, |_| Settings::default());
        // The record that goes must not have the last change number.
        site.run(site.at(1).put("later", &1)).unwrap();
        site.pass(100);
        (1..=OTHER_OBSERVER).for_each(|host| site.stop(host, Stop::Leave));
        (1..=3).for_each(|seat| site.remove_key(seat, b"\x82\x68$upgrade\x41\x0b".to_vec()));
        (1..=OTHER_OBSERVER).for_each(|host| site.start(host, Settings::default()));
        site.pass(1_000);
        assert!(!site.has_upgrade_key());
        site
    }

    pub(super) fn with(configure: impl FnOnce(&Network), settings: impl Fn(u8) -> Settings) -> Self {
        let (world, (nodes, stores)) = (World::with_delay(STEP), Default::default());
        let mut site = Self { network: world.network.clone(), sync: STEP, world, nodes, stores, starts: 0 };
        configure(&site.network);
        (1..=OTHER_OBSERVER).for_each(|host| site.start(host, settings(host)));
        site.pass(1_000);
        site
    }

    pub(super) fn start(&mut self, host: u8, settings: Settings) {
        self.start_as(host, settings, |builder| builder);
    }

    /// Starts a spare with an empty store, in place of the host's node.
    pub(super) fn start_spare(&mut self, host: u8, settings: Settings) {
        self.stop(host, Stop::Kill);
        self.stores.remove(&host);
        self.start_as(host, settings, Builder::spare);
    }

    /// Removes a named record from the store of a seat that is down.
    pub(super) fn remove_record(&mut self, seat: u8, name: &str) {
        self.remove_key(seat, Value::new(name).unwrap().cbor().to_vec());
    }

    fn remove_key(&mut self, seat: u8, key: Vec<u8>) {
        let mut store = self.stores[&seat].clone();
        self.run(async move {
            let opening = store.open().await.unwrap().opening;
            store.apply(Batch { opening, puts: Vec::new(), removes: vec![key] }).await.unwrap();
        });
    }

    pub(super) fn start_as(&mut self, host: u8, settings: Settings, change: fn(NodeBuilder) -> NodeBuilder) {
        self.starts += 1;
        let (inner, timer) = (self.stores.entry(host).or_default().clone(), self.world.timer.clone());
        let builder =
            self.world.node(&host.to_string()).storage(SlowStorage { inner, timer, write: self.sync });
        let builder =
            builder.dial(["1", "2", "3"].map(String::from)).entropy([self.starts; 32]).settings(settings);
        let (node, driver) =
            change(if host < OBSERVER { builder.seat(host) } else { builder }).build().unwrap();
        self.nodes.insert(host, (node, self.world.spawner().spawn_local_with_handle(driver).unwrap()));
        self.world.settle();
    }

    pub(super) fn stop(&mut self, host: u8, how: Stop) {
        let (node, driver) = self.nodes.remove(&host).unwrap();
        if how == Stop::Leave {
            self.run(async move { node.leave().await });
        }
        if how == Stop::PowerOff {
            self.network.power_off(&host.to_string());
        }
        drop(driver);
        self.world.settle();
    }

    /// Returns as soon as the seat reports a quorum again.
    pub(super) fn restart(&mut self, seat: u8, how: Stop, down_ms: u64) {
        self.stop(seat, how);
        self.pass(down_ms);
        self.start(seat, Settings::default());
        let node = self.nodes[&seat].0.clone();
        let ready = (0..1_000).any(|_| {
            self.step();
            self.run(node.status()).unwrap().quorum
        });
        assert!(ready, "seat {seat} found no quorum");
    }

    /// To its peers, the host now looks frozen.
    pub(super) fn isolate(&self, host: u8) {
        self.cut(host, 1..=OTHER_OBSERVER);
    }

    pub(super) fn cut(&self, host: u8, peers: impl IntoIterator<Item = u8>) {
        for peer in peers {
            self.network.cut(&host.to_string(), &peer.to_string());
            self.network.cut(&peer.to_string(), &host.to_string());
        }
    }

    /// From now on, exactly these messages are lost.
    pub(super) fn lose(&self, is_lost: fn(&Message) -> bool) {
        self.network.intercept(move |_, _, event| {
            if let Event::Frame { bytes, .. } = event {
                let mut messages = read_frame(bytes).unwrap();
                messages.retain(|message| !is_lost(message));
                *bytes = write_frame(&messages);
            }
            Duration::ZERO
        });
    }

    pub(super) fn contest(&mut self, name: &str, holder: u8, waiter: u8) -> Contest {
        let held = self.run(self.nodes[&holder].0.lock(name)).unwrap();
        let next = self.world.begin(self.nodes[&waiter].0.lock(name));
        self.pass(500);
        Contest { held, next }
    }

    /// The milliseconds until the waiter has the lock. The holder must have given up before that.
    pub(super) fn failover(&mut self, contest: &Contest) -> u128 {
        let start = self.world.timer.now();
        self.until(|| !contest.is_unchanged());
        assert!(!contest.next.is_done(), "the lock has two holders");
        self.until(|| contest.next.is_done());
        assert!(contest.next.take().unwrap().token() > contest.held.token());
        (self.world.timer.now() - start).as_millis()
    }

    pub(super) fn pass(&mut self, ms: u64) {
        let timer = self.world.timer.clone();
        let end = timer.now() + Duration::from_millis(ms);
        self.until(|| timer.now() >= end);
    }

    pub(super) fn now(&self) -> Duration {
        self.world.timer.now()
    }

    pub(super) fn at(&self, host: u8) -> Cluster {
        self.nodes[&host].0.clone()
    }

    pub(super) fn begin<T: 'static>(&mut self, call: impl IntoFuture<Output = T> + 'static) -> Begun<T> {
        self.world.begin(call)
    }

    pub(super) fn run<T: 'static>(&mut self, call: impl IntoFuture<Output = T> + 'static) -> T {
        let call = self.world.begin(call);
        self.until(|| call.is_done());
        call.take()
    }

    pub(super) fn until(&mut self, is_done: impl Fn() -> bool) {
        let end = self.world.timer.now() + Duration::from_secs(120);
        while !is_done() {
            assert!(self.world.timer.now() < end, "timed out");
            self.step();
        }
    }

    fn step(&mut self) {
        self.world.pass(STEP);
    }
}
