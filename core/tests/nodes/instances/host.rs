//! A machine's network and disk, in virtual time.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::pending;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use futures::executor::LocalSpawner;
use futures::future::{AbortHandle, LocalBoxFuture, Shared, abortable, select};
use futures::task::LocalSpawnExt;
use futures::{FutureExt, StreamExt};
use paxoskv_core::codec::{Malformed, Reader};
use paxoskv_core::instance::{self, Record, Responder, State};
use paxoskv_core::memory::{MemoryStorage, MemoryTransport, Network};
use paxoskv_core::replica::stored_acceptor;
use paxoskv_core::storage::{self, Batch, NoStorage};
use paxoskv_core::transport::{CloseReason, Event, LinkId, NoTransport};
use paxoskv_core::{
    Bootstrap, Builder, Cluster, Epoch, Error, Manager, NextRoster, NoTimer, SavedKey, Seat, Settings,
    Storage, Timer, Transport,
};
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::{SlowStorage, VirtualTimer};

/// What all machines share.
pub(super) struct Site {
    pub(super) timer: VirtualTimer,
    pub(super) network: Network,
    pub(super) spawner: LocalSpawner,
    pub(super) dice: RefCell<Dice>,
    /// The running instances' responders, by address.
    pub(super) responders: RefCell<BTreeMap<String, Responder>>,
    /// The addresses at which no machine refuses a connection either.
    pub(super) silent: RefCell<BTreeSet<String>>,
    /// The addresses whose reports end before the details.
    pub(super) outdated: RefCell<BTreeSet<String>>,
    /// Every roster that any store has accepted, with the epoch that it follows.
    pub(super) rosters: RefCell<Vec<(Option<Epoch>, NextRoster)>>,
    /// The attempt for which each machine's store was started with the right to bootstrap.
    pub(super) attempts: RefCell<BTreeMap<String, Vec<u8>>>,
    /// Pairs of addresses that cannot reach each other.
    pub(super) cuts: RefCell<BTreeSet<(String, String)>>,
    /// The keys of the backups that instances have, by address.
    pub(super) backups: RefCell<BTreeMap<String, Vec<SavedKey>>>,
    /// The longest delay of a report or a disk operation, in microseconds.
    pub(super) jitter: Cell<u64>,
    /// How long a node takes to start.
    pub(super) load_time: Cell<Duration>,
    pub(super) lookup_time: Cell<Duration>,
    /// How many of a thousand lookups fail.
    pub(super) lookup_failures: Cell<u64>,
    /// How many connections the instances have opened for reports and requests.
    pub(super) connections: Cell<u64>,
}

impl Site {
    /// Mostly short, so that races have both outcomes.
    async fn delay(&self) {
        let delay = {
            let (mut dice, jitter) = (self.dice.borrow_mut(), self.jitter.get());
            let limit = if dice.chance(150) { jitter } else { jitter / 20 };
            dice.below(limit + 1)
        };
        self.timer.sleep_micros(delay).await;
    }
}

#[derive(Default)]
pub(super) struct Disk {
    pub(super) record: Option<Vec<u8>>,
    pub(super) store: MemoryStorage,
    /// The numeric keys for which the store has an entry.
    pub(super) keys: BTreeSet<u64>,
}

impl Disk {
    /// Notes what the oracle needs to know about records that are about to be written.
    fn note(&mut self, site: &Site, records: &[storage::Record]) {
        for (id, row) in records.iter().filter_map(stored_acceptor) {
            let Some(value) = row.state.entry().map(|entry| &entry.value) else { continue };
            let first = |Bootstrap { cluster_size, seats, .. }| {
                (None, NextRoster { cluster_size, seats, removed: Vec::new(), floor: row.generation })
            };
            let roster = match id.bucket() {
                "$founding" => Bootstrap::from_value(value).map(first),
                "$roster" => NextRoster::from_value(value).map(|next| (Bootstrap::ends_epoch(&id), next)),
                "" => {
                    self.keys.extend(id.to_key().decode::<u64>());
                    None
                }
                _ => None,
            };
            let mut rosters = site.rosters.borrow_mut();
            let roster = roster.filter(|roster| !rosters.contains(roster));
            rosters.extend(roster);
        }
    }
}

/// One run of an instance.
pub(super) struct Process {
    pub(super) site: Rc<Site>,
    pub(super) address: String,
    pub(super) peers: Rc<RefCell<Vec<String>>>,
    /// `None` for an instance that cannot listen.
    pub(super) disk: Option<Rc<RefCell<Disk>>>,
    pub(super) responder: Responder,
    pub(super) state: RefCell<State>,
    pub(super) warnings: RefCell<Vec<String>>,
    /// The latest node on the store.
    pub(super) node: RefCell<Option<Cluster>>,
    pub(super) tasks: RefCell<Vec<AbortHandle>>,
}

impl Process {
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        let (task, handle) = abortable(task);
        self.tasks.borrow_mut().push(handle);
        self.site.spawner.spawn_local(task.map(drop)).unwrap();
    }

    pub(super) fn start_client(&self) -> Node {
        self.start_node(&client_name(&self.address), Cluster::builder("test"), NoStorage)
    }

    fn start_node(
        &self,
        name: &str,
        builder: Builder<NoStorage, NoTransport, NoTimer>,
        storage: impl Storage + 'static,
    ) -> Node {
        let dials = Rc::<RefCell<Dials>>::default();
        let transport = Dialling { inner: self.site.network.endpoint(name), dials: dials.clone() };
        let builder = builder.settings(Settings::for_peers()).entropy(self.site.dice.borrow_mut().bytes());
        let built = builder
            .managed_by(Manager::Instance)
            .storage(storage)
            .transport(transport)
            .timer(self.site.timer.clone())
            .build();
        let (cluster, driver) = built.unwrap();
        let (driver, end) = driver.remote_handle();
        self.spawn(driver);
        Node { cluster, dials, end: end.boxed_local().shared() }
    }
}

pub(super) fn client_name(address: &str) -> String {
    format!("{address}'s client")
}

pub(super) struct Node {
    cluster: Cluster,
    dials: Rc<RefCell<Dials>>,
    end: Shared<LocalBoxFuture<'static, Result<(), Error>>>,
}

impl instance::Node for Node {
    fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    fn dial(&self, addresses: &[String]) {
        let mut dials = self.dials.borrow_mut();
        dials.addresses.extend(addresses.iter().cloned());
        dials.waker.take().into_iter().for_each(Waker::wake);
    }

    async fn ended(&self) -> Error {
        let stopped = self.end.clone().map(|result| result.err().unwrap_or(Error::Closed));
        select(self.cluster.refused().boxed_local(), stopped).await.factor_first().0
    }

    async fn stop(&self) {
        self.cluster.leave().await;
        self.end.clone().await.unwrap();
    }
}

pub(super) struct Host(pub(super) Rc<Process>);

impl Host {
    fn disk(&self) -> &RefCell<Disk> {
        self.0.disk.as_ref().unwrap()
    }

    /// One way between this machine and another.
    async fn travel(&self, address: &str) {
        let site = &self.0.site;
        site.delay().await;
        let is_cut = site.cuts.borrow().contains(&(self.0.address.clone(), address.to_owned()));
        if is_cut || site.silent.borrow().contains(address) {
            pending().await
        }
    }

    /// A store that may bootstrap must be new, and no peer may have one from another attempt.
    fn check_attempt(&self) {
        let Process { site, address, peers, responder, .. } = &*self.0;
        let attempt = attempt_in(&responder.report().unwrap()).unwrap();
        let mut attempts = site.attempts.borrow_mut();
        assert!(attempts.insert(address.clone(), attempt.clone()).is_none(), "{address} reuses its store");
        for peer in peers.borrow().iter() {
            assert!(attempts.get(peer).is_none_or(|theirs| *theirs == attempt), "{peer} has an old store");
        }
    }
}

/// The nonces in a report (`docs/internals/formats.md#instances`).
fn attempt_in(report: &[u8]) -> Result<Vec<u8>, Malformed> {
    read_to_attempt(&mut Reader::new(report))
}

fn without_details(report: &[u8]) -> Result<Vec<u8>, Malformed> {
    let mut reader = Reader::new(report);
    read_to_attempt(&mut reader)?;
    // Two flags follow.
    Ok(report[..reader.position() + 2].to_vec())
}

fn read_to_attempt(reader: &mut Reader<'_>) -> Result<Vec<u8>, Malformed> {
    let _start = (reader.array()?, reader.text()?, reader.uint()?);
    for _peer in 0..reader.array()? {
        reader.text()?;
    }
    let _names = (reader.bytes()?, reader.bytes()?);
    Ok((0..reader.array()?).map(|_| reader.bytes()).collect::<Result<Vec<_>, _>>()?.concat())
}

impl instance::Host for Host {
    type Node = Node;

    async fn open(&mut self) -> Result<Option<Record>, Error> {
        let Some(disk) = &self.0.disk else { return Ok(None) };
        let mut disk = disk.borrow_mut();
        let new = || Record::new("test", self.0.site.dice.borrow_mut().bytes()).encode();
        Ok(Some(Record::decode(disk.record.get_or_insert_with(new)).unwrap()))
    }

    async fn save(&mut self, record: &Record) -> Result<(), Error> {
        self.0.site.delay().await;
        self.disk().borrow_mut().record = Some(record.encode());
        Ok(())
    }

    async fn discard_store(&mut self) -> Result<(), Error> {
        self.0.site.delay().await;
        let mut disk = self.disk().borrow_mut();
        (disk.store, disk.keys) = Default::default();
        self.0.site.attempts.borrow_mut().remove(&self.0.address);
        Ok(())
    }

    async fn read_store(&mut self) -> Result<Vec<storage::Record>, Error> {
        self.0.site.delay().await;
        let mut store = self.disk().borrow().store.clone();
        Ok(store.open().await.unwrap().records)
    }

    async fn replace_store(&mut self, puts: Vec<storage::Record>) -> Result<(), Error> {
        self.0.site.delay().await;
        let mut new = Disk { record: self.disk().borrow().record.clone(), ..Disk::default() };
        new.note(&self.0.site, &puts);
        let opening = new.store.open().await.unwrap().opening;
        new.store.apply(Batch { opening, puts, removes: Vec::new() }).await.unwrap();
        self.disk().replace(new);
        Ok(())
    }

    fn backup(&self) -> Option<u32> {
        self.0.site.backups.borrow().get(&self.0.address).map(|keys| keys.len() as u32)
    }

    async fn read_backup(&mut self) -> Result<Vec<SavedKey>, Error> {
        self.0.site.delay().await;
        Ok(self.0.site.backups.borrow()[&self.0.address].clone())
    }

    async fn start(&mut self, seat: Seat, size: Option<u8>) -> Result<Node, Error> {
        self.0.site.delay().await;
        self.0.site.timer.sleep_micros(self.0.site.load_time.get().as_micros() as u64).await;
        let builder = Cluster::builder("test").seat(seat.get());
        let builder = match size {
            Some(size) => {
                self.check_attempt();
                builder.cluster_size(size)
            }
            None => builder.no_bootstrap(),
        };
        let (site, disk) = (self.0.site.clone(), self.0.disk.clone().unwrap());
        let write = move |batch: &Batch| {
            disk.borrow_mut().note(&site, &batch.puts);
            Duration::from_micros(1_000 + site.jitter.get() / 20)
        };
        let (inner, timer) = (self.disk().borrow().store.clone(), self.0.site.timer.clone());
        let node = self.0.start_node(&self.0.address, builder, SlowStorage { inner, timer, write });
        self.0.node.replace(Some(node.cluster.clone()));
        match node.cluster.statuses().next().await {
            Some(_) => Ok(node),
            None => Err(node.end.await.unwrap_err()),
        }
    }

    fn show(&self, state: &State) {
        self.0.state.replace(state.clone());
    }

    fn warn(&self, text: &str) {
        self.0.warnings.borrow_mut().push(format!("{:?}: {text}", self.0.site.timer.now()));
    }
}

impl instance::Network for Host {
    async fn resolve(&self) -> Result<Vec<String>, String> {
        let site = &self.0.site;
        site.timer.sleep_micros(site.lookup_time.get().as_micros() as u64).await;
        let fails =
            site.lookup_failures.get() > 0 && site.dice.borrow_mut().chance(site.lookup_failures.get());
        if fails { Err("no such name".into()) } else { Ok(self.0.peers.borrow().clone()) }
    }

    async fn ask(&self, address: &str, request: Option<Vec<u8>>) -> Result<Vec<u8>, String> {
        self.0.site.connections.update(|count| count + 1);
        self.travel(address).await;
        let responder = self.0.site.responders.borrow().get(address).cloned();
        let answer = match (responder.as_ref().and_then(Responder::report), responder.zip(request)) {
            (Some(_), Some((responder, request))) => Some(responder.answer(&request).await),
            (Some(report), _) if self.0.site.outdated.borrow().contains(address) => {
                Some(without_details(&report).unwrap())
            }
            (report, _) => report,
        };
        self.travel(address).await;
        answer.ok_or_else(|| "connection refused".into())
    }
}

#[derive(Default)]
struct Dials {
    addresses: VecDeque<String>,
    waker: Option<Waker>,
}

/// A transport that gets further addresses while its node runs.
struct Dialling {
    inner: MemoryTransport,
    dials: Rc<RefCell<Dials>>,
}

impl Transport for Dialling {
    fn addresses(&self) -> Vec<String> {
        self.inner.addresses()
    }

    fn dial(&mut self, addresses: &[String]) {
        self.inner.dial(addresses);
    }

    fn redial(&mut self) {
        self.inner.redial();
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.inner.send(link, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.inner.close(link, closing);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let dials = self.dials.replace(Dials { waker: Some(cx.waker().clone()), ..Dials::default() });
        self.inner.dial(&Vec::from(dials.addresses));
        self.inner.poll_event(cx)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.inner.poll_flush(cx)
    }
}
