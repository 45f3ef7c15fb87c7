//! Whole nodes in virtual time that can crash and be cut off: seats 1 to 3, a spare, and observers above it.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::FutureExt;
use futures::future::RemoteHandle;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::{Cluster, Settings};

use crate::virtual_time::World;

pub const SPARE: u8 = 4;

pub struct Fleet {
    pub world: World,
    pub stores: BTreeMap<u8, MemoryStorage>,
    running: BTreeMap<u8, (Cluster, RemoteHandle<()>)>,
    random: u64,
}

impl Fleet {
    pub fn new(settings: Settings, seed: u64, nodes: &[u8]) -> Self {
        let mut world = World::with_delay(Duration::from_millis(1));
        world.settings = settings;
        let mut fleet = Self { world, stores: BTreeMap::new(), running: BTreeMap::new(), random: seed };
        nodes.iter().for_each(|node| drop(fleet.start(*node)));
        fleet.world.pass(Duration::from_secs(4));
        fleet
    }

    /// A seeded random number below `limit`.
    pub fn below(&mut self, limit: u8) -> u8 {
        self.random =
            self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.random >> 33) % u64::from(limit)) as u8
    }

    pub fn node(&self, node: u8) -> Cluster {
        self.running[&node].0.clone()
    }

    /// Starts a node, after a crash if it is running.
    pub fn start(&mut self, node: u8) -> Cluster {
        self.crash(node);
        let entropy = std::array::from_fn(|_| self.below(255));
        let builder =
            self.world.node(&node.to_string()).storage(self.stores.entry(node).or_default().clone());
        let builder = builder.entropy(entropy).dial((1..=3).map(|seat: u8| seat.to_string()));
        let builder = match node {
            ..SPARE => builder.seat(node),
            SPARE => builder.seat(node).spare(),
            _ => builder,
        };
        let (cluster, driver) = builder.build().unwrap();
        let task = self.world.spawner().spawn_local_with_handle(driver.map(Result::unwrap)).unwrap();
        self.running.insert(node, (cluster.clone(), task));
        cluster
    }

    pub fn crash(&mut self, node: u8) {
        self.running.remove(&node);
        self.world.settle();
    }

    /// Cuts a seat off from the other seats. Observers still reach it.
    pub fn isolate(&self, seat: u8) {
        for other in (1..=3).filter(|other| *other != seat) {
            self.world.network.cut(&seat.to_string(), &other.to_string());
            self.world.network.cut(&other.to_string(), &seat.to_string());
        }
    }
}
