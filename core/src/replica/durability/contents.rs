//! Reading stores that no node has open, for tools, backups and recovery from a lost quorum, and creating a store from
//! saved keys.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use tracing::warn;

use super::store::{Expected, Meta, Store, epoch_record, stored_acceptor};
use crate::codec::encode;
use crate::paxos::{Acceptor, AcceptorState};
use crate::random::Random;
use crate::replica::peers::Membership;
use crate::replica::policy::size::row_size;
use crate::replica::registers::{Row, rosters};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::storage::{Loaded, Record};
use crate::types::{
    Bootstrap, ClusterId, EXTENSIONS, Ended, Entry, Epoch, Error, Generation, KeyId, LOCKS,
    LONGEST_EXTENSION, Lease, NextRoster, NodeId, RequestId, Roster, SavedKey, Seat, Seated, Span, Stamp,
    StoreId, Value, is_page, page_on,
};
use crate::wire::versions::HAS_LINES;

/// The contents of one store, or the merged contents of several stores of one cluster.
///
/// ```
/// use std::time::UNIX_EPOCH;
///
/// use paxoskv_core::replica::{Contents, new_store_at};
/// use paxoskv_core::{Bucket, Entry, Generation, Key, KeyId, RequestId, SavedKey, Value};
///
/// let id = KeyId::new(Bucket::default(), Key::new("leader")?);
/// let entry = Entry { value: Value::new("me")?, leases: vec![], request: RequestId([1; 16]) };
/// let key = SavedKey { id, generation: Generation(3), entry: Some(entry) };
/// let now = UNIX_EPOCH.elapsed().unwrap_or_default();
/// let records: Vec<_> = new_store_at("demo", [7; 32], now, [key.clone()]).collect();
///
/// let contents = Contents::read(records)?;
/// assert_eq!(contents.cluster, "demo");
/// assert_eq!(contents.roster.cluster_size, 1);
/// assert!(contents.keys().any(|saved| saved == key));
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Contents {
    /// The cluster's name.
    pub cluster: String,
    /// The cluster's ID, or `None` if the store had not joined a cluster yet.
    pub cluster_id: Option<ClusterId>,
    /// The latest roster that any of the stores knows.
    pub roster: Roster,
    /// The stores that were read.
    pub stores: Vec<StoreId>,
    rows: BTreeMap<KeyId, Acceptor>,
    /// The highest floor under which any of these stores has voted.
    floor: Generation,
    /// The longest session grace that they have on record.
    grace: Duration,
    /// Whether any of them has had all of the cluster's data at some time.
    pub(crate) has_copy: bool,
}

impl Contents {
    /// Reads the records of one store.
    ///
    /// # Errors
    /// [`Error::Storage`] if the store is empty, damaged, belongs to no seat, or was written in a newer format.
    pub fn read(records: Vec<Record>) -> Result<Self, Error> {
        let meta = Meta::find(Rules::default(), &records)?;
        let Some(meta) = meta else { return Err(Error::Storage { why: "the store is empty".into() }) };
        let Some(seat) = meta.seat else {
            return Err(Error::Storage { why: "the store belongs to no seat".into() });
        };
        let rows = records.iter().filter_map(stored_acceptor).collect();
        let loaded = Loaded { records, ..Loaded::default() };
        let expected = Expected { cluster: &meta.cluster, cluster_size: None, seat };
        let (store, registers) =
            Store::load(Rules::default(), expected, loaded, &mut Random::new([0; 32], 0))?;
        let mut membership = Membership::new(Some(meta.cluster.clone()), None);
        let floor = membership.restore(
            Rules::default(),
            rosters::decisions(registers.records(), Epoch(0)),
            store.voted_in(),
        )?;
        Ok(Self {
            floor,
            grace: store.grace.recorded(),
            has_copy: store.has_copy(),
            cluster_id: membership.cluster_id(),
            roster: membership.roster().clone(),
            cluster: meta.cluster,
            stores: vec![meta.store],
            rows,
        })
    }

    /// Merges in another store of the same cluster, keeping the later state of each key.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the store belongs to another cluster.
    pub fn add(&mut self, other: Self) -> Result<(), Error> {
        if other.cluster_id != self.cluster_id {
            return Err(Error::invalid("the stores belong to different clusters"));
        }
        if other.roster.epoch > self.roster.epoch {
            self.roster = other.roster;
        }
        self.floor = self.floor.max(other.floor);
        self.grace = self.grace.max(other.grace);
        self.has_copy |= other.has_copy;
        self.stores.extend(other.stores);
        for (id, acceptor) in other.rows {
            let is_page = is_page(&id);
            let known = self.rows.entry(id).or_default();
            if is_page {
                *known = merge_pages(known, &acceptor);
            } else if recency(&acceptor) > recency(known) {
                *known = acceptor;
            }
        }
        Ok(())
    }

    /// Returns the number of seats whose stores were read, and the cluster's size.
    pub fn seats(&self) -> (usize, usize) {
        let is_included =
            |seat: &Seat| self.roster.holder(*seat).is_some_and(|store| self.stores.contains(&store));
        (Seat::all(self.roster.cluster_size).filter(is_included).count(), self.roster.cluster_size.into())
    }

    /// Whether the end of a lease was accepted or learned.
    fn has_ended(&self, lease: &Lease) -> bool {
        let entry = |id: KeyId| self.rows.get(&id).and_then(|acceptor| acceptor.state.entry());
        let has_bit = |(page, place)| entry(page).is_some_and(|entry| Ended::has(&entry.value, place));
        (0..=Span::TOP).map(|level| page_on(level, lease)).any(has_bit) || entry(lease.end()).is_some()
    }

    /// Returns the number of ended leases that are recorded one by one, until a compaction retires their page.
    pub fn ended_leases(&self) -> usize {
        self.rows
            .iter()
            .filter(|(id, _)| Span::of(id).is_some_and(|span| span.level == 0))
            .map(|(_, acceptor)| ended_on(acceptor).count())
            .sum()
    }

    /// Returns the number of keys whose entry was accepted but is not known to be chosen. Such an entry may never have
    /// been chosen.
    pub fn undecided(&self) -> usize {
        self.rows.values().filter(|acceptor| acceptor.is_unlearned()).count()
    }

    /// The latest entries that have not ended.
    pub(super) fn in_force(&self) -> impl Iterator<Item = (&KeyId, &Entry)> {
        let erased = self.erased();
        let entries = self.rows.iter().filter_map(|(id, row)| Some((id, latest(row)?)));
        entries.filter(move |(_, entry)| !self.has_ended_lease(entry, &erased))
    }

    /// The leases that tombstones have ended.
    fn erased(&self) -> BTreeSet<Lease> {
        self.rows.values().filter_map(|row| latest(row)?.erased_lease()).collect()
    }

    fn has_ended_lease(&self, entry: &Entry, erased: &BTreeSet<Lease>) -> bool {
        entry.leases.iter().any(|lease| self.has_ended(lease) || erased.contains(lease))
    }

    /// Whether the entry has a TTL session whose state is in none of these stores.
    fn lacks_ttl(&self, entry: &Entry) -> bool {
        let mut sessions = entry.leases.iter().filter_map(Lease::session);
        sessions.any(|session| {
            session.has_ttl() && self.rows.get(&session.state_key()).and_then(latest).is_none()
        })
    }

    /// The latches of the keys that have a TTL.
    pub(super) fn key_latches(&self) -> BTreeSet<Lease> {
        let mut latches = BTreeSet::new();
        for entry in self.rows.values().filter_map(latest) {
            let named = entry.leases.iter().filter_map(|lease| lease.session()?.key_latch());
            latches.extend(named.filter(|latch| entry.leases.contains(latch)));
        }
        latches
    }

    /// How long an owner may rely on a session without a TTL, once these stores have stopped.
    pub(super) fn grace(&self) -> Duration {
        let is_extended = self.in_force().any(|(id, _)| id.is_in(EXTENSIONS));
        self.grace + if is_extended { LONGEST_EXTENSION } else { Duration::ZERO }
    }

    /// Returns the keys in listing order, each with its last accepted or learned entry unless that has ended.
    pub fn keys(&self) -> impl Iterator<Item = SavedKey> {
        let (erased, key_latches) = (self.erased(), self.key_latches());
        self.rows.iter().filter_map(move |(id, acceptor)| {
            if *id == SavedKey::floor_id() {
                // The store may have learned a floor without having voted under it yet.
                return SavedKey::floor(self.floor.max(self.roster.floor));
            }
            let generation = acceptor.generation;
            // A store that has voted under a floor has learned every entry that was chosen below it.
            let is_learned = acceptor.state.learned().is_some();
            if !is_learned && generation < self.floor && id.is_forgettable() {
                return None;
            }
            match latest(acceptor) {
                Some(entry) if self.has_ended_lease(entry, &erased) || self.lacks_ttl(entry) => {
                    SavedKey::vacant(id, generation.next())
                }
                Some(entry) => SavedKey::new(id, generation, entry, &|latch| key_latches.contains(latch)),
                None => SavedKey::vacant(id, generation),
            }
        })
    }
}

/// The ended leases that a page records.
fn ended_on(page: &Acceptor) -> Ended {
    page.state.entry().and_then(|entry| Ended::read(&entry.value)).unwrap_or_default()
}

/// The union of two stores' copies of a page of ended leases.
fn merge_pages(one: &Acceptor, other: &Acceptor) -> Acceptor {
    let mut ended = ended_on(one);
    ended.add(&ended_on(other));
    let entry = Entry { value: ended.to_value(), ..Entry::of_end() };
    Acceptor { state: AcceptorState::Learned { entry }, ..Acceptor::default() }
}

/// The last revision that a store has accepted or learned.
fn latest(acceptor: &Acceptor) -> Option<&Entry> {
    acceptor.state.vote().map(|(_, entry)| entry).or(acceptor.state.learned())
}

/// Orders the states that different stores have for one key: greater is later.
fn recency(acceptor: &Acceptor) -> impl Ord + use<> {
    let state = &acceptor.state;
    let revision = |entry: &Entry| Rules::of_thread().restore_latest_revision().then(|| entry.revision());
    (acceptor.generation, state.learned().map(revision), state.vote().map(|(ballot, _)| ballot))
}

/// How far tokens jump in a restore that has no usable clock: 1,000 tokens a second for 34 years.
const SKIPPED: u64 = 1 << 40;

/// Plausible wall clock readings, in microseconds since 1970: from 2005 to 2219. Tokens that start there stay below
/// 2^53, so JavaScript numbers hold them exactly.
const PLAUSIBLE: Range<u64> = 1 << 50..7 << 50;

const WRONG_CLOCK: &str = "the clock is wrong or behind the saved fencing tokens, so restoring these keys twice can \
    repeat tokens: set the clock and restore again";

/// The first token of a cluster that is restored at wall clock time `unix`; `highest` is the backup's highest token.
///
/// Tokens grow by less than one a microsecond, so the clock is ahead of every token that any cluster has handed out,
/// including clusters restored earlier. Adding to the clock would break that for the next restore.
///
/// The backup's tokens alone are not enough: one busy lock can raise the floor by millions after the backup, and with
/// it the tokens of all other keys. A cluster restored from that backup would issue lower tokens for those keys.
fn first_token(unix: Duration, highest: u64) -> Generation {
    Generation(clock_above(unix, highest).unwrap_or(highest.saturating_add(SKIPPED)))
}

/// The wall clock in microseconds, if it is plausible and above this token.
fn clock_above(unix: Duration, token: u64) -> Option<u64> {
    u64::try_from(unix.as_micros()).ok().filter(|clock| PLAUSIBLE.contains(clock) && *clock > token)
}

/// The warning of [`new_store_at`], for builds that log nothing.
pub(crate) fn clock_warning(unix: Duration, keys: &[SavedKey]) -> Option<&'static str> {
    let highest = keys.iter().map(|key| key.generation.0).max().unwrap_or_default();
    clock_above(unix, highest).is_none().then_some(WRONG_CLOCK)
}

/// The bytes that these keys have taken of their cluster's quota.
#[doc(hidden)]
pub fn saved_size(keys: &[SavedKey]) -> u64 {
    keys.iter().map(|key| u64::from(row_size(&key.id, key.entry.as_ref()))).sum()
}

/// The records of the store in seat 1 of a new one-seat cluster that has these keys. The last record identifies the
/// store, which cannot be opened without it. `entropy` must come from a real random source.
/// The store has no timers, so each key with a TTL gets all of that from when a node first runs on it.
///
/// `unix` is the wall clock time since 1970. Fencing tokens continue from that time in microseconds, so they are above
/// those of the original cluster and of every earlier restore. If `unix` is implausible or behind the saved tokens,
/// they continue 2^40 above the saved ones, and a warning is logged.
pub fn new_store_at(
    cluster: &str,
    entropy: [u8; 32],
    unix: Duration,
    keys: impl IntoIterator<Item = SavedKey>,
) -> impl Iterator<Item = Record> {
    new_store_holding(cluster, entropy, unix, keys, Vec::new())
}

/// Like [`new_store_at`], with further entries for vacant keys. Their token is the floor.
pub(super) fn new_store_holding(
    cluster: &str,
    entropy: [u8; 32],
    unix: Duration,
    keys: impl IntoIterator<Item = SavedKey>,
    mut held: Vec<(KeyId, Entry)>,
) -> impl Iterator<Item = Record> {
    let mut random = Random::new(entropy, 0);
    let (store, node, request) = (StoreId(random.name()), NodeId(random.name()), RequestId(random.name()));
    let seats: Vec<Seated> = Seat::new(1).into_iter().map(|seat| Seated { seat, store }).gather();
    let bootstrap = Bootstrap { cluster: cluster.to_owned(), cluster_size: 1, seats };
    let learned = move |id: KeyId, generation, value, change| {
        let entry = Entry { value, leases: Vec::new(), request };
        row(SavedKey { id, generation, entry: Some(entry) }, change)
    };
    let first = learned(Bootstrap::register(), Generation(0), Value::from_wire(&bootstrap), 1);
    let entry = Some(Entry::of_upgrade());
    let upgrade = row(SavedKey { id: KeyId::of_upgrade(HAS_LINES), generation: Generation(0), entry }, 2);
    let (mut change, mut keys) = (2, keys.into_iter().fuse());
    // The token of a shared lock is the generation of its key, plus one, plus the generation of its gate.
    let (mut newest, mut newest_gate) = (0_u64, 0_u64);
    let mut seats = Some(bootstrap.seats);
    let mut meta = Some(Meta::of_new(cluster, store, node));
    let rows = std::iter::from_fn(move || {
        change += 1;
        for mut key in keys.by_ref() {
            if key.id.is_in(LOCKS) {
                // Nobody holds a lock after a restore. Without its rows each lock starts again at the floor, whether or
                // not it was ever shared.
                let newest = if key.id.is_forgettable() { &mut newest } else { &mut newest_gate };
                *newest = key.generation.0.max(*newest);
                continue;
            }
            newest = newest.max(key.generation.0);
            if let Some(mutable) = key.entry.take_if(|entry| entry.stamp().is_some()) {
                key.entry = Some(with_new_revision(mutable, unix));
            }
            // Vacant keys are at the floor.
            if key.entry.is_some() || !key.id.is_forgettable() && !Bootstrap::decides_seats(&key.id) {
                if key.entry.is_none() {
                    key.generation = first_token(unix, key.generation.0);
                }
                return Some(row(key, change));
            }
        }
        let highest = newest.saturating_add(newest_gate).saturating_add(1);
        let floor = first_token(unix, highest);
        if let Some((id, entry)) = held.pop() {
            return Some(row(SavedKey { id, generation: floor, entry: Some(entry) }, change));
        }
        let Some(seats) = seats.take() else { return Some(meta.take()?.to_record()) };
        if clock_above(unix, highest).is_none() {
            warn!("{WRONG_CLOCK}");
        }
        let next = NextRoster { cluster_size: 1, seats, removed: Vec::new(), floor };
        Some(learned(NextRoster::register(Epoch(0)), Generation(0), next.to_value(), change))
    });
    [first, upgrade, epoch_record(Epoch(1))].into_iter().chain(rows)
}

/// Moves a restored entry's revision ahead like a token, so that no version from after the backup matches a new value.
fn with_new_revision(entry: Entry, unix: Duration) -> Entry {
    if !Rules::of_thread().restore_skips_revisions() {
        return entry;
    }
    let stamp = entry.stamp().map(|stamp| Stamp { revision: first_token(unix, stamp.revision).0, ..stamp });
    entry.with_stamp(stamp)
}

/// The row of a key that was saved.
fn row(key: SavedKey, change: u64) -> Record {
    let state = key.entry.map_or(AcceptorState::Empty {}, |entry| AcceptorState::Learned { entry });
    let row = Row { acceptor: Acceptor { generation: key.generation, promised: None, state }, change };
    let mut value = encode(&row);
    value.shrink_to_fit(); // A whole store of these may be in memory.
    Record { key: encode(&key.id), value }
}
