//! Decides which addresses to dial and on which connections to open a link, and when.
//!
//! This is a state machine without I/O or a clock. No conclusion is final: every address is tried again for as long as
//! it could give a better link, and a failure only delays that.
//!
//! | Module | State |
//! |---|---|
//! | `targets` | The addresses of each node, and their next dials |
//! | `connections` | The links, and the connections that this side has dialled |
//! | `pauses` | The delays after failures |

mod connections;
mod pauses;
mod targets;
#[cfg(test)]
mod tests;

use std::time::Duration;

use libp2p::swarm::ConnectionId;
use libp2p::{Multiaddr, PeerId};

use crate::address::{Address, is_relayed};
use connections::Connections;
pub(crate) use pauses::Pauses;
use targets::Targets;
pub(crate) use targets::{DialFailure, Failed};

/// With this many connections to a peer, further ones are dialled slowly: an application may keep them all open.
const MANY_CONNECTIONS: usize = 8;

/// The time between dials of an address whose node is linked.
const RECHECK: Duration = Duration::from_secs(20);

/// Where an address comes from. A higher one is more trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    /// It is empty, and stands for whatever the application's address book has.
    Book,
    /// It leads through one of this node's relays.
    Relay,
    /// The local network, on which any machine can announce one.
    Discovered,
    /// The user or a member.
    Trusted,
}

/// How a peer is reached. A higher one is better.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Path {
    Relayed,
    Direct,
}

impl Path {
    pub(crate) fn of(address: &Multiaddr) -> Self {
        if is_relayed(address) { Self::Relayed } else { Self::Direct }
    }
}

/// How a link, or the attempt to establish one, has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The peer lacks the protocol.
    Unsupported,
    /// One side has refused the other.
    Refused,
    /// Another link was kept.
    Duplicate,
    /// The peer has closed it.
    Closed,
    /// It failed or fell silent, so the connection may be dead.
    Broken,
}

/// See the [module](self). All times count from one start.
pub(crate) struct Schedule {
    targets: Targets,
    connections: Connections,
    pauses: Pauses,
}

impl Schedule {
    /// `limit` applies to the known nodes, and to the dials in progress.
    pub(crate) fn new(me: PeerId, limit: usize, pauses: Pauses) -> Self {
        Self { targets: Targets::new(me, limit), connections: Connections::default(), pauses }
    }

    /// Makes the application's address book the fallback for each node that is added from now on.
    pub(crate) fn use_address_book(&mut self) {
        self.targets.uses_book = true;
    }

    /// Adds an address that the user has given, or that was discovered.
    pub(crate) fn add(&mut self, now: Duration, address: Address, origin: Origin) {
        if origin == Origin::Trusted {
            self.connections.wake(now, address.peer.iter());
        }
        self.targets.add(now, address, origin, false);
    }

    /// Adds an address that a seat has announced.
    pub(crate) fn announce(&mut self, now: Duration, address: Address) {
        self.connections.wake(now, address.peer.iter());
        self.targets.add(now, address, Origin::Trusted, true);
    }

    /// Removes the announced addresses of a peer ID that no seat has any more.
    pub(crate) fn forget(&mut self, peer: PeerId) {
        self.targets.forget(peer);
    }

    /// Ends the backoff of the address book, which has a new address of this peer.
    pub(crate) fn book_changed(&mut self, now: Duration, peer: PeerId) {
        self.targets.book_changed(now, peer);
    }

    /// Opens no more links to a peer on its present connections, until [`wake_all`](Self::wake_all).
    pub(crate) fn rest(&mut self, peer: PeerId) {
        self.connections.rest(peer);
    }

    pub(crate) fn wake_all(&mut self, now: Duration) {
        let resting = self.connections.resting();
        self.connections.wake(now, resting.iter());
    }

    /// Removes an address that only the local network has announced.
    #[cfg(any(test, not(target_family = "wasm")))]
    pub(crate) fn expire(&mut self, address: &Address) {
        self.targets.expire(address);
    }

    /// Sets the relays to try for any node whose own addresses fail.
    pub(crate) fn set_relays(&mut self, now: Duration, relays: Vec<(PeerId, Multiaddr)>) {
        self.targets.set_relays(now, relays);
    }

    /// Ends the backoff of the trusted nodes.
    pub(crate) fn redial(&mut self, now: Duration) {
        self.targets.redial(now, &self.connections);
    }

    /// Starts the dials that are due.
    pub(crate) fn dial(
        &mut self,
        now: Duration,
        dial: &mut dyn FnMut(Option<PeerId>, &Multiaddr) -> ConnectionId,
    ) {
        self.targets.dial(now, &self.connections, dial);
    }

    /// Takes the connections on which to open a link now.
    pub(crate) fn take_openings(&mut self, now: Duration) -> Vec<(PeerId, ConnectionId)> {
        self.connections.take_openings(now)
    }

    /// When a dial or an opening is due next, unless an input comes first.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        self.targets.next_due(&self.connections).into_iter().chain(self.connections.next_due()).min()
    }

    /// Returns what to report, if the dial was for a target and none of its addresses is left to try.
    pub(crate) fn dial_failed(
        &mut self,
        now: Duration,
        id: ConnectionId,
        why: DialFailure,
    ) -> Option<Failed> {
        self.targets.dial_failed(now, id, why, &self.connections, &mut self.pauses)
    }

    /// Adds a connection that this node or its application has dialled. Returns whether to open a link on it now.
    pub(crate) fn connected(&mut self, now: Duration, id: ConnectionId, peer: PeerId, path: Path) -> bool {
        self.targets.connected(now, id, peer);
        self.connections.add(now, id, peer, path)
    }

    pub(crate) fn closed(&mut self, now: Duration, id: ConnectionId, peer: PeerId) {
        if self.connections.remove(id, peer) {
            self.targets.pause(now, peer, Outcome::Broken, &mut self.pauses);
        }
        self.targets.closed(id);
    }

    /// Stops using a connection that is about to be closed.
    pub(crate) fn abandon(&mut self, id: ConnectionId, peer: PeerId) {
        self.connections.remove(id, peer);
    }

    pub(crate) fn link_up(&mut self, id: ConnectionId, peer: PeerId, path: Path) {
        self.connections.link_up(id, peer, path);
    }

    /// Precedes [`ended`](Self::ended) if the link was up.
    pub(crate) fn link_down(&mut self, peer: PeerId, path: Path, lasted: Duration) {
        let was_stable = self.pauses.is_stable(lasted);
        self.connections.link_down(peer, path, was_stable);
        if was_stable {
            self.targets.forgive(peer);
        }
    }

    /// Records the end of a stream, whichever side has opened it. Returns what to report if this side did.
    pub(crate) fn ended(
        &mut self,
        now: Duration,
        id: ConnectionId,
        peer: PeerId,
        outcome: Outcome,
    ) -> Failed {
        let target = self.targets.describe(id, peer);
        let origin = target.as_ref().map(|failed| failed.origin);
        let is_first = self.connections.ended(now, (id, peer), outcome, origin, &mut self.pauses);
        let since = if self.connections.count(&peer) < MANY_CONNECTIONS { now } else { now + RECHECK };
        self.targets.pause(since, peer, outcome, &mut self.pauses);
        target.unwrap_or_else(|| Failed { address: peer.to_string(), origin: Origin::Discovered, is_first })
    }

    /// The best link to a peer.
    pub(crate) fn link_to(&self, peer: &PeerId) -> Option<Path> {
        self.connections.link_to(peer)
    }

    /// Whether this side could open a link on a connection, and has none there.
    pub(crate) fn is_idle(&self, id: ConnectionId, peer: &PeerId) -> bool {
        self.connections.is_idle(id, peer)
    }

    /// The peer ID, if known, of each node that the user or a member has named.
    pub(crate) fn trusted(&self) -> impl Iterator<Item = Option<PeerId>> {
        self.targets.trusted()
    }

    /// The targets with a direct link, each with one of its addresses.
    pub(crate) fn neighbours(&self) -> Vec<(PeerId, Multiaddr)> {
        self.targets.neighbours(&self.connections)
    }

    /// Whether the address of a trusted node names this peer as its relay.
    pub(crate) fn relies_on(&self, relay: PeerId) -> bool {
        self.targets.relies_on(relay)
    }

    /// Whether a trusted node has no link, after repeated failures.
    pub(crate) fn misses_trusted(&self) -> bool {
        self.targets.misses_trusted(&self.connections)
    }
}
