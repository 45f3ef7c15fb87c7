//! The links to each peer, and the connections on which this side can open one.
//!
//! Only the side that has dialled a connection opens links on it. In an application's swarm a connection outlasts its
//! link, so it is tried again instead of an address, unless it may be dead.

use std::collections::BTreeMap;
use std::time::Duration;

use libp2p::PeerId;
use libp2p::swarm::ConnectionId;

use super::{Origin, Outcome, Path, Pauses};

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// A link can be opened from this time on.
    Idle(Duration),
    Opening,
    Linked,
}

struct Connection {
    id: ConnectionId,
    path: Path,
    state: State,
    /// Whether it may be dead, because a link to its peer has broken since it last worked.
    is_suspect: bool,
    /// Consecutive failures of its links.
    failures: u32,
}

#[derive(Default)]
struct Peer {
    /// The path of each link, whichever side has opened it.
    links: Vec<Path>,
    connections: Vec<Connection>,
    /// Whether this node needs no link to it.
    is_resting: bool,
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Connections(BTreeMap<PeerId, Peer>);

impl Peer {
    /// When to open a link on a connection, unless one that is as good is up or under way.
    fn due(&self, connection: &Connection) -> Option<Duration> {
        let opening =
            self.connections.iter().filter(|other| other.state == State::Opening && !other.is_suspect);
        let best = opening.map(|other| other.path).chain(self.links.iter().copied()).max();
        match connection.state {
            State::Idle(due) if best < Some(connection.path) && !self.is_resting => Some(due),
            _ => None,
        }
    }

    fn try_open(&mut self, index: usize, now: Duration) -> bool {
        let is_due = self.due(&self.connections[index]).is_some_and(|due| due <= now);
        if is_due {
            self.connections[index].state = State::Opening;
        }
        is_due
    }
}

impl Connections {
    pub(super) fn link_to(&self, peer: &PeerId) -> Option<Path> {
        self.0.get(peer)?.links.iter().copied().max()
    }

    /// The number of open connections that this side has dialled.
    pub(super) fn count(&self, peer: &PeerId) -> usize {
        self.0.get(peer).map_or(0, |peer| peer.connections.len())
    }

    /// The best path for which no dial is needed, because it has a link or a connection that seems to work.
    pub(super) fn covered(&self, peer: &PeerId) -> Option<Path> {
        let Peer { links, connections, .. } = self.0.get(peer)?;
        let usable = connections.iter().filter(|connection| !connection.is_suspect);
        usable.map(|connection| connection.path).chain(links.iter().copied()).max()
    }

    pub(super) fn is_idle(&self, id: ConnectionId, peer: &PeerId) -> bool {
        let mut connections = self.0.get(peer).into_iter().flat_map(|peer| &peer.connections);
        connections.any(|connection| connection.id == id && matches!(connection.state, State::Idle(_)))
    }

    pub(super) fn rest(&mut self, peer: PeerId) {
        self.0.entry(peer).and_modify(|peer| peer.is_resting = true);
    }

    pub(super) fn resting(&self) -> Vec<PeerId> {
        self.0.iter().filter(|(_, peer)| peer.is_resting).map(|(id, _)| *id).collect()
    }

    pub(super) fn wake<'a>(&mut self, now: Duration, peers: impl Iterator<Item = &'a PeerId>) {
        for peer in peers {
            let Some(peer) = self.0.get_mut(peer).filter(|peer| peer.is_resting) else { continue };
            peer.is_resting = false;
            let idle = peer.connections.iter_mut().filter(|own| matches!(own.state, State::Idle(_)));
            idle.for_each(|connection| connection.state = State::Idle(now));
        }
    }

    /// Returns whether to open a link on the new connection now.
    pub(super) fn add(&mut self, now: Duration, id: ConnectionId, peer: PeerId, path: Path) -> bool {
        let peer = self.0.entry(peer).or_default();
        peer.connections.push(Connection {
            id,
            path,
            state: State::Idle(now),
            is_suspect: false,
            failures: 0,
        });
        peer.try_open(peer.connections.len() - 1, now)
    }

    /// Returns whether a link was being opened on it.
    pub(super) fn remove(&mut self, id: ConnectionId, peer: PeerId) -> bool {
        let Some(known) = self.0.get_mut(&peer) else { return false };
        let index = known.connections.iter().position(|connection| connection.id == id);
        let was_opening = index.is_some_and(|index| known.connections.remove(index).state == State::Opening);
        self.tidy(peer);
        was_opening
    }

    fn tidy(&mut self, peer: PeerId) {
        if self.0.get(&peer).is_some_and(|known| known.links.is_empty() && known.connections.is_empty()) {
            self.0.remove(&peer);
        }
    }

    pub(super) fn take_openings(&mut self, now: Duration) -> Vec<(PeerId, ConnectionId)> {
        let mut openings = Vec::new();
        for (id, peer) in &mut self.0 {
            // The newest is the most likely to work.
            for index in (0..peer.connections.len()).rev() {
                if peer.try_open(index, now) {
                    openings.push((*id, peer.connections[index].id));
                }
            }
        }
        openings
    }

    pub(super) fn next_due(&self) -> Option<Duration> {
        self.0.values().flat_map(|peer| peer.connections.iter().filter_map(|own| peer.due(own))).min()
    }

    pub(super) fn link_up(&mut self, id: ConnectionId, peer: PeerId, path: Path) {
        let peer = self.0.entry(peer).or_default();
        peer.links.push(path);
        if let Some(connection) = peer.connections.iter_mut().find(|connection| connection.id == id) {
            (connection.state, connection.is_suspect) = (State::Linked, false);
        }
    }

    pub(super) fn link_down(&mut self, peer: PeerId, path: Path, was_stable: bool) {
        let Some(known) = self.0.get_mut(&peer) else { return };
        if let Some(index) = known.links.iter().position(|link| *link == path) {
            known.links.swap_remove(index);
        }
        if was_stable {
            known.connections.iter_mut().for_each(|connection| connection.failures = 0);
        }
        self.tidy(peer);
    }

    /// `origin` is that of the peer's addresses, if it has any. Returns whether this is the connection's first failure.
    pub(super) fn ended(
        &mut self,
        now: Duration,
        (id, peer): (ConnectionId, PeerId),
        outcome: Outcome,
        origin: Option<Origin>,
        pauses: &mut Pauses,
    ) -> bool {
        // A stranger is left alone, until it reports that it has the protocol.
        if outcome == Outcome::Unsupported && origin != Some(Origin::Trusted) {
            return self.remove(id, peer);
        }
        let mut is_first = false;
        for connection in self.0.get_mut(&peer).into_iter().flat_map(|peer| &mut peer.connections) {
            if connection.id == id {
                let pause = pauses.after(outcome, origin.unwrap_or(Origin::Discovered), connection.failures);
                is_first = connection.failures == 0;
                connection.failures =
                    connection.failures.saturating_add((outcome != Outcome::Duplicate).into());
                (connection.state, connection.is_suspect) =
                    (State::Idle(now + pause), outcome == Outcome::Broken);
            } else if matches!(connection.state, State::Idle(_)) {
                connection.is_suspect |= outcome == Outcome::Broken;
            }
        }
        is_first
    }
}
