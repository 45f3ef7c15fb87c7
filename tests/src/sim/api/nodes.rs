//! Starting and crashing nodes, and their transport and storage.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use futures::future::{AbortHandle, abortable};
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::{Batch, Loaded, StorageError};
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::{Cluster, Storage, Transport};

use super::Run;
use super::network::{Fault, Network};

pub(super) struct Node {
    /// After a crash, its calls fail with `Closed`.
    cluster: Cluster,
    driver: AbortHandle,
    store: MemoryStorage,
}

impl Run {
    pub(super) fn at(&self, node: usize) -> Cluster {
        self.nodes.borrow()[&node].cluster.clone()
    }

    /// Starts a node unless it is running. An observer may come back with a new identity.
    pub(super) fn start(self: &Rc<Self>, node: usize) {
        if !self.network.borrow().hosts[node].is_up {
            let store = self.nodes.borrow().get(&node).map(|node| node.store.clone());
            self.start_with(node, store.filter(|_| node > 0 || self.chance(500)).unwrap_or_default());
        }
    }

    pub(super) fn start_with(self: &Rc<Self>, node: usize, store: MemoryStorage) {
        self.log(format_args!("node {node} starts"));
        let ports = Ports { network: self.network.clone(), node, store: store.clone() };
        let mut builder = Cluster::builder("simulated")
            .storage(ports.clone())
            .transport(ports.clone())
            .timer(self.clock.clone())
            .settings(self.scenario.settings())
            .entropy(self.dice.borrow_mut().bytes());
        if (1..=self.scenario.seats).contains(&node) {
            builder = builder.seat(node as u8).cluster_size(self.scenario.seats as u8);
        }
        let (cluster, driver) = builder.build().unwrap_or_else(|error| panic!("node {node}: {error}"));
        let mut driver = Box::pin(driver);
        let (task, driver) = abortable(poll_fn(move |cx| {
            ready!(ports.poll_healed(cx, Fault::Frozen(node)));
            driver.as_mut().poll(cx)
        }));
        self.nodes.borrow_mut().insert(node, Node { cluster, driver, store });
        self.background(
            task.map(move |end| end.map_or(Ok(()), |why| Err(format!("node {node} stops: {why:?}")))),
        );
        let mut network = self.network.borrow_mut();
        network.hosts[node].is_up = true;
        network.redial();
    }

    pub(super) fn crash(&self, node: usize) {
        self.log(format_args!("node {node} crashes"));
        self.nodes.borrow()[&node].driver.abort();
        self.network.borrow_mut().crash(node);
    }
}

/// A node's transport and storage. Links come up without dialling.
#[derive(Clone)]
struct Ports {
    network: Rc<RefCell<Network>>,
    node: usize,
    store: MemoryStorage,
}

impl Ports {
    fn poll_healed(&self, cx: &Context<'_>, fault: Fault) -> Poll<()> {
        let mut network = self.network.borrow_mut();
        if !network.faults.contains(&fault) {
            return Poll::Ready(());
        }
        network.waiters.push(cx.waker().clone());
        Poll::Pending
    }
}

impl Transport for Ports {
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }

    fn dial(&mut self, _: &[String]) {}

    fn send(&mut self, link: LinkId, bytes: Vec<u8>) {
        self.network.borrow_mut().send(self.node, link, bytes);
    }

    fn close(&mut self, link: LinkId, _: CloseReason) {
        self.network.borrow_mut().close(self.node, link);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let host = &mut self.network.borrow_mut().hosts[self.node];
        host.waker.get_or_insert_with(|| cx.waker().clone());
        host.inbox.pop_front().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

impl Storage for Ports {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        self.store.open().await
    }

    /// As with the real log, an empty batch needs no sync.
    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        if !batch.puts.is_empty() || !batch.removes.is_empty() {
            let (clock, time) = {
                let network = &mut *self.network.borrow_mut();
                (network.clock.clone(), network.jittered(network.delays.sync))
            };
            clock.sleep(time).await;
            poll_fn(|cx| self.poll_healed(cx, Fault::HungDisk(self.node))).await;
        }
        self.store.apply(batch).await
    }
}
