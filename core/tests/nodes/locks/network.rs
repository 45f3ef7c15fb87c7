//! A network with delay, stalls and a long redial backoff. Hosts 1 to 3 are the seats, which every host dials.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::wire::{Message, read_frame, write_frame};

/// The longest backoff of the real transports.
const BACKOFF: Duration = Duration::from_secs(3);

#[derive(Default)]
struct Host {
    inbox: VecDeque<(Duration, Event)>,
    waker: Option<Waker>,
    /// The links that this end considers up, with their peers.
    links: BTreeMap<LinkId, u8>,
    /// The end of the backoff for each seat.
    backoff: BTreeMap<u8, Duration>,
}

#[derive(Default)]
pub(super) struct Network {
    /// The one-way delay. Connecting takes three times as long.
    pub(super) delay: Duration,
    /// Pairs of hosts between which nothing arrives.
    pub(super) stalled: Vec<[u8; 2]>,
    pub(super) loses: Option<fn(&Message) -> bool>,
    pub(super) attested: bool,
    now: Duration,
    hosts: BTreeMap<u8, Host>,
    pub(super) last_link: u64,
}

impl Network {
    fn host(&mut self, host: u8) -> &mut Host {
        self.hosts.get_mut(&host).unwrap()
    }

    fn reaches(&self, from: u8, to: u8) -> bool {
        self.hosts.contains_key(&to)
            && !self.stalled.contains(&[from, to])
            && !self.stalled.contains(&[to, from])
    }

    pub(super) fn advance(&mut self, now: Duration) {
        self.now = now;
        for from in self.hosts.keys().copied().collect::<Vec<_>>() {
            (1..=3).filter(|seat| *seat != from).for_each(|seat| self.dial_if_due(from, seat));
            let host = self.host(from);
            if host.inbox.iter().any(|(at, _)| *at <= now) {
                host.waker.iter().for_each(Waker::wake_by_ref);
            }
        }
    }

    fn dial_if_due(&mut self, from: u8, seat: u8) {
        let (now, host) = (self.now, self.host(from));
        if host.links.values().any(|peer| *peer == seat)
            || host.backoff.get(&seat).is_some_and(|end| now < *end)
        {
            return;
        }
        host.backoff.insert(seat, now + BACKOFF);
        if self.reaches(from, seat) {
            self.last_link += 1;
            let (link, at, attested) = (LinkId(self.last_link), now + 3 * self.delay, self.attested);
            for (end, peer) in [(from, seat), (seat, from)] {
                self.host(end).links.insert(link, peer);
                self.host(end).inbox.push_back((at, Event::Up { link, dialed: end == from, attested }));
            }
        }
    }

    fn transmit(&mut self, from: u8, link: LinkId, event: Event) {
        let Some(to) = self.host(from).links.get(&link).copied() else { return };
        let at = self.now + self.delay;
        if self.reaches(from, to) && self.host(to).links.contains_key(&link) {
            self.host(to).inbox.push_back((at, event));
        }
    }

    /// Removes a host without telling its peers.
    pub(super) fn power_off(&mut self, host: u8) {
        self.hosts.remove(&host);
    }

    /// Closes a host's connections, as the kernel does when a process exits.
    pub(super) fn reset_links(&mut self, host: u8) {
        for link in self.host(host).links.clone().into_keys() {
            self.transmit(host, link, down(link));
        }
    }
}

fn down(link: LinkId) -> Event {
    Event::Down { link, reason: "closed".into(), gone: false }
}

pub(super) struct Endpoint {
    network: Rc<RefCell<Network>>,
    host: u8,
}

impl Endpoint {
    pub(super) fn new(network: &Rc<RefCell<Network>>, host: u8) -> Self {
        network.borrow_mut().hosts.insert(host, Host::default());
        Self { network: network.clone(), host }
    }
}

impl Transport for Endpoint {
    fn addresses(&self) -> Vec<String> {
        vec![self.host.to_string()]
    }

    fn dial(&mut self, _: &[String]) {}

    fn redial(&mut self) {
        self.network.borrow_mut().host(self.host).backoff.clear();
    }

    fn send(&mut self, link: LinkId, mut bytes: Vec<u8>) {
        let mut network = self.network.borrow_mut();
        if let Some(loses) = network.loses {
            let mut messages = read_frame(&bytes).unwrap();
            messages.retain(|message| !loses(message));
            bytes = write_frame(&messages);
        }
        network.transmit(self.host, link, Event::Frame { link, bytes });
    }

    fn close(&mut self, link: LinkId, _: CloseReason) {
        let mut network = self.network.borrow_mut();
        network.transmit(self.host, link, down(link));
        let host = network.host(self.host);
        host.links.remove(&link);
        host.inbox.push_back((Duration::ZERO, down(link)));
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let mut network = self.network.borrow_mut();
        let (now, host) = (network.now, network.host(self.host));
        host.waker = Some(cx.waker().clone());
        let due = host.inbox.iter().position(|(at, _)| *at <= now);
        let Some((_, event)) = due.and_then(|index| host.inbox.remove(index)) else { return Poll::Pending };
        if let Event::Down { link, .. } = &event {
            host.links.remove(link);
            host.inbox.retain(|(_, later)| !matches!(later, Event::Up { link: up, .. } if up == link));
        }
        Poll::Ready(event)
    }

    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}
