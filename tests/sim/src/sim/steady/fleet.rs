//! Three seats, a spare and observers in virtual time, with stores whose rows can be counted.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{AbortHandle, abortable};
use futures::task::LocalSpawnExt;
use paxoskv_core::codec::Reader;
use paxoskv_core::replica::stored_acceptor;
use paxoskv_core::storage::{Batch, Loaded, StorageError};
use paxoskv_core::{Cluster, Opening, Settings, Storage};

use crate::sim::disk::ended_page;
use paxoskv_support::dice::{Dice, Stream, Streams};
use paxoskv_support::virtual_time::World;

pub(super) const SPARE: u8 = 4;

/// The approximate bytes of a record in memory, which need not have a row.
const RECORD: usize = 150;

pub(super) struct Fleet {
    pub(super) world: World,
    pub(super) dice: Streams,
    /// The one-way delay of all links, in microseconds.
    pub(super) delay: u64,
    /// Whether clients start no further rounds.
    pub(super) is_idle: Rc<Cell<bool>>,
    /// The number of the round that a client has started last.
    pub(super) round: Rc<Cell<u32>>,
    /// The quota of the seats that start from now on, in bytes.
    pub(super) quota: Option<u64>,
    nodes: BTreeMap<u8, (AbortHandle, Store, Cluster)>,
}

impl Fleet {
    pub(super) fn new(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let delay = dice.one_of([1_000, 2_000, 10_000]);
        let mut world = World::with_delay(Duration::from_micros(delay));
        let keep_names_for = Duration::from_secs(dice.between(3, 5));
        world.settings = Settings { keep_names: 10, keep_names_for, ..Settings::default() };
        Self {
            world,
            dice: Streams::new(seed),
            delay,
            is_idle: Rc::default(),
            round: Rc::default(),
            quota: None,
            nodes: BTreeMap::new(),
        }
    }

    pub(super) fn spawn(&self, task: impl Future + 'static) {
        self.world.spawner().spawn_local(task.map(drop)).unwrap_or_else(|_| unreachable!("the pool exists"));
    }

    pub(super) fn pass(&mut self, time: Duration) {
        self.world.settle();
        self.world.pass(time);
    }

    /// Starts a node with an empty store, in place of any other with that number.
    pub(super) fn start(&mut self, node: u8) -> Cluster {
        self.crash(node);
        let store = Store::default();
        let builder = self
            .world
            .node(&node.to_string())
            .storage(store.clone())
            .entropy(self.dice.of(Stream::Host(node.into())).bytes());
        let builder = builder.dial((1..SPARE).map(|seat| seat.to_string()));
        let builder = match node {
            ..SPARE => builder.seat(node),
            SPARE => builder.seat(node).spare(),
            _ => builder,
        };
        let builder = match self.quota {
            Some(bytes) if node <= SPARE => builder.quota(bytes),
            _ => builder,
        };
        let (cluster, driver) = builder.build().unwrap_or_else(|error| panic!("node {node}: {error}"));
        let (task, handle) = abortable(driver.map(move |end| assert_eq!(end, Ok(()), "node {node} stops")));
        self.spawn(task);
        self.nodes.insert(node, (handle, store, cluster.clone()));
        cluster
    }

    pub(super) fn crash(&mut self, node: u8) {
        self.nodes.remove(&node).inspect(|(driver, ..)| driver.abort());
        self.world.settle();
    }

    /// The bytes of each kind of row, in all stores together.
    pub(super) fn stored(&self) -> BTreeMap<String, usize> {
        let mut sizes = BTreeMap::new();
        for (_, store, cluster) in self.nodes.values() {
            *sizes.entry("records of the table".into()).or_default() +=
                cluster.counters().keys as usize * RECORD;
            for (kind, value) in store.0.borrow().values() {
                *sizes.entry(kind.clone()).or_default() += value;
            }
        }
        sizes
    }
}

/// The kind and the size of each row, by key.
type Rows = BTreeMap<Vec<u8>, (String, usize)>;

/// A store that is never reopened.
#[derive(Clone, Default)]
struct Store(Rc<RefCell<Rows>>);

impl Storage for Store {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        Ok(Loaded { opening: Opening(1), records: Vec::new() })
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        let mut rows = self.0.borrow_mut();
        for record in batch.puts {
            let kind =
                stored_acceptor(&record).map_or("metadata".into(), |(id, row)| match ended_page(&id, &row) {
                    Some(page) if Reader::new(page.places.cbor()).bytes().is_ok() => {
                        "pages of ended leases".into()
                    }
                    _ => format!("bucket '{}'", id.bucket()),
                });
            let size = record.key.len() + record.value.len();
            rows.insert(record.key, (kind, size));
        }
        batch.removes.iter().for_each(|key| drop(rows.remove(key)));
        Ok(())
    }
}
