//! Starting and crashing nodes, and how faults reach their transport and storage.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use futures::future::{AbortHandle, abortable};
use paxoskv_core::memory::{MemoryStorage, MemoryTransport};
use paxoskv_core::storage::Batch;
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::{Cluster, Transport};

use super::Run;
use super::network::Fault;
use paxoskv_support::dice::{Dice, Stream};
use paxoskv_support::virtual_time::{SlowStorage, VirtualTimer, WriteTime, needs_sync};

pub(super) struct Node {
    /// After a crash, its calls fail with `Closed`.
    cluster: Cluster,
    driver: AbortHandle,
    store: MemoryStorage,
    endpoint: Rc<RefCell<Endpoint>>,
}

impl Run {
    pub(super) fn at(&self, node: usize) -> Cluster {
        self.nodes.borrow()[&node].cluster.clone()
    }

    pub(super) fn store(&self, node: usize) -> MemoryStorage {
        self.nodes.borrow()[&node].store.clone()
    }

    pub(super) fn is_up(&self, node: usize) -> bool {
        self.nodes.borrow().get(&node).is_some_and(|node| !node.driver.is_aborted())
    }

    /// Starts a node unless it is running. An observer may come back with a new identity.
    pub(super) fn start(self: &Rc<Self>, node: usize) {
        if !self.is_up(node) {
            let store = self.nodes.borrow().get(&node).map(|node| node.store.clone());
            let keeps_store = node > 0 || self.conditions().dice.of(Stream::Host(node)).chance(500);
            self.start_with(node, store.filter(|_| keeps_store).unwrap_or_default());
        }
    }

    pub(super) fn start_with(self: &Rc<Self>, node: usize, store: MemoryStorage) {
        self.log(format_args!("node {node} starts"));
        let mut transport = self.network.endpoint(&node.to_string());
        transport.dial(&Vec::from_iter((1..=self.scenario.seats).map(|seat| seat.to_string())));
        let endpoint = Rc::new(RefCell::new(Endpoint { transport, links: BTreeMap::new(), overtaken: None }));
        let ports = Ports { run: self.clone(), node, endpoint: endpoint.clone() };
        let mut builder = Cluster::builder("simulated")
            .storage(SlowStorage { inner: store.clone(), timer: self.clock.clone(), write: ports.clone() })
            .transport(ports.clone())
            .timer(self.clock.clone())
            .settings(self.scenario.settings())
            .entropy(self.conditions().dice.of(Stream::Host(node)).bytes());
        if (1..=self.scenario.seats).contains(&node) {
            builder = builder.seat(node as u8).cluster_size(self.scenario.seats as u8);
        }
        let (cluster, driver) = builder.build().unwrap_or_else(|error| panic!("node {node}: {error}"));
        let mut driver = Box::pin(driver);
        let (task, driver) = abortable(poll_fn(move |cx| {
            ready!(ports.poll_healed(cx, Fault::Frozen(node)));
            driver.as_mut().poll(cx)
        }));
        self.nodes.borrow_mut().insert(node, Node { cluster, driver, store, endpoint });
        self.background(
            task.map(move |end| end.map_or(Ok(()), |why| Err(format!("node {node} stops: {why:?}")))),
        );
    }

    /// Closes all links of a node.
    pub(super) fn disconnect(&self, node: usize) {
        let endpoint = self.nodes.borrow()[&node].endpoint.clone();
        let Endpoint { transport, links, .. } = &mut *endpoint.borrow_mut();
        links.keys().for_each(|link| transport.close(*link, CloseReason::Leaving));
    }

    pub(super) fn crash(&self, node: usize) {
        self.log(format_args!("node {node} crashes"));
        self.nodes.borrow()[&node].driver.abort();
        // An endpoint that is replaced closes all its links, including those that the node has not seen yet.
        drop(self.network.endpoint(&node.to_string()));
    }
}

struct Endpoint {
    transport: MemoryTransport,
    /// The links that are up, each with the frame that waits to be overtaken, and the stream that decides that.
    links: BTreeMap<LinkId, (Option<Event>, Dice)>,
    /// The next event, if it is such a frame.
    overtaken: Option<Event>,
}

/// A node's transport, and the timing of its disk.
#[derive(Clone)]
struct Ports {
    run: Rc<Run>,
    node: usize,
    endpoint: Rc<RefCell<Endpoint>>,
}

impl Ports {
    fn poll_healed(&self, cx: &Context<'_>, fault: Fault) -> Poll<()> {
        let mut conditions = self.run.conditions();
        if !conditions.faults.contains(&fault) {
            return Poll::Ready(());
        }
        conditions.waiters.push(cx.waker().clone());
        Poll::Pending
    }
}

impl Transport for Ports {
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }

    fn dial(&mut self, _: &[String]) {}

    fn send(&mut self, link: LinkId, bytes: Vec<u8>) {
        self.endpoint.borrow_mut().transport.send(link, bytes);
    }

    fn close(&mut self, link: LinkId, reason: CloseReason) {
        self.endpoint.borrow_mut().transport.close(link, reason);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let Endpoint { transport, links, overtaken } = &mut *self.endpoint.borrow_mut();
        if let Some(frame) = overtaken.take() {
            return Poll::Ready(frame);
        }
        let new_link =
            || (None, self.run.conditions().dice.of(Stream::Other("reordering", self.node)).fork());
        loop {
            let event = ready!(transport.poll_event(cx));
            match &event {
                Event::Frame { bytes, .. } if bytes.is_empty() => continue,
                Event::Frame { link, .. } => {
                    let (held, dice) = links.entry(*link).or_insert_with(new_link);
                    if held.is_none() && self.run.conditions().reorders(dice) {
                        *held = Some(event);
                        continue;
                    }
                    *overtaken = held.take();
                }
                Event::Up { link, .. } => drop(links.insert(*link, new_link())),
                Event::Down { link, .. } => {
                    *overtaken = links.remove(link).and_then(|(held, _)| held);
                    // Without a backoff, more of the schedule is spent on recovery than on waiting for it.
                    transport.redial();
                }
                _ => {}
            }
            return Poll::Ready(event);
        }
    }

    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

impl WriteTime for Ports {
    fn is_exclusive(&self) -> bool {
        self.run.scenario.has_exclusive_stores
    }

    async fn wait(&mut self, timer: &VirtualTimer, batch: &Batch) {
        if needs_sync(batch) {
            if let Some(activity) = &mut self.run.conditions().activity {
                activity.record_batch(timer.micros(), batch);
            }
            let longest = self.run.conditions().delays.sync;
            let time = self.run.conditions().jittered(Stream::Disk(self.node), longest);
            timer.sleep_micros(time).await;
            poll_fn(|cx| self.poll_healed(cx, Fault::HungDisk(self.node))).await;
        }
    }
}
