//! The addresses of the nodes to keep a link to.
//!
//! Each address is dialled on its own, so one that is silent, or leads to another node, holds up no other. The one that
//! worked last goes first, and is never evicted. Relays are tried once a direct address has failed, and the direct ones
//! go on being tried while the link is relayed. The application's address book is tried once any address has failed.
//!
//! A seat may restart with a new peer ID and know nobody. So if an announced address of an unlinked node leads to
//! another peer, that one is dialled too, ever more rarely. The handshake shows whether it is a member.

use std::collections::BTreeMap;
use std::time::Duration;

use libp2p::multiaddr::Protocol;
use libp2p::swarm::ConnectionId;
use libp2p::{Multiaddr, PeerId};
use paxoskv_links::dialing::to_evict;

use super::connections::Connections;
use super::{Origin, Outcome, Path, Pauses, RECHECK};
use crate::address::Address;

/// The most addresses of one node and origin. A seat announces up to 32 at once.
pub(super) const MAX_ROUTES: usize = 48;

/// The time between the first dials of one node's addresses.
const STAGGER: Duration = Duration::from_millis(50);

/// The longest time between dials through a relay that is no member. Such relays limit the rate of circuits.
const FOREIGN_RETRY: Duration = Duration::from_secs(60);

/// The backoff of such dials starts as if this many had failed, because failed ones count towards that rate too.
const FOREIGN_HEAD_START: u32 = 4;

/// The longest time between dials of a peer that has taken over an announced address.
const SUCCESSOR_RETRY: Duration = Duration::from_secs(600);

/// Why a dial has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DialFailure {
    /// The address currently leads to this node.
    Itself,
    /// It leads to this peer, which could prove that it is a member.
    Other(PeerId),
    Unreachable,
}

/// The target of a failed attempt.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Failed {
    pub(crate) address: String,
    pub(crate) origin: Origin,
    /// Whether the attempt before it did not fail.
    pub(crate) is_first: bool,
}

/// Identifies a target by peer ID, or by its only address if that has none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Peer(PeerId),
    Way(Multiaddr),
}

/// Why an address is dialled.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Need {
    /// It would give a first or better link.
    Link,
    /// Its node is linked, but an address without a peer ID may lead to another by now, and each new circuit starts
    /// another attempt to punch a hole. Through a relay with limits, the link dials new circuits itself.
    Recheck,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Attempt {
    None,
    Dialling(ConnectionId),
    Connected(ConnectionId),
}

struct Route {
    way: Multiaddr,
    path: Path,
    origin: Origin,
    /// Whether the user has given it, and whether a seat has announced it.
    is_given: bool,
    is_announced: bool,
    successor: Option<Successor>,
    /// When it was last added, counted in additions.
    named: u64,
    /// Whether it is the direct address that worked last.
    has_worked: bool,
    attempt: Attempt,
    due: Duration,
    /// Consecutive failed dials.
    failures: u32,
}

/// Another peer at a route's address.
#[derive(Clone, Copy)]
struct Successor {
    peer: PeerId,
    dials: u32,
    /// It is not dialled again before this time.
    due: Duration,
}

struct Target {
    /// In the order in which they are tried. Never empty.
    routes: Vec<Route>,
    /// The peer ID of its key, or else the one that its address last led to.
    peer: Option<PeerId>,
    origin: Origin,
    /// Its place in the order of creation.
    since: u64,
    /// The path that needed no dial when its routes were last scheduled.
    covered: Option<Path>,
    /// No address is dialled before this time, because a link has ended.
    paused_until: Duration,
    /// Whether a direct address has failed since one last worked.
    needs_relay: bool,
    /// Consecutive failures of any kind, and those of links since the last redial.
    failures: u32,
    failed_links: u32,
    /// Whether a redial waits for this node's own announcement.
    awaits_announcement: bool,
}

/// See the [module](self).
pub(super) struct Targets {
    me: PeerId,
    limit: usize,
    targets: BTreeMap<Key, Target>,
    /// Each relay, and its address up to `/p2p-circuit`.
    relays: Vec<(PeerId, Multiaddr)>,
    count: u64,
    pub(super) uses_book: bool,
    /// The successors to dial now.
    successors: Vec<(PeerId, Multiaddr)>,
}

impl Route {
    fn new(way: Multiaddr, origin: Origin, named: u64, due: Duration) -> Self {
        Self {
            // The book may name relays.
            path: if origin == Origin::Book { Path::Relayed } else { Path::of(&way) },
            way,
            origin,
            is_given: false,
            is_announced: false,
            successor: None,
            named,
            has_worked: false,
            attempt: Attempt::None,
            due,
            failures: 0,
        }
    }

    /// Returns whether to dial `peer`, which has just answered at this address.
    fn try_successor(&mut self, now: Duration, peer: PeerId, pauses: &mut Pauses) -> bool {
        let known = self.successor.filter(|known| known.peer == peer);
        let Successor { dials, due, .. } = known.unwrap_or(Successor { peer, dials: 0, due: now });
        let is_due = self.is_announced && self.path == Path::Direct && due <= now;
        if is_due {
            let due = now + pauses.doubled(dials, SUCCESSOR_RETRY);
            self.successor = Some(Successor { peer, dials: dials.saturating_add(1), due });
        }
        is_due
    }

    /// Whether it leads through a relay that is no member.
    fn is_foreign(&self, connections: &Connections) -> bool {
        let is_member = |part| matches!(part, Protocol::P2p(relay) if connections.link_to(&relay).is_some());
        self.path == Path::Relayed && !self.way.iter().any(is_member)
    }
}

impl Key {
    fn peer(&self) -> Option<PeerId> {
        if let Self::Peer(peer) = self { Some(*peer) } else { None }
    }
}

impl Target {
    fn covered(&self, connections: &Connections) -> Option<Path> {
        connections.covered(self.peer.as_ref()?)
    }

    fn need(&self, key: &Key, route: &Route, connections: &Connections) -> Option<Need> {
        let has_direct = || self.routes.iter().any(|route| route.path == Path::Direct);
        match (route.path, self.covered(connections)) {
            (_, covered) if route.origin == Origin::Book => {
                let has_failed = |other: &Route| other.origin > Origin::Book && other.failures > 0;
                (covered.is_none() && self.routes.iter().any(has_failed)).then_some(Need::Link)
            }
            (Path::Relayed, None) => (self.needs_relay || !has_direct()).then_some(Need::Link),
            (Path::Direct, None | Some(Path::Relayed)) => Some(Need::Link),
            (Path::Relayed, Some(Path::Relayed)) => {
                // An application may keep the last one open.
                let has_spare = self.peer.is_some_and(|peer| connections.count(&peer) > 1);
                let can_punch = !cfg!(target_family = "wasm");
                (can_punch && !has_spare && !route.is_foreign(connections)).then_some(Need::Recheck)
            }
            (Path::Relayed, Some(Path::Direct)) => None,
            (Path::Direct, Some(Path::Direct)) => {
                (key.peer().is_none() && route.attempt == Attempt::None).then_some(Need::Recheck)
            }
        }
    }

    /// The index and time of each dial to come.
    fn dials(&self, key: &Key, connections: &Connections) -> impl Iterator<Item = (usize, Duration)> {
        let routes = self.routes.iter().enumerate();
        let idle = routes.filter(|(_, route)| !matches!(route.attempt, Attempt::Dialling(_)));
        let needed = idle.filter(move |(_, route)| self.need(key, route, connections).is_some());
        needed.map(|(index, route)| (index, route.due.max(self.paused_until)))
    }

    /// Reschedules the routes if the node has gained or lost a path.
    fn follow(&mut self, now: Duration, covered: Option<Path>) {
        let before = std::mem::replace(&mut self.covered, covered);
        if covered < before {
            self.restart(now.max(self.paused_until));
            self.book().into_iter().for_each(|book| (book.due, book.failures) = (now, 0));
        } else if covered > before {
            self.needs_relay &= covered != Some(Path::Direct);
            let served = self.routes.iter_mut().filter(|route| Some(route.path) <= covered);
            served.for_each(|route| route.due = now + RECHECK);
        }
    }

    fn book(&mut self) -> Option<&mut Route> {
        self.routes.iter_mut().find(|route| route.origin == Origin::Book)
    }

    /// Leaves the book alone, which follows the failures of the other routes.
    fn restart(&mut self, at: Duration) {
        for (route, rank) in self.routes.iter_mut().filter(|route| route.origin != Origin::Book).zip(0..) {
            (route.due, route.failures) = (at + STAGGER * rank, route.failures.min(1));
        }
    }

    fn redial(&mut self, now: Duration) {
        (self.paused_until, self.failed_links) = (now, 0);
        self.restart(now);
        // Over QUIC, a retry that began while the peer was down stalls until its next retransmission.
        if let Some(first) = self.routes.first_mut().filter(|_| self.failures > 0) {
            first.attempt = Attempt::None;
        }
    }

    fn use_relays(&mut self, key: &Key, now: Duration, relays: &[(PeerId, Multiaddr)]) {
        let Key::Peer(peer) = key else { return };
        let ways = || relays.iter().filter(|(relay, _)| relay != peer).map(|(_, way)| way);
        self.routes.retain(|route| route.origin != Origin::Relay || ways().any(|way| *way == route.way));
        for way in ways() {
            if self.routes.iter().all(|route| route.way != *way) {
                let due = if self.covered.is_some() { now + RECHECK } else { now };
                self.routes.push(Route::new(way.clone(), Origin::Relay, 0, due));
            }
        }
    }

    fn add(&mut self, now: Duration, way: Multiaddr, origin: Origin, named: u64) {
        self.origin = self.origin.max(origin);
        if let Some(route) = self.routes.iter_mut().find(|route| route.way == way) {
            (route.origin, route.named) = (route.origin.max(origin), named);
            return;
        }
        let untried = self.routes.iter().filter(|route| route.origin > Origin::Relay && route.failures == 0);
        let due = now + STAGGER * untried.count() as u32;
        self.routes.push(Route::new(way, origin, named, due));
        let alike = || self.routes.iter().enumerate().filter(|(_, route)| route.origin == origin);
        let oldest = alike().min_by_key(|(_, route)| (route.has_worked, route.named));
        if let Some((index, _)) = oldest.filter(|_| alike().count() > MAX_ROUTES) {
            self.routes.remove(index);
        }
    }

    fn failed(&self, key: &Key, route: &Route) -> Failed {
        let address = Address { peer: key.peer(), way: route.way.clone() }.to_string();
        Failed { address, origin: self.origin, is_first: self.failures == 0 }
    }
}

impl Targets {
    pub(super) fn new(me: PeerId, limit: usize) -> Self {
        Self {
            me,
            limit,
            targets: BTreeMap::new(),
            relays: Vec::new(),
            count: 0,
            uses_book: false,
            successors: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, now: Duration, address: Address, origin: Origin, is_announced: bool) {
        let Address { peer, way } = address;
        let key = peer.map_or_else(|| Key::Way(way.clone()), Key::Peer);
        if peer == Some(self.me) || !self.targets.contains_key(&key) && !self.make_room() {
            return tracing::debug!(%way, "not dialling: it is this node, or the address limit is reached");
        }
        self.count += 1;
        let target = self.targets.entry(key.clone()).or_insert_with(|| Target {
            routes: Vec::new(),
            peer,
            origin,
            since: self.count,
            covered: None,
            paused_until: now,
            needs_relay: false,
            failures: 0,
            failed_links: 0,
            awaits_announcement: false,
        });
        let is_new = target.routes.is_empty();
        target.add(now, way.clone(), origin, self.count);
        if let Some(route) = target.routes.iter_mut().find(|route| route.way == way) {
            route.is_announced |= is_announced;
            route.is_given |= !is_announced && origin == Origin::Trusted;
        }
        if is_announced && std::mem::take(&mut target.awaits_announcement) && target.covered.is_none() {
            target.redial(now);
        }
        if is_new && self.uses_book && peer.is_some() {
            target.routes.push(Route::new(Multiaddr::empty(), Origin::Book, 0, now));
        }
        target.use_relays(&key, now, &self.relays);
    }

    /// Returns whether another target fits, evicting a persistently failing one if necessary. Those from the local
    /// network go first, then the newest.
    fn make_room(&mut self) -> bool {
        if self.targets.len() < self.limit {
            return true;
        }
        let unlinked = self.targets.iter().filter(|(_, target)| target.covered.is_none());
        let ranked = unlinked
            .map(|(key, target)| (key, target.failures, (target.origin < Origin::Trusted, target.since)));
        to_evict(ranked).cloned().is_some_and(|key| self.targets.remove(&key).is_some())
    }

    #[cfg(any(test, not(target_family = "wasm")))]
    pub(super) fn expire(&mut self, Address { peer, way }: &Address) {
        let Some(key) = peer.map(Key::Peer) else { return };
        let Some(target) = self.targets.get_mut(&key) else { return };
        target.routes.retain(|route| route.origin != Origin::Discovered || route.way != *way);
        if target.routes.iter().all(|route| route.origin <= Origin::Relay) {
            self.targets.remove(&key);
        }
    }

    pub(super) fn forget(&mut self, peer: PeerId) {
        let Some(target) = self.targets.get_mut(&Key::Peer(peer)) else { return };
        target.routes.retain_mut(|route| !std::mem::take(&mut route.is_announced) || route.is_given);
        match target.routes.iter().map(|route| route.origin).max().filter(|origin| *origin > Origin::Relay) {
            Some(origin) => target.origin = origin,
            None => drop(self.targets.remove(&Key::Peer(peer))),
        }
    }

    pub(super) fn book_changed(&mut self, now: Duration, peer: PeerId) {
        if let Some(book) = self.targets.get_mut(&Key::Peer(peer)).and_then(Target::book) {
            (book.due, book.failures) = (now, 0);
        }
    }

    pub(super) fn trusted(&self) -> impl Iterator<Item = Option<PeerId>> {
        self.targets.values().filter(|target| target.origin == Origin::Trusted).map(|target| target.peer)
    }

    pub(super) fn set_relays(&mut self, now: Duration, relays: Vec<(PeerId, Multiaddr)>) {
        if relays != self.relays {
            self.targets.iter_mut().for_each(|(key, target)| target.use_relays(key, now, &relays));
            self.relays = relays;
        }
    }

    pub(super) fn redial(&mut self, now: Duration, connections: &Connections) {
        let named = self
            .targets
            .iter()
            .filter(|(key, target)| key.peer().is_some() && target.origin == Origin::Trusted);
        let named: Vec<Multiaddr> =
            named.flat_map(|(_, target)| target.routes.iter().map(|route| route.way.clone())).collect();
        for (key, target) in &mut self.targets {
            // An address that is also known with a peer ID needs only one handshake.
            let is_named = matches!(key, Key::Way(way) if named.contains(way));
            if target.origin < Origin::Trusted || is_named || target.covered(connections).is_some() {
                continue;
            }
            // Another seat's start is not worth a circuit. This node's own start is followed by its announcement.
            target.awaits_announcement = target.routes.iter().any(|route| route.is_announced)
                && target.routes.iter().all(|route| route.is_foreign(connections));
            if !target.awaits_announcement {
                target.redial(now);
            }
        }
    }

    fn free_dials(&self) -> usize {
        let routes = self.targets.values().flat_map(|target| &target.routes);
        self.limit
            .saturating_sub(routes.filter(|route| matches!(route.attempt, Attempt::Dialling(_))).count())
    }

    fn dials(&self, connections: &Connections) -> Vec<(Duration, &Key, usize)> {
        let mut dials = Vec::new();
        for (key, target) in &self.targets {
            // A peer that announces this very address has a target that follows it.
            let announced = |way: &Multiaddr| {
                let named = self.targets.get(&Key::Peer(target.peer?))?;
                named.routes.iter().find(|route| route.way == *way)
            };
            let covered = target.covered(connections);
            if !matches!(key, Key::Way(way) if covered.is_some() && announced(way).is_some()) {
                dials.extend(target.dials(key, connections).map(|(index, due)| (due, key, index)));
            }
        }
        dials
    }

    pub(super) fn dial(
        &mut self,
        now: Duration,
        connections: &Connections,
        dial: &mut dyn FnMut(Option<PeerId>, &Multiaddr) -> ConnectionId,
    ) {
        self.targets.values_mut().for_each(|target| target.follow(now, target.covered(connections)));
        for (peer, way) in self.successors.drain(..) {
            // A peer that has announced itself meanwhile is dialled as a target.
            if self.targets.get(&Key::Peer(peer)).is_none_or(|target| target.origin < Origin::Trusted) {
                dial(Some(peer), &way);
            }
        }
        let due = self.dials(connections).into_iter().filter(|(due, ..)| *due <= now);
        let mut due: Vec<_> = due.map(|(due, key, index)| (due, key.clone(), index)).collect();
        due.sort();
        for (_, key, index) in due.into_iter().take(self.free_dials()) {
            if let Some(route) = self.targets.get_mut(&key).map(|target| &mut target.routes[index]) {
                route.attempt = Attempt::Dialling(dial(key.peer(), &route.way));
            }
        }
    }

    pub(super) fn next_due(&self, connections: &Connections) -> Option<Duration> {
        self.dials(connections).into_iter().map(|(due, ..)| due).min().filter(|_| self.free_dials() > 0)
    }

    fn find(&mut self, attempt: Attempt) -> Option<(&Key, &mut Target, usize)> {
        self.targets.iter_mut().find_map(|(key, target)| {
            let index = target.routes.iter().position(|route| route.attempt == attempt)?;
            Some((key, target, index))
        })
    }

    pub(super) fn dial_failed(
        &mut self,
        now: Duration,
        id: ConnectionId,
        why: DialFailure,
        connections: &Connections,
        pauses: &mut Pauses,
    ) -> Option<Failed> {
        if let DialFailure::Other(peer) = why
            && let Some((_, target, index)) = self.find(Attempt::Dialling(id))
            && target.covered(connections).or(connections.covered(&peer)).is_none()
            && target.routes[index].try_successor(now, peer, pauses)
        {
            let way = target.routes[index].way.clone();
            self.successors.push((peer, way));
        }
        let (key, target, index) = self.find(Attempt::Dialling(id))?;
        let covered = target.covered(connections);
        let is_itself = why == DialFailure::Itself && key.peer().is_none();
        let route = &mut target.routes[index];
        let pause = match covered {
            _ if is_itself || Some(route.path) <= covered => pauses.jittered(RECHECK),
            _ if route.is_foreign(connections) => {
                pauses.doubled(route.failures.saturating_add(FOREIGN_HEAD_START), FOREIGN_RETRY)
            }
            None if index == 0 => pauses.backoff(route.failures),
            _ => pauses.slow_backoff(route.failures),
        };
        (route.attempt, route.due) = (Attempt::None, now + pause);
        route.failures = route.failures.saturating_add(1);
        if route.origin == Origin::Book {
            return None;
        }
        if is_itself {
            let is_first = route.failures == 1 && target.failures == 0;
            return Some(Failed { is_first, ..target.failed(key, &target.routes[index]) });
        }
        target.needs_relay |= route.path == Path::Direct && covered != Some(Path::Direct);
        if route.failures == 1 && route.is_foreign(connections) {
            // The book probably names the same relay.
            target.book().into_iter().for_each(|book| book.due = now + pause * 2);
        }
        let mut direct = target.routes.iter().filter(|route| route.path == Path::Direct);
        if covered.is_some() || direct.any(|route| route.failures == 0) {
            return None;
        }
        let failed = target.failed(key, &target.routes[index]);
        target.failures = target.failures.saturating_add(1);
        Some(failed)
    }

    pub(super) fn connected(&mut self, now: Duration, id: ConnectionId, peer: PeerId) {
        let Some((_, target, index)) = self.find(Attempt::Dialling(id)) else { return };
        target.peer = Some(peer);
        let route = &mut target.routes[index];
        (route.attempt, route.due, route.failures) = (Attempt::Connected(id), now + RECHECK, 0);
        let path = route.path;
        if path == Path::Direct {
            target.routes[..=index].rotate_right(1);
            target.routes.iter_mut().enumerate().for_each(|(index, route)| route.has_worked = index == 0);
        }
        // The connection may be closed before the next dials.
        target.follow(now, target.covered.max(Some(path)));
    }

    pub(super) fn closed(&mut self, id: ConnectionId) {
        if let Some((_, target, index)) = self.find(Attempt::Connected(id)) {
            target.routes[index].attempt = Attempt::None;
        }
    }

    fn of_peer(&mut self, peer: PeerId) -> impl Iterator<Item = &mut Target> {
        self.targets.values_mut().filter(move |target| target.peer == Some(peer))
    }

    /// Delays a peer's dials, counting from `since`, after a link or a handshake has ended.
    pub(super) fn pause(&mut self, since: Duration, peer: PeerId, outcome: Outcome, pauses: &mut Pauses) {
        for target in self.of_peer(peer) {
            target.paused_until = since + pauses.after(outcome, target.origin, target.failed_links);
            let count = u32::from(outcome != Outcome::Duplicate);
            target.failed_links = target.failed_links.saturating_add(count);
            target.failures = target.failures.saturating_add(count);
        }
    }

    /// Clears a peer's failures after a long-lived link.
    pub(super) fn forgive(&mut self, peer: PeerId) {
        self.of_peer(peer).for_each(|target| (target.failures, target.failed_links) = (0, 0));
    }

    /// The target that has led to a connection, or else the most trusted one of its peer.
    pub(super) fn describe(&self, id: ConnectionId, peer: PeerId) -> Option<Failed> {
        let targets = self.targets.iter().filter(|(_, target)| target.peer == Some(peer));
        let routes =
            targets.flat_map(|(key, target)| target.routes.iter().map(move |route| (key, target, route)));
        let routes = routes.filter(|(_, _, route)| route.origin != Origin::Book);
        let best = routes.max_by_key(|(_, target, route)| {
            (target.origin, route.attempt == Attempt::Connected(id), route.has_worked)
        });
        best.map(|(key, target, route)| target.failed(key, route))
    }

    pub(super) fn neighbours(&self, connections: &Connections) -> Vec<(PeerId, Multiaddr)> {
        let mut neighbours: Vec<(PeerId, Multiaddr)> = Vec::new();
        for target in self.targets.values() {
            let linked = target.peer.filter(|peer| connections.link_to(peer) == Some(Path::Direct));
            let new = linked.filter(|peer| neighbours.iter().all(|(known, _)| known != peer));
            let way = target.routes.iter().find(|route| route.path == Path::Direct);
            neighbours.extend(new.zip(way.map(|route| route.way.clone())));
        }
        neighbours
    }

    pub(super) fn relies_on(&self, relay: PeerId) -> bool {
        let mut routes = self.targets.values().flat_map(|target| &target.routes);
        routes.any(|route| {
            route.origin == Origin::Trusted && route.way.iter().any(|part| part == Protocol::P2p(relay))
        })
    }

    pub(super) fn misses_trusted(&self, connections: &Connections) -> bool {
        self.targets.values().any(|target| {
            let link = target.peer.and_then(|peer| connections.link_to(&peer));
            target.origin == Origin::Trusted && target.failures >= 2 && link.is_none()
        })
    }
}
