//! The endpoints and links of a network, and the events on their way.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use crate::transport::{Event, LinkId};

/// The least time between two automatic attempts to dial one address.
const BACKOFF: Duration = Duration::from_secs(3);

type Name = Arc<str>;
type Clock = Box<dyn Fn() -> Duration + Send>;
type Hook = Box<dyn FnMut(&str, &str, &mut Event) -> Duration + Send>;

/// Unlike a name, this is never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EndId(u64);

#[derive(Default)]
pub(super) struct State {
    pub(super) delay: Duration,
    pub(super) hook: Option<Hook>,
    clock: Option<Clock>,
    /// The last number given to an endpoint, a link or a step.
    serial: u64,
    ends: BTreeMap<EndId, End>,
    /// Senders with the receivers that they cannot reach.
    cuts: BTreeSet<(Name, Name)>,
    /// What was sent across a cut, in order.
    stalled: Vec<Packet>,
    steps: BTreeMap<(Duration, u64), Step>,
    /// The future that runs the steps.
    runner: Option<Waker>,
}

#[derive(Default)]
struct End {
    name: Name,
    events: VecDeque<Event>,
    waker: Option<Waker>,
    /// The addresses to stay linked to, each with the end of its backoff.
    dials: BTreeMap<Name, Duration>,
    /// The links that are connecting or up at this end, whatever the other end knows.
    links: BTreeMap<LinkId, Link>,
}

struct Link {
    peer: EndId,
    peer_name: Name,
    /// When the last event that is on its way arrives at this end.
    last_arrival: Duration,
}

struct Packet {
    to: EndId,
    link: LinkId,
    event: Event,
}

enum Step {
    Deliver(Packet),
    Dial(EndId, Name),
}

impl End {
    fn is_linked_to(&self, name: &Name) -> bool {
        self.links.values().any(|link| link.peer_name == *name)
    }
}

impl State {
    pub(super) fn with_clock(clock: Clock) -> Self {
        Self { clock: Some(clock), ..Self::default() }
    }

    pub(super) fn has_clock(&self) -> bool {
        self.clock.is_some()
    }

    fn now(&self) -> Duration {
        self.clock.as_ref().map_or(Duration::ZERO, |clock| clock())
    }

    fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    fn find(&self, name: &str) -> Option<EndId> {
        self.ends.iter().find(|(_, end)| &*end.name == name).map(|(id, _)| *id)
    }

    pub(super) fn add(&mut self, name: &str) -> EndId {
        if let Some(old) = self.find(name) {
            self.remove(old, "replaced by a new endpoint of the same name");
        }
        let (id, name) = (EndId(self.next_serial()), Name::from(name));
        self.ends.insert(id, End { name: name.clone(), ..End::default() });
        // Without a clock, no backoff would end.
        if !self.has_clock() {
            let waiting = self.ends.iter().filter(|(_, end)| end.dials.contains_key(&name));
            let waiting: BTreeMap<Name, EndId> = waiting.map(|(id, end)| (end.name.clone(), *id)).collect();
            waiting.into_values().for_each(|dialler| self.connect(dialler, &name));
        }
        id
    }

    pub(super) fn remove(&mut self, id: EndId, reason: &str) {
        for (link, Link { peer, .. }) in self.ends.remove(&id).into_iter().flat_map(|end| end.links) {
            self.transmit(Packet { to: peer, link, event: down(link, reason) });
        }
    }

    pub(super) fn power_off(&mut self, name: &str) {
        self.ends.retain(|_, end| &*end.name != name);
    }

    pub(super) fn cut(&mut self, from: &str, to: &str) {
        self.cuts.insert((from.into(), to.into()));
    }

    pub(super) fn heal(&mut self) {
        self.cuts.clear();
        std::mem::take(&mut self.stalled).into_iter().for_each(|packet| self.transmit(packet));
        Vec::from_iter(self.ends.keys().copied()).into_iter().for_each(|id| self.redial(id));
    }

    pub(super) fn dial(&mut self, id: EndId, address: &str) {
        if self.ends.get(&id).is_some_and(|end| &*end.name != address && !end.dials.contains_key(address)) {
            self.connect(id, &address.into());
        }
    }

    /// Ends the backoff of all addresses of an endpoint.
    pub(super) fn redial(&mut self, id: EndId) {
        let Some(end) = self.ends.get_mut(&id) else { return };
        end.dials.values_mut().for_each(|backoff| *backoff = Duration::ZERO);
        Vec::from_iter(end.dials.keys().cloned()).iter().for_each(|address| self.dial_if_due(id, address));
    }

    fn dial_if_due(&mut self, id: EndId, address: &Name) {
        let Some(end) = self.ends.get(&id) else { return };
        if end.dials.get(address).is_some_and(|backoff| *backoff <= self.now()) && !end.is_linked_to(address)
        {
            self.connect(id, address);
        }
    }

    fn connect(&mut self, dialler: EndId, address: &Name) {
        let now = self.now();
        let Some(end) = self.ends.get_mut(&dialler) else { return };
        end.dials.insert(address.clone(), now + BACKOFF);
        let name = end.name.clone();
        self.schedule(now + BACKOFF, Step::Dial(dialler, address.clone()));
        let directions = [(name.clone(), address.clone()), (address.clone(), name.clone())];
        let is_cut = directions.iter().any(|direction| self.cuts.contains(direction));
        let Some(listener) = self.find(address).filter(|_| !is_cut) else { return };
        let (link, last_arrival) =
            (LinkId(self.next_serial()), now.saturating_add(self.delay.saturating_mul(2)));
        for (to, peer, peer_name) in [(dialler, listener, address.clone()), (listener, dialler, name)] {
            self.ends.entry(to).or_default().links.insert(link, Link { peer, peer_name, last_arrival });
            self.transmit(Packet {
                to,
                link,
                event: Event::Up { link, dialed: to == dialler, attested: false },
            });
        }
    }

    pub(super) fn send(&mut self, from: EndId, link: LinkId, event: Event) {
        if let Some(&Link { peer, .. }) = self.ends.get(&from).and_then(|end| end.links.get(&link)) {
            self.transmit(Packet { to: peer, link, event });
        }
    }

    pub(super) fn close(&mut self, id: EndId, link: LinkId, reason: &str) {
        self.send(id, link, down(link, reason));
        self.deliver(Packet { to: id, link, event: down(link, reason) });
    }

    fn transmit(&mut self, mut packet: Packet) {
        if self.cuts.is_empty() && !self.has_clock() {
            return self.deliver(packet);
        }
        let now = self.now();
        let Some(end) = self.ends.get_mut(&packet.to) else { return };
        let Some(link) = end.links.get_mut(&packet.link) else { return };
        if self.cuts.contains(&(link.peer_name.clone(), end.name.clone())) {
            return self.stalled.push(packet);
        }
        let added = self.hook.as_mut().map(|hook| hook(&link.peer_name, &end.name, &mut packet.event));
        let at =
            link.last_arrival.max(now.saturating_add(self.delay).saturating_add(added.unwrap_or_default()));
        link.last_arrival = at;
        if self.has_clock() { self.schedule(at, Step::Deliver(packet)) } else { self.deliver(packet) }
    }

    fn deliver(&mut self, Packet { to, link, event }: Packet) {
        let Some(end) = self.ends.get_mut(&to).filter(|end| end.links.contains_key(&link)) else { return };
        let closed = if let Event::Down { .. } = event { end.links.remove(&link) } else { None };
        end.events.push_back(event);
        end.waker.take().into_iter().for_each(Waker::wake);
        if let Some(Link { peer_name, .. }) = closed {
            self.schedule(self.now(), Step::Dial(to, peer_name));
        }
    }

    pub(super) fn poll_event(&mut self, id: EndId, cx: &mut Context<'_>) -> Poll<Event> {
        let Some(end) = self.ends.get_mut(&id) else { return Poll::Pending };
        if let Some(event) = end.events.pop_front() {
            return Poll::Ready(event);
        }
        if !end.waker.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
            end.waker = Some(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Does nothing without a clock.
    fn schedule(&mut self, at: Duration, step: Step) {
        if !self.has_clock() {
            return;
        }
        if at < self.next_step() {
            self.runner.take().into_iter().for_each(Waker::wake);
        }
        let serial = self.next_serial();
        self.steps.insert((at, serial), step);
    }

    fn next_step(&self) -> Duration {
        self.steps.first_key_value().map_or(Duration::MAX, |((at, _), _)| *at)
    }

    /// Runs the steps that are due, and returns the time of the next one.
    pub(super) fn run_due(&mut self) -> Duration {
        let now = self.now();
        while let Some(first) = self.steps.first_entry().filter(|first| first.key().0 <= now) {
            match first.remove() {
                Step::Deliver(packet) => self.deliver(packet),
                Step::Dial(id, address) => self.dial_if_due(id, &address),
            }
        }
        self.next_step()
    }

    /// Ready once a step is scheduled before `time`.
    pub(super) fn poll_earlier_than(&mut self, time: Duration, cx: &mut Context<'_>) -> Poll<()> {
        self.runner = Some(cx.waker().clone());
        if self.next_step() < time { Poll::Ready(()) } else { Poll::Pending }
    }
}

fn down(link: LinkId, reason: &str) -> Event {
    Event::Down { link, reason: reason.to_owned(), gone: false }
}
