//! A transport in virtual time, with seeded delays, loss and partitions.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::{CloseReason, Event, LinkId};

use crate::sim::dice::Dice;

/// The links between all nodes, and the events on their way.
pub(super) struct Network {
    pub(super) dice: Dice,
    /// The virtual time, which the run keeps up to date.
    pub(super) now: Duration,
    /// The share of frames that is lost, in thousandths.
    pub(super) loss: u64,
    /// The longest delay of a frame, in microseconds.
    pub(super) delay: u64,
    /// A node that receives nothing, and until when.
    pub(super) deaf: Option<(usize, Duration)>,
    links: BTreeMap<u64, [usize; 2]>,
    under_way: BTreeMap<(Duration, u64), (usize, Event)>,
    inboxes: Vec<(VecDeque<Event>, Option<Waker>)>,
    last_number: u64,
}

impl Network {
    pub(super) fn new(mut dice: Dice, nodes: usize) -> Self {
        Self {
            now: Duration::ZERO,
            loss: dice.one_of([0, 0, 0, 30]),
            delay: dice.one_of([1_000, 5_000, 30_000]),
            deaf: None,
            links: BTreeMap::new(),
            under_way: BTreeMap::new(),
            inboxes: (0..nodes).map(|_| Default::default()).collect(),
            last_number: 0,
            dice,
        }
    }

    /// Links all pairs of nodes that have no link.
    pub(super) fn connect(&mut self) {
        for ends in (0..self.inboxes.len()).flat_map(|a| (0..a).map(move |b| [a, b])) {
            if self.links.values().all(|linked| *linked != ends) {
                self.last_number += 1;
                let link = LinkId(self.last_number);
                self.links.insert(link.0, ends);
                for end in ends {
                    self.post(end, 0, Event::Up { link, dialed: end == ends[0], attested: false });
                }
            }
        }
    }

    /// Takes down all links of a node.
    pub(super) fn disconnect(&mut self, node: usize) {
        let links = self.links.iter().filter(|(_, ends)| ends.contains(&node));
        for link in links.map(|(link, _)| LinkId(*link)).collect::<Vec<_>>() {
            self.close(link);
        }
        self.under_way.retain(|_, (to, _)| *to != node);
        self.inboxes[node].0.clear();
    }

    fn close(&mut self, link: LinkId) {
        for end in self.links.remove(&link.0).into_iter().flatten() {
            self.post(end, self.delay, Event::Down { link, reason: "closed".into(), gone: false });
        }
    }

    fn post(&mut self, to: usize, delay: u64, event: Event) {
        self.last_number += 1;
        self.under_way.insert((self.now + Duration::from_micros(delay), self.last_number), (to, event));
    }

    /// When the next event arrives.
    pub(super) fn next_arrival(&self) -> Option<Duration> {
        self.under_way.first_key_value().map(|((at, _), _)| *at)
    }

    /// Hands all events that are due to their nodes.
    pub(super) fn deliver(&mut self) {
        while let Some(entry) = self.under_way.first_entry().filter(|entry| entry.key().0 <= self.now) {
            let (to, event) = entry.remove();
            let (inbox, waker) = &mut self.inboxes[to];
            inbox.push_back(event);
            waker.take().into_iter().for_each(Waker::wake);
        }
    }
}

/// One node's end of the network. Links come up without dialling.
pub(super) struct Port {
    pub(super) network: Rc<RefCell<Network>>,
    pub(super) node: usize,
}

impl Transport for Port {
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }

    fn dial(&mut self, _: &[String]) {}

    fn send(&mut self, link: LinkId, bytes: Vec<u8>) {
        let network = &mut *self.network.borrow_mut();
        let Some(to) = network.links.get(&link.0).and_then(|ends| ends.iter().find(|end| **end != self.node))
        else {
            return;
        };
        let is_deaf = network.deaf.is_some_and(|(node, until)| node == *to && network.now < until);
        if !is_deaf && !network.dice.chance(network.loss) {
            let delay = network.dice.between(50, network.delay);
            network.post(*to, delay, Event::Frame { link, bytes });
        }
    }

    fn close(&mut self, link: LinkId, _: CloseReason) {
        self.network.borrow_mut().close(link);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let (inbox, waker) = &mut self.network.borrow_mut().inboxes[self.node];
        *waker = Some(cx.waker().clone());
        inbox.pop_front().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}
