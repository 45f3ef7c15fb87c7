//! Rooms, their peers, and the messages queued for each peer.
//!
//! Queueing never waits, so a slow reader cannot delay a sender's other traffic. Nor does it drop single messages,
//! which would break the peers' ciphers. It removes the slow reader instead.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::{Arc, Mutex};

use paxoskv_links::room::{FromRelay, PeerId, Refusal, Role, RoomId};
use tokio::sync::{Notify, SetOnce};

use super::limits::{Limits, Refused};
use crate::native::capacity::lock;

/// The bytes charged for a queued message besides its content.
const OVERHEAD: usize = 64;

/// The capacity, in messages, that an empty queue keeps.
const SPARE_CAPACITY: usize = 16;

pub(super) struct Table {
    limits: Limits,
    rooms: Mutex<Rooms>,
}

#[derive(Default)]
struct Rooms {
    /// No room is empty.
    by_id: HashMap<RoomId, Room>,
    /// The sum of the peers' `queued`.
    queued: usize,
}

#[derive(Default)]
struct Room {
    peers: BTreeMap<PeerId, Peer>,
    last_id: u32,
}

#[derive(Default)]
struct Peer {
    role: Role,
    queue: VecDeque<Vec<u8>>,
    /// The bytes charged for `queue`.
    queued: usize,
    signals: Arc<Signals>,
}

#[derive(Default)]
struct Signals {
    has_messages: Notify,
    /// Set under the table's lock.
    evicted: SetOnce<Refused>,
}

impl Peer {
    /// Returns the bytes charged.
    #[must_use]
    fn push(&mut self, message: &FromRelay<'_>) -> usize {
        let message = message.encode();
        let charge = message.len() + OVERHEAD;
        self.queue.push_back(message);
        self.queued += charge;
        self.signals.has_messages.notify_one();
        charge
    }
}

impl Room {
    /// Returns the bytes charged.
    #[must_use]
    fn broadcast(&mut self, message: &FromRelay<'_>) -> usize {
        self.peers.values_mut().map(|peer| peer.push(message)).sum()
    }
}

impl Rooms {
    fn peer(&mut self, room: RoomId, id: PeerId) -> Option<&mut Peer> {
        self.by_id.get_mut(&room)?.peers.get_mut(&id)
    }

    fn remove(&mut self, room_id: RoomId, id: PeerId) -> Option<Peer> {
        let room = self.by_id.get_mut(&room_id)?;
        let peer = room.peers.remove(&id)?;
        self.queued -= peer.queued;
        self.queued += room.broadcast(&FromRelay::Left(id));
        if room.peers.is_empty() {
            self.by_id.remove(&room_id);
        }
        Some(peer)
    }

    /// Restores the limits on queues after messages were queued in `room`.
    fn evict_slow_readers(&mut self, room: RoomId, limits: &Limits) {
        while let Some(id) = self.overflowing(room, limits.queue) {
            self.evict(room, id, "--max-queue", limits.queue);
        }
        while self.queued > limits.total_queue
            && let Some((room, id)) = self.longest_queue()
        {
            self.evict(room, id, "--max-total-queue", limits.total_queue);
        }
    }

    fn overflowing(&self, room: RoomId, limit: usize) -> Option<PeerId> {
        self.by_id.get(&room)?.peers.iter().find(|(_, peer)| peer.queued > limit).map(|(id, _)| *id)
    }

    fn longest_queue(&self) -> Option<(RoomId, PeerId)> {
        let peers = self.by_id.iter().flat_map(|(id, room)| room.peers.iter().map(move |peer| (id, peer)));
        peers.max_by_key(|(_, (_, peer))| peer.queued).map(|(room, (id, _))| (*room, *id))
    }

    fn evict(&mut self, room: RoomId, id: PeerId, option: &'static str, limit: usize) {
        if let Some(peer) = self.remove(room, id) {
            let problem = "this device reads from the relay too slowly; connect again";
            peer.signals.evicted.set(Refused::limit(Refusal::TooSlow, problem, option, limit)).ok();
        }
    }
}

impl Table {
    pub(super) fn new(limits: Limits) -> Self {
        Self { limits, rooms: Mutex::default() }
    }

    pub(super) fn join(&self, room_id: RoomId, role: Role) -> Result<Member<'_>, Refused> {
        let (rooms, limits) = (&mut *lock(&self.rooms), &self.limits);
        if rooms.by_id.len() >= limits.rooms && !rooms.by_id.contains_key(&room_id) {
            let problem = "the relay has too many rooms; try again later";
            return Err(Refused::limit(Refusal::TooManyRooms, problem, "--max-rooms", limits.rooms));
        }
        let room = rooms.by_id.entry(room_id).or_default();
        let has_reserve = room.peers.values().filter(|peer| peer.role == role).count() < role.reserve();
        if (room.peers.len() >= limits.peers && !has_reserve) || room.last_id == u32::MAX {
            let problem = "the room is full; try again when a device has left";
            return Err(Refused::limit(Refusal::RoomFull, problem, "--max-peers", limits.peers));
        }
        room.last_id += 1;
        let (id, mut peer) = (PeerId(room.last_id), Peer { role, ..Peer::default() });
        let signals = Arc::clone(&peer.signals);
        rooms.queued +=
            peer.push(&FromRelay::Welcome { you: id, peers: room.peers.keys().copied().collect() });
        rooms.queued += room.broadcast(&FromRelay::Joined(id));
        room.peers.insert(id, peer);
        rooms.evict_slow_readers(room_id, limits);
        Ok(Member { table: self, room: room_id, id, signals })
    }
}

/// A peer's place in a room. Dropping it leaves the room.
pub(super) struct Member<'a> {
    table: &'a Table,
    room: RoomId,
    id: PeerId,
    signals: Arc<Signals>,
}

impl Member<'_> {
    /// Does nothing after an eviction: the room may since have been created again, with another peer under this ID.
    fn update<T>(&self, change: impl FnOnce(&mut Rooms) -> Option<T>) -> Option<T> {
        let mut rooms = lock(&self.table.rooms);
        if self.signals.evicted.initialized() { None } else { change(&mut rooms) }
    }

    fn push(&self, to: PeerId, message: &FromRelay<'_>) {
        self.update(|rooms| {
            rooms.queued += rooms.peer(self.room, to)?.push(message);
            rooms.evict_slow_readers(self.room, &self.table.limits);
            Some(())
        });
    }

    pub(super) fn send(&self, to: PeerId, payload: &[u8]) {
        self.push(to, &FromRelay::Received(self.id, payload));
    }

    pub(super) fn ping(&self) {
        self.push(self.id, &FromRelay::Ping);
    }

    /// Takes the next message for this peer.
    pub(super) fn pop(&self) -> Option<Vec<u8>> {
        self.update(|rooms| {
            let peer = rooms.peer(self.room, self.id)?;
            let message = peer.queue.pop_front()?;
            if peer.queue.len() < peer.queue.capacity() / 4 {
                peer.queue.shrink_to(SPARE_CAPACITY.max(peer.queue.capacity() / 2));
            }
            peer.queued -= message.len() + OVERHEAD;
            rooms.queued -= message.len() + OVERHEAD;
            Some(message)
        })
    }

    pub(super) async fn has_messages(&self) {
        self.signals.has_messages.notified().await;
    }

    pub(super) async fn evicted(&self) -> Refused {
        self.signals.evicted.wait().await.clone()
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        self.update(|rooms| rooms.remove(self.room, self.id));
    }
}
