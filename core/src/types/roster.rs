//! Rosters, which assign stores to seats, and the choice of a key's home seat.

use sha2::{Digest, Sha256};

use crate::codec::{Hex, Malformed, Reader, Wire, Writer, decode, encode, wire_struct};
use crate::sorted::Gather;

use super::{
    Bucket, ClusterId, Epoch, Generation, Key, KeyId, Retired, Seat, SeatState, SeatStatus, Status, StoreId,
    Value, quorum,
};

/// The assignment of a store to a seat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seated {
    /// The seat.
    pub seat: Seat,
    /// The store that holds it.
    pub store: StoreId,
}

wire_struct!(Seated { seat, store });

/// The decision that creates a cluster: its name, its size and its initial stores.
///
/// It is the value of the register `$founding`.
// See `docs/internals/protocol.md#bootstrap`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bootstrap {
    /// The cluster's name.
    pub cluster: String,
    /// The number of seats.
    pub cluster_size: u32,
    /// The initial stores, sorted by seat: one per seat, for at least a quorum of seats.
    pub seats: Vec<Seated>,
}

wire_struct!(Bootstrap { cluster, cluster_size, seats });

/// The value of the register `$founding`.
pub(crate) struct Founding {
    pub(crate) bootstrap: Bootstrap,
    /// The protocol version of the upgrade key that the cluster starts with. Stored bootstraps may have none.
    pub(crate) finished: Option<u32>,
}

impl Founding {
    pub(crate) fn from_value(value: &Value) -> Option<Self> {
        decode(value.cbor()).ok()
    }
}

impl Wire for Founding {
    /// Omits a missing version, so that a stored value keeps its bytes.
    fn write(&self, w: &mut Writer) {
        let Bootstrap { cluster, cluster_size, seats } = &self.bootstrap;
        w.array(3 + usize::from(self.finished.is_some()));
        cluster.write(w);
        cluster_size.write(w);
        seats.write(w);
        if let Some(protocol) = self.finished {
            protocol.write(w);
        }
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let fields = r.array()?;
        let bootstrap =
            Bootstrap { cluster: Wire::read(r)?, cluster_size: Wire::read(r)?, seats: Wire::read(r)? };
        match fields {
            3 => Ok(Self { bootstrap, finished: None }),
            4 => Ok(Self { bootstrap, finished: Some(Wire::read(r)?) }),
            _ => Err(r.malformed("a bootstrap of 3 or 4 fields")),
        }
    }
}

/// A reconfiguration: the assignment of stores to seats in the next epoch.
///
/// The register (`$roster`, e) holds the roster of epoch e + 1.
// See `docs/internals/protocol.md#reconfiguration`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextRoster {
    /// The number of seats.
    pub cluster_size: u32,
    /// The filled seats and their stores, sorted by seat.
    pub seats: Vec<Seated>,
    /// The stores that lose their seats. They cannot take an empty seat afterwards.
    pub removed: Vec<Seated>,
    /// The compaction floor. Every key that is vacant in a lower generation moves to this one, so stores no longer need
    /// to keep it. Has no effect if an earlier roster set a higher floor.
    pub floor: Generation,
}

impl Wire for NextRoster {
    /// Omits a floor of 0, so that a stored roster keeps its bytes.
    fn write(&self, w: &mut Writer) {
        let names_floor = self.floor > Generation(0);
        w.array(3 + usize::from(names_floor));
        self.cluster_size.write(w);
        self.seats.write(w);
        self.removed.write(w);
        if names_floor {
            self.floor.write(w);
        }
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let fields = r.array()?;
        let mut roster = Self {
            cluster_size: Wire::read(r)?,
            seats: Wire::read(r)?,
            removed: Wire::read(r)?,
            floor: Generation(0),
        };
        match fields {
            3 => {}
            4 => roster.floor = Wire::read(r)?,
            5 => (roster.floor, _) = (Wire::read(r)?, Retired::read(r)?),
            _ => return Err(r.malformed("a roster of 3 to 5 fields")),
        }
        Ok(roster)
    }
}

/// A [`NextRoster`] with its fifth field, which compactions add.
pub(crate) struct RetiringRoster {
    pub(crate) cluster_size: u32,
    pub(crate) seats: Vec<Seated>,
    pub(crate) removed: Vec<Seated>,
    pub(crate) floor: Generation,
    pub(crate) retired: Retired,
}

wire_struct!(RetiringRoster { cluster_size, seats, removed, floor, retired });

impl RetiringRoster {
    /// Returns `None` for any other register or roster.
    pub(crate) fn of(id: &KeyId, value: &Value) -> Option<Self> {
        decode(id.is_in(ROSTER).then(|| value.cbor())?).ok()
    }
}

/// The key of a `$seat` register in epochs above 0.
struct SeatOf {
    epoch: Epoch,
    seat: Seat,
}

wire_struct!(SeatOf { epoch, seat });

/// The buckets of the registers that decide membership.
const BOOTSTRAP: &str = "$founding";
const SEAT: &str = "$seat";
const ROSTER: &str = "$roster";

impl Bootstrap {
    /// The key of the register that decides the bootstrap.
    pub(crate) fn register() -> KeyId {
        KeyId::new(Bucket::system(BOOTSTRAP), Key::from_canonical(vec![0xf6]))
    }

    /// The key of the register that fills a seat that is empty at the start of an epoch.
    pub(crate) fn seat_register(epoch: Epoch, seat: Seat) -> KeyId {
        let key = if epoch == Epoch(0) { encode(&seat) } else { encode(&SeatOf { epoch, seat }) };
        KeyId::new(Bucket::system(SEAT), Key::from_canonical(key))
    }

    /// Whether this is the key of the register that decides the bootstrap.
    pub(crate) fn decides(id: &KeyId) -> bool {
        id.is_in(BOOTSTRAP)
    }

    /// Whether the key's register decides membership: the bootstrap, an empty seat or the next roster.
    pub(crate) fn decides_seats(id: &KeyId) -> bool {
        id.is_system() && matches!(id.bucket(), BOOTSTRAP | SEAT | ROSTER)
    }

    /// Returns the epoch that the register `id` ends, or `None` if it is not a `$roster` register.
    pub fn ends_epoch(id: &KeyId) -> Option<Epoch> {
        id.is_in(ROSTER).then(|| decode(id.key()).ok()).flatten()
    }

    /// Returns the cluster ID: the first 16 bytes of the SHA-256 hash of the encoded bootstrap.
    pub fn id(&self) -> ClusterId {
        let hash = Sha256::digest(encode(self));
        let mut id = [0; 16];
        id.copy_from_slice(&hash[..16]);
        ClusterId(id)
    }

    /// Decodes a value of the register `$founding`, or returns `None` if it is malformed. Does not check the cluster's
    /// name or its seats.
    pub fn from_value(value: &Value) -> Option<Self> {
        Founding::from_value(value).map(|founding| founding.bootstrap)
    }

    /// Decodes and validates a bootstrap of the named cluster.
    ///
    /// # Errors
    /// Returns a message if the value is malformed, names another cluster or has invalid seats.
    pub(crate) fn read(cluster: &str, value: &Value) -> Result<Self, String> {
        let Founding { bootstrap: read, .. } =
            decode(value.cbor()).map_err(|e| format!("the bootstrap is damaged: {e}"))?;
        if read.cluster != cluster || !are_sound(read.cluster_size, &read.seats) {
            return Err("the bootstrap belongs to another cluster or has invalid seats".into());
        }
        Ok(read)
    }

    /// Decodes a `$seat` register and its value into the epoch, the seat and the store that fills it.
    ///
    /// # Errors
    /// Returns a message if the key or the value is malformed.
    pub(crate) fn read_seat(id: &KeyId, value: &Value) -> Result<(Epoch, Seat, StoreId), String> {
        let key = id.key();
        let first = decode(key).map(|seat| SeatOf { epoch: Epoch(0), seat });
        let SeatOf { epoch, seat } = first
            .or_else(|_| decode(key))
            .ok()
            .filter(|of| Self::seat_register(of.epoch, of.seat) == *id)
            .ok_or("a store is assigned to a seat that does not exist")?;
        let store = decode(value.cbor()).map_err(|e| format!("the holder of {seat} is damaged: {e}"))?;
        Ok((epoch, seat, store))
    }

    /// Whether [`check`](Self::check) accepts the value.
    pub(crate) fn permits(cluster: &str, id: &KeyId, value: &Value) -> bool {
        !id.is_system() || Self::check(cluster, id, value).is_ok()
    }

    /// Validates a value for a register. Only membership registers restrict their values, because an invalid one would
    /// prevent the store from opening again.
    ///
    /// # Errors
    /// Returns a message if the key or the value of a membership register is invalid.
    pub(crate) fn check(cluster: &str, id: &KeyId, value: &Value) -> Result<(), String> {
        match id.bucket() {
            BOOTSTRAP if *id == Self::register() => Self::read(cluster, value).map(drop),
            SEAT => Self::read_seat(id, value).map(drop),
            ROSTER if Self::ends_epoch(id).is_some() => NextRoster::read(value).map(drop),
            BOOTSTRAP | ROSTER => Err(format!("unknown register {} in {}", Hex(id.key()), id.bucket())),
            _ => Ok(()),
        }
    }
}

/// Whether the size is valid, and the seats are sorted, within that size and at least a quorum.
fn are_sound(cluster_size: u32, seats: &[Seated]) -> bool {
    let Some(size) = u8::try_from(cluster_size).ok().filter(|size| Seat::new(*size).is_some()) else {
        return false;
    };
    let in_order = seats.windows(2).all(|two| two[0].seat < two[1].seat);
    let last = seats.last().map_or(0, |seated| seated.seat.get());
    in_order && last <= size && seats.len() >= quorum(size)
}

impl NextRoster {
    /// Returns the roster of `status` with the store `removed` taken out of its seat.
    pub fn without(status: &Status, removed: StoreId) -> Self {
        Self::following(status, status.cluster_size, Some(removed))
    }

    /// Returns the roster of `status` resized to `cluster_size` seats. Spares get the new seats that they are waiting
    /// for.
    pub fn resized(status: &Status, cluster_size: u8) -> Self {
        Self::following(status, cluster_size.into(), None)
    }

    /// Returns the roster of `status` with the store `removed` replaced by `heir`, a spare that is waiting for another
    /// seat.
    pub fn exchanged(status: &Status, removed: StoreId, heir: StoreId) -> Self {
        let mut next = Self::without(status, removed);
        if let Some(seat) = next.removed.first().map(|of| of.seat) {
            let place = next.seats.iter().filter(|of| of.seat < seat).count();
            next.seats.insert(place, Seated { seat, store: heir });
        }
        next
    }

    /// The roster whose only seat is that of `store`. `None` if seat 1 is empty, because it may be filled at any time.
    pub(crate) fn shrunk(status: &Status, store: StoreId) -> Option<Self> {
        let mut next = Self::resized(status, 1);
        let first = next.seats.pop()?;
        next.seats.push(Seated { seat: first.seat, store });
        next.removed.insert(0, first);
        next.removed.retain(|of| of.store != store);
        Some(next)
    }

    fn following(status: &Status, cluster_size: u32, removed: Option<StoreId>) -> Self {
        // Leave out spares that wait for an existing seat. They can take it once it is empty.
        let is_held = |seat: &&SeatStatus| {
            seat.state != SeatState::Waiting
                || u32::from(seat.seat.get()) > status.cluster_size && !status.seats_store(seat.store)
        };
        let held = |seat: &SeatStatus| Some(Seated { seat: seat.seat, store: seat.store? });
        let is_in = |of: &Seated, size: u32| u32::from(of.seat.get()) <= size;
        let keeps = |of: &Seated| is_in(of, cluster_size) && removed != Some(of.store);
        let mut all: Vec<Seated> = Vec::new();
        for of in status.seats.iter().filter(is_held).filter_map(held) {
            // A store that was given two seats keeps the first.
            if all.iter().all(|other| other.store != of.store) {
                all.push(of);
            }
        }
        let (seats, mut removed): (Vec<_>, Vec<_>) = all.into_iter().partition(keeps);
        // A spare has no seat to lose, so it is not listed as removed.
        removed.retain(|of| is_in(of, status.cluster_size));
        Self { cluster_size, seats, removed, floor: Generation(0) }
    }

    pub(crate) fn size(&self) -> u8 {
        u8::try_from(self.cluster_size).unwrap_or(Seat::MAX)
    }

    pub(crate) fn seat_of(&self, store: StoreId) -> Option<Seat> {
        self.seats.iter().find(|of| of.store == store).map(|of| of.seat)
    }

    /// Returns the key of the register in which `epoch` decides the next roster.
    pub fn register(epoch: Epoch) -> KeyId {
        KeyId::new(Bucket::system(ROSTER), Key::from_canonical(encode(&epoch)))
    }

    /// Encodes the roster as a register value.
    pub fn to_value(&self) -> Value {
        Value::from_wire(self)
    }

    /// Decodes a roster, or returns `None` if the value is malformed. Does not validate the seats.
    pub fn from_value(value: &Value) -> Option<Self> {
        decode(value.cbor()).ok()
    }

    /// Decodes and validates a roster.
    ///
    /// # Errors
    /// Returns a message if the value is malformed, has invalid seats or lists a store twice.
    pub(crate) fn read(value: &Value) -> Result<Self, String> {
        let read: Self = decode(value.cbor()).map_err(|e| format!("the roster is damaged: {e}"))?;
        if !are_sound(read.cluster_size, &read.seats) {
            return Err("the roster has invalid seats, or too few for a quorum".into());
        }
        match read.has_each_store_once() {
            true => Ok(read),
            false => Err("the roster lists a store twice".into()),
        }
    }

    /// Whether each store appears at most once in `seats` and `removed`. A store in two seats would have two votes.
    fn has_each_store_once(&self) -> bool {
        let all: Vec<StoreId> = self.seats.iter().chain(&self.removed).map(|of| of.store).gather();
        (1..all.len()).all(|at| !all[..at].contains(&all[at]))
    }
}

/// The assignment of stores to seats in one epoch, as far as this node has learned it.
#[derive(Clone, Debug)]
pub struct Roster {
    /// The roster's version. The bootstrap creates epoch 0.
    pub epoch: Epoch,
    /// The number of seats.
    pub cluster_size: u8,
    /// The cluster's ID, or `None` before the bootstrap.
    pub cluster_id: Option<ClusterId>,
    /// The lowest generation that a vacant key can have. See [`NextRoster::floor`].
    pub floor: Generation,
    /// For each seat, its store and the epoch in which the store got it.
    holders: Vec<Option<(StoreId, Epoch)>>,
    removed: Vec<StoreId>,
}

impl Roster {
    /// Creates a roster of epoch 0 in which all seats are empty.
    pub fn empty(cluster_size: u8) -> Self {
        let holders = vec![None; usize::from(cluster_size)];
        let floor = Generation(0);
        Self { epoch: Epoch(0), cluster_size, cluster_id: None, floor, holders, removed: Vec::new() }
    }

    /// Sets the cluster ID and fills the initial seats.
    pub(crate) fn bootstrap(&mut self, bootstrap: &Bootstrap) {
        if u32::from(self.cluster_size) != bootstrap.cluster_size {
            // A spare is configured with the size that the cluster will have, not its initial size.
            *self = Self::empty(u8::try_from(bootstrap.cluster_size).unwrap_or(Seat::MAX));
        }
        self.cluster_id = Some(bootstrap.id());
        for seated in &bootstrap.seats {
            self.fill(seated.seat, seated.store);
        }
    }

    /// The roster of the next epoch.
    pub(crate) fn then(&self, next: &NextRoster) -> Self {
        let mut roster = Self::empty(next.size());
        (roster.epoch, roster.cluster_id) = (self.epoch.next(), self.cluster_id);
        // The proposer of `next` may not know the current floor.
        roster.floor = self.floor.max(next.floor);
        roster.removed = self.removed.iter().copied().chain(next.removed.iter().map(|of| of.store)).gather();
        for seated in &next.seats {
            let since = self.since(seated.seat).filter(|_| self.holder(seated.seat) == Some(seated.store));
            roster.fill_since(seated.seat, seated.store, since.unwrap_or(roster.epoch));
        }
        roster
    }

    /// A next roster that keeps all seats and sets `floor`.
    pub(crate) fn same_seats(&self, floor: Generation) -> NextRoster {
        let seats = Seat::all(self.cluster_size);
        let seats = seats.filter_map(|seat| Some(Seated { seat, store: self.holder(seat)? })).gather();
        NextRoster { cluster_size: self.cluster_size.into(), seats, removed: Vec::new(), floor }
    }

    /// Whether any reconfiguration has removed the store.
    pub(crate) fn has_removed(&self, store: StoreId) -> bool {
        self.removed.contains(&store)
    }

    /// Whether the store holds a seat other than `seat`.
    pub(crate) fn has_elsewhere(&self, seat: Seat, store: StoreId) -> bool {
        let own = usize::from(seat.get()) - 1;
        let others = self.holders.iter().enumerate().filter(|(place, _)| *place != own);
        others.filter_map(|(_, held)| *held).any(|(holder, _)| holder == store)
    }

    /// Assigns the store to the seat, unless the seat is already filled.
    pub(crate) fn fill(&mut self, seat: Seat, store: StoreId) {
        self.fill_since(seat, store, self.epoch);
    }

    fn fill_since(&mut self, seat: Seat, store: StoreId, since: Epoch) {
        if let Some(place) = self.holders.get_mut(usize::from(seat.get()) - 1) {
            place.get_or_insert((store, since));
        }
    }

    fn held(&self, seat: Seat) -> Option<(StoreId, Epoch)> {
        self.holders.get(usize::from(seat.get()) - 1).copied().flatten()
    }

    /// Returns the store that holds `seat`, or `None` if the seat is empty as far as this node knows.
    pub fn holder(&self, seat: Seat) -> Option<StoreId> {
        self.held(seat).map(|(store, _)| store)
    }

    /// Returns the epoch in which the current holder got `seat`.
    pub fn since(&self, seat: Seat) -> Option<Epoch> {
        self.held(seat).map(|(_, since)| since)
    }

    /// Returns the quorum size: a majority of all seats, whether or not they are filled.
    pub fn quorum(&self) -> usize {
        quorum(self.cluster_size)
    }

    /// Returns the key's home seat, the only seat that may skip Paxos phase 1 for it.
    ///
    /// It is the seat with the highest rendezvous hash of bucket, key and seat.
    pub fn home(&self, id: &KeyId) -> Seat {
        home_of(id.fnv(), self.cluster_size)
    }
}

/// The home seat of the key whose FNV-1a hash is `hash`, in a cluster of `seats` seats.
///
/// This is rendezvous hashing: each seat's score is the splitmix64 finaliser of `hash` plus the seat's number, and the
/// highest score wins. All seats must agree on the result, so it is part of the protocol.
pub(crate) fn home_of(hash: u64, seats: u8) -> Seat {
    let (mut home, mut highest) = (1, 0);
    for seat in 1..seats.min(Seat::MAX) + 1 {
        let score = mix(hash.wrapping_add(u64::from(seat)));
        // The comparison is random, so a branch would often be mispredicted.
        home = std::hint::select_unpredictable(score >= highest, seat, home);
        highest = highest.max(score);
    }
    Seat::new(home).unwrap_or_else(|| unreachable!("a cluster has a seat"))
}

fn mix(n: u64) -> u64 {
    let n = n.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let n = (n ^ n >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let n = (n ^ n >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    n ^ n >> 31
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn homes_are_spread_over_the_seats() {
        let roster = Roster::empty(3);
        let mut keys = [0; 4];
        for n in 0..3000 {
            let id = KeyId::new(Bucket::default(), Key::new(&n).unwrap());
            keys[usize::from(roster.home(&id).get())] += 1;
        }
        assert!(keys[1..].iter().all(|n| (900..1100).contains(n)), "{keys:?}");
    }

    #[test]
    fn the_floor_never_falls() {
        let mut roster = Roster::empty(3);
        for (named, floor) in [(5, 5), (0, 5), (3, 5), (7, 7)] {
            roster = roster.then(&roster.same_seats(Generation(named)));
            assert_eq!(roster.floor, Generation(floor));
        }
    }

    #[test]
    fn a_store_that_was_given_two_seats_keeps_the_first() {
        let seat = |n: u8, store| SeatStatus {
            seat: Seat::new(n).unwrap(),
            state: SeatState::Connected,
            store: Some(StoreId([store; 16])),
            since: None,
            copied: None,
        };
        let status = Status {
            cluster: "test".into(),
            cluster_size: 5,
            quorum: true,
            epoch: Epoch(0),
            seats: vec![seat(1, 1), seat(2, 2), seat(3, 3), seat(4, 4), seat(5, 4)],
            observers: 0,
        };
        let next = NextRoster::resized(&status, 4);
        assert_eq!(next.seats.iter().map(|of| of.seat.get()).collect::<Vec<_>>(), [1, 2, 3, 4]);
        assert!(NextRoster::read(&next.to_value()).is_ok(), "or no roster could ever follow");
    }

    #[test]
    fn a_home_is_the_same_for_ever() {
        let roster = Roster::empty(5);
        let homes = ["leader", "config", "a", ""]
            .map(|key| roster.home(&KeyId::new(Bucket::default(), Key::new(key).unwrap())).get());
        assert_eq!(homes, [2, 1, 4, 5]);
    }
}
