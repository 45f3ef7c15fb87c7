//! Ordered links, CPUs of limited capacity and disks, all with jitter.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::{Batch, Loaded, StorageError};
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::{Storage, Timer, Transport};

use super::scenario::{Fault, Scenario, Scope};
use crate::sim::clock::Clock;
use crate::sim::dice::Dice;

/// The CPU time of a received frame, in addition to [`NANOS_PER_BYTE`].
const FRAME_COST: Duration = Duration::from_micros(10);
const NANOS_PER_BYTE: u64 = 300;

/// The most that is added to a frame's delay, in microseconds.
const JITTER: u64 = 400;

/// The longest hiccup of a healthy CPU or disk, in microseconds.
const HICCUP: u64 = 10_000;

const SLOW_SYNC: Duration = Duration::from_millis(200);

pub(super) fn address(seat: usize) -> String {
    format!("seat {seat}")
}

#[derive(Default)]
struct Host {
    inbox: VecDeque<Event>,
    waker: Option<Waker>,
    /// When its CPU will have handled all that has arrived.
    busy_until: Duration,
    dialled: Vec<usize>,
}

/// One direction of a link.
struct Pipe {
    to: usize,
    last_arrival: Duration,
}

enum Stage {
    OnWire,
    InCpu,
}

/// Seats are the hosts with their numbers, and observers have higher ones.
pub(super) struct Network {
    scenario: Scenario,
    clock: Clock,
    dice: Dice,
    pub(super) fault_time: Range<Duration>,
    hosts: BTreeMap<usize, Host>,
    /// By link and sender.
    pipes: BTreeMap<(LinkId, usize), Pipe>,
    events: BTreeMap<(Duration, u64), (usize, Stage, Event)>,
    serial: u64,
}

impl Network {
    pub(super) fn new(scenario: Scenario, clock: Clock) -> Self {
        let (fault_time, hosts, pipes, events) = Default::default();
        Self { dice: Dice::new(scenario.seed), scenario, clock, fault_time, hosts, pipes, events, serial: 0 }
    }

    pub(super) fn fault_of(&self, host: usize) -> Option<Fault> {
        let is_faulty = self.scenario.faulty.iter().any(|seat| usize::from(*seat) == host);
        self.scenario.fault.filter(|_| is_faulty && self.fault_time.contains(&self.clock.now()))
    }

    fn is_cut(&self, from: usize, to: usize) -> bool {
        let applies = |scope, peer: usize| match scope {
            Scope::All => true,
            Scope::Seats => peer <= self.scenario.seats.into(),
            Scope::OneSeat => self.scenario.healthy_seats().next().map(usize::from) == Some(peer),
        };
        match (self.fault_of(from), self.fault_of(to)) {
            (Some(Fault::CutOff(scope) | Fault::CannotSend(scope)), _) if applies(scope, to) => true,
            (_, Some(Fault::CutOff(scope) | Fault::CannotReceive(scope))) => applies(scope, from),
            _ => false,
        }
    }

    fn schedule(&mut self, at: Duration, host: usize, stage: Stage, event: Event) {
        self.serial += 1;
        self.events.insert((at, self.serial), (host, stage, event));
    }

    /// Takes one round trip, and hangs unless both directions work.
    fn connect(&mut self, from: usize, to: usize) {
        if self.is_cut(from, to) || self.is_cut(to, from) || self.fault_of(to) == Some(Fault::Frozen) {
            return;
        }
        let link = LinkId(self.serial);
        let at = self.clock.now() + 2 * self.scenario.links.delay();
        for (host, peer) in [(from, to), (to, from)] {
            self.pipes.insert((link, host), Pipe { to: peer, last_arrival: at });
            self.schedule(at, host, Stage::OnWire, Event::Up { link, dialed: host == from, attested: false });
        }
    }

    /// As with TCP, what is sent during a cut arrives after it.
    fn transmit(&mut self, from: usize, link: LinkId, event: Event) {
        let Some(&Pipe { to, last_arrival }) = self.pipes.get(&(link, from)) else { return };
        let sent = if self.is_cut(from, to) { self.fault_time.end } else { self.clock.now() };
        let at = last_arrival
            .max(sent + self.scenario.links.delay() + Duration::from_micros(self.dice.below(JITTER)));
        self.pipes.insert((link, from), Pipe { to, last_arrival: at });
        self.schedule(at, to, Stage::OnWire, event);
    }

    fn hiccup(&mut self, per_mille: u64) -> Duration {
        Duration::from_micros(if self.dice.chance(per_mille) { self.dice.below(HICCUP) } else { 0 })
    }

    fn sync_time(&mut self, host: usize) -> Duration {
        if self.fault_of(host) == Some(Fault::SlowDisk) {
            return SLOW_SYNC;
        }
        self.scenario.sync * self.dice.one_of([4, 5, 6]) / 4 + self.hiccup(5)
    }

    pub(super) fn next_event(&self) -> Option<Duration> {
        self.events.keys().next().map(|(at, _)| *at)
    }

    /// Moves the events that are due to their next stage.
    pub(super) fn advance(&mut self, now: Duration) {
        while let Some(due) = self.events.first_entry().filter(|first| first.key().0 <= now) {
            let (to, stage, event) = due.remove();
            let hiccup = self.hiccup(1);
            let host = self.hosts.entry(to).or_default();
            if let Stage::InCpu = stage {
                host.inbox.push_back(event);
                host.waker.iter().for_each(Waker::wake_by_ref);
                continue;
            }
            let bytes = if let Event::Frame { bytes, .. } = &event { bytes.len() as u64 } else { 0 };
            let done =
                host.busy_until.max(now) + FRAME_COST + Duration::from_nanos(bytes * NANOS_PER_BYTE) + hiccup;
            host.busy_until = done;
            self.schedule(done, to, Stage::InCpu, event);
        }
    }
}

/// A host's transport and storage.
#[derive(Clone)]
pub(super) struct Ports {
    pub(super) network: Rc<RefCell<Network>>,
    pub(super) host: usize,
    pub(super) store: MemoryStorage,
}

impl Transport for Ports {
    fn addresses(&self) -> Vec<String> {
        vec![address(self.host)]
    }

    /// Of two seats, only the higher one dials.
    fn dial(&mut self, addresses: &[String]) {
        let network = &mut *self.network.borrow_mut();
        for seat in addresses.iter().filter_map(|address| address.strip_prefix("seat ")?.parse().ok()) {
            let dialled = &mut network.hosts.entry(self.host).or_default().dialled;
            if seat < self.host && !dialled.contains(&seat) {
                dialled.push(seat);
                network.connect(self.host, seat);
            }
        }
    }

    fn send(&mut self, link: LinkId, bytes: Vec<u8>) {
        self.network.borrow_mut().transmit(self.host, link, Event::Frame { link, bytes });
    }

    fn close(&mut self, link: LinkId, _: CloseReason) {
        let network = &mut *self.network.borrow_mut();
        let down = Event::Down { link, reason: "closed".into(), gone: false };
        network.transmit(self.host, link, down.clone());
        network.pipes.remove(&(link, self.host));
        network.schedule(network.clock.now(), self.host, Stage::OnWire, down);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let network = &mut *self.network.borrow_mut();
        let host = network.hosts.entry(self.host).or_default();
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
            let clock = self.network.borrow().clock.clone();
            let time = self.network.borrow_mut().sync_time(self.host);
            clock.sleep_until(clock.now() + time).await;
        }
        self.store.apply(batch).await
    }
}
