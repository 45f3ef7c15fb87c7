//! Whose store this is, and the batches that make durable what it remembers.
//!
//! All of a store's rows are in memory, in [`Registers`]; what changed in a turn goes to disk in one batch.

use std::fmt::Display;
use std::time::Duration;

use crate::codec::{Quoted, Reader, decode, encode, wire_struct};
use crate::random::Random;
use crate::replica::registers::{Journal, Registers, Row, Writes, last_change_key, rosters};
use crate::replica::runtime::{Context, Identity};
use crate::rules::Rules;
use crate::sorted::Map;
use crate::storage::{Batch, Loaded, Record};
use crate::types::{Bootstrap, Epoch, Error, Generation, KeyId, NodeId, Opening, Roster, Seat, StoreId};

/// The version of the disk format. Version 1 had no fences, version 2 one roster only, and up to version 3 each lease that had
/// ended had a row.
const FORMAT: u32 = 4;

/// The version of a store of a cluster that forgets names. Programs that know versions up to 4 would take forgotten keys for new ones.
const FORMAT_WITH_FLOOR: u32 = 5;

/// The head of an array of two: a key id begins with it.
const KEY_ID: u8 = 0x82;

/// The head of a string of 16 bytes: a store id begins with it.
const STORE_ID: u8 = 0x50;

/// Whose store this is: the record under the key `"meta"`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Meta {
    format: u32,
    pub(crate) cluster: String,
    cluster_size: u32,
    /// The seat that it was made for.
    pub(crate) seat: Option<Seat>,
    pub(crate) store: StoreId,
    node: NodeId,
    boot: u64,
}

wire_struct!(Meta { format, cluster, cluster_size, seat, store, node, boot });

/// What a node is configured as. An existing store must agree with it, and a new one is created for it.
#[derive(Clone, Copy)]
pub(crate) struct Expected<'a> {
    pub(crate) cluster: &'a str,
    pub(crate) cluster_size: Option<u8>,
    pub(crate) seat: Seat,
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Store {
    meta: Meta,
    /// Where it sits, or waits to.
    seat: Option<Seat>,
    opening: Opening,
    meta_is_dirty: bool,
    /// The last epoch in which this store has had a vote.
    voted_in: Epoch,
    /// The last epoch in which this store was bound.
    frozen_in: Option<Epoch>,
    /// Up to which number this store knows what others have learned.
    seen: Map<StoreId, u64>,
    dirty_seen: Vec<StoreId>,
    /// Since when something of that waits for a batch to go with.
    lazy_since: Option<Duration>,
}

impl Store {
    /// What a node without a seat has: a name, and nothing to remember.
    pub(crate) fn observer(random: &mut Random) -> Self {
        let name = random.name();
        let (format, cluster, cluster_size, seat, boot) = (FORMAT, String::new(), 0, None, 1);
        let (store, node) = (StoreId(name), NodeId(name));
        let meta = Meta { format, cluster, cluster_size, seat, store, node, boot };
        Self::new(meta, Opening(0))
    }

    fn new(meta: Meta, opening: Opening) -> Self {
        let (seen, dirty_seen) = (Map::new(), Vec::new());
        let voted_in = Epoch(0);
        Self {
            seat: meta.seat,
            meta,
            opening,
            meta_is_dirty: false,
            voted_in,
            frozen_in: None,
            seen,
            dirty_seen,
            lazy_since: None,
        }
    }

    /// A seat's store and its rows, from what is on disk; a new one where there is nothing.
    ///
    /// # Errors
    /// [`Error::Storage`] where a record is damaged, or the store is another one's.
    pub(crate) fn load(
        rules: Rules,
        Expected { cluster, cluster_size, seat }: Expected<'_>,
        loaded: Loaded,
        random: &mut Random,
    ) -> Result<(Self, Registers), Error> {
        let size = cluster_size.map_or(0, u32::from);
        let mut meta = match Meta::find(rules, &loaded.records)? {
            Some(meta) => meta,
            None => {
                let (store, node) = (StoreId(random.name()), NodeId(random.name()));
                let cluster = cluster.to_owned();
                Meta { format: FORMAT, cluster, cluster_size: size, seat: Some(seat), store, node, boot: 0 }
            }
        };
        meta.check_cluster(cluster)?;
        meta.boot = meta.boot.saturating_add(1);
        meta.format = meta.format.max(FORMAT);
        let mut store = Self::new(meta, loaded.opening);
        store.meta_is_dirty = true;
        let mut registers = Registers::new(cluster.to_owned(), cluster_size.unwrap_or(1));
        registers.table.records.reserve(loaded.records.len());
        for record in loaded.records {
            match record.key.first() {
                Some(&KEY_ID) => {
                    let id: KeyId = decode(&record.key).map_err(damaged)?;
                    let row: Row = decode(&record.value).map_err(damaged)?;
                    // Also what was only accepted, or says nothing before the bootstrap is known: it may come to count.
                    if let Some(entry) = row.acceptor.state.entry() {
                        let checked = Bootstrap::check(cluster, &id, &entry.value);
                        checked.map_err(damaged)?;
                    }
                    registers.table.load(id, row);
                }
                Some(&STORE_ID) => {
                    let id = decode(&record.key).map_err(damaged)?;
                    store.seen.insert(id, decode(&record.value).map_err(damaged)?);
                }
                _ if record.key == epoch_key() => {
                    store.voted_in = decode(&record.value).map_err(damaged)?;
                }
                _ if record.key == frozen_key() => {
                    store.frozen_in = Some(decode(&record.value).map_err(damaged)?);
                }
                _ if record.key == fences_key() => {
                    registers.fences.load(decode(&record.value).map_err(damaged)?);
                }
                _ if record.key == last_change_key() => {
                    registers.table.journal.load_last_change(decode(&record.value).map_err(damaged)?);
                }
                _ => {}
            }
        }
        registers.finish_loading();
        store.seat =
            store.meta.find_seat(seat, rosters::seat_given_to(registers.records(), store.meta.store))?;
        // Later the rosters say how many seats there are.
        if let Some(size) =
            cluster_size.filter(|_| rosters::first_decisions(registers.records(), Epoch(0), 1).is_empty())
        {
            store.meta.check_size(size, seat)?;
        }
        Ok((store, registers))
    }

    /// Which node this is, by this store.
    pub(crate) fn identity(&self) -> Identity {
        let Meta { node, boot, store, .. } = self.meta;
        Identity { seat: self.seat, node, boot, store, opening: self.opening }
    }

    /// The last epoch in which this store has had a vote.
    pub(crate) fn voted_in(&self) -> Epoch {
        self.voted_in
    }

    /// This store votes under a new roster.
    pub(crate) fn vote_in(&mut self, rules: Rules, roster: &Roster) {
        self.voted_in = roster.epoch;
        if roster.floor > Generation(0) && rules.format_follows_floor() {
            self.meta.format = FORMAT_WITH_FLOOR;
        }
        self.meta_is_dirty = true;
    }

    /// For the rest of that epoch, this store accepts only the next roster, which may have a floor.
    pub(crate) fn freeze(&mut self, epoch: Epoch) {
        self.frozen_in = Some(epoch);
        self.meta.format = FORMAT_WITH_FLOOR;
        self.meta_is_dirty = true;
    }

    /// Whether it was bound in an epoch.
    pub(crate) fn was_frozen(&self, epoch: Epoch) -> bool {
        self.frozen_in == Some(epoch)
    }

    /// Up to which number this store knows what another has learned.
    pub(crate) fn seen(&self, store: StoreId) -> u64 {
        self.seen.get(&store).copied().unwrap_or(0)
    }

    /// This store knows what another has learned up to that number.
    pub(crate) fn see(&mut self, now: Duration, store: StoreId, upto: u64) {
        self.seen.insert(store, upto);
        if !self.dirty_seen.contains(&store) {
            self.dirty_seen.push(store);
        }
        self.lazy_since.get_or_insert(now);
    }

    /// Since when something waits for a batch to go with.
    pub(crate) fn lazy_since(&self, journal: &Journal) -> Option<Duration> {
        [self.lazy_since, journal.lazy_since()].into_iter().flatten().min()
    }

    /// Whether all is in a batch.
    pub(crate) fn is_clean(&self, journal: &Journal) -> bool {
        journal.is_clean() && self.dirty_seen.is_empty() && !self.meta_is_dirty
    }

    /// What has to become durable now, if anything; all of it where the node stops. With `assert`, a batch is made also
    /// where there is nothing to write: it asserts that the store is still this opening's, without which an answer from
    /// memory could be an answer of the past.
    pub(crate) fn batch(
        &mut self,
        cx: &Context,
        registers: &mut Registers,
        all: bool,
        assert: bool,
    ) -> Option<Batch> {
        let overdue = |since: Duration| cx.now >= since.saturating_add(cx.settings.lazy_write) || all;
        let waited = self.lazy_since(&registers.table.journal).is_some_and(overdue);
        let write = waited || registers.table.journal.is_urgent() || self.meta_is_dirty;
        if !write && !assert {
            return None;
        }
        let (mut puts, mut removes) = (Vec::new(), Vec::new());
        if write {
            if std::mem::take(&mut self.meta_is_dirty) {
                puts.push(self.meta.to_record());
                if self.voted_in > Epoch(0) {
                    puts.push(epoch_record(self.voted_in));
                }
                let bound = self.frozen_in.as_ref();
                puts.extend(bound.map(|epoch| Record { key: frozen_key(), value: encode(epoch) }));
            }
            let fences = registers.fences.take_dirty();
            puts.extend(fences.map(|fences| Record { key: fences_key(), value: encode(&fences) }));
            let Writes { puts: rows, removes: ended } = registers.take_writes(cx.rules);
            puts.extend(rows);
            removes = ended;
            for store in std::mem::take(&mut self.dirty_seen) {
                puts.push(Record { key: encode(&store), value: encode(&self.seen(store)) });
            }
            self.lazy_since = None;
        }
        Some(Batch { opening: self.opening, puts, removes })
    }
}

impl Meta {
    /// The record among these that says whose store it is; `None` where there are no records.
    ///
    /// # Errors
    /// [`Error::Storage`] where there are others without it, or it is damaged.
    pub(crate) fn find(rules: Rules, records: &[Record]) -> Result<Option<Self>, Error> {
        let key = meta_key();
        // It changes at each start, and what has changed mostly comes last.
        match records.iter().rev().find(|record| record.key == key) {
            Some(record) => Self::read_known(rules, &record.value).map(Some),
            None if records.is_empty() => Ok(None),
            None => Err(Error::Storage { why: "the store has lost the record that says whose it is".into() }),
        }
    }

    /// Of a store in the first seat of a cluster of one.
    pub(crate) fn of_new(cluster: &str, store: StoreId, node: NodeId) -> Self {
        let (cluster, seat) = (cluster.to_owned(), Seat::new(1));
        Self { format: FORMAT_WITH_FLOOR, cluster, cluster_size: 1, seat, store, node, boot: 0 }
    }

    pub(crate) fn to_record(&self) -> Record {
        Record { key: meta_key(), value: encode(self) }
    }

    /// Reads the record, if it is of the format that this program knows; another format may have other fields.
    fn read_known(rules: Rules, bytes: &[u8]) -> Result<Self, Error> {
        let mut r = Reader::new(bytes);
        let format = r.array().and_then(|_| r.uint()).map_err(damaged)?;
        if !(1..=u64::from(FORMAT_WITH_FLOOR)).contains(&format) && rules.refuse_newer_stores() {
            let why = format!(
                "the store has format {format}, of a newer release, and this one knows formats 1 to {FORMAT_WITH_FLOOR}: use the program that wrote it"
            );
            return Err(Error::Storage { why });
        }
        decode(bytes).map_err(damaged)
    }

    fn check_cluster(&self, cluster: &str) -> Result<(), Error> {
        if self.cluster == cluster {
            return Ok(());
        }
        Err(another(&format!("belongs to cluster {}, not {}", Quoted(&self.cluster), Quoted(cluster))))
    }

    /// Where the store sits, if its node is started for that seat. A roster may have given it another one. A store that was to join
    /// whatever is there is bound to no seat before.
    fn find_seat(&self, wanted: Seat, given: Option<Seat>) -> Result<Option<Seat>, Error> {
        if self.cluster_size == 0 {
            return Ok(given.or(Some(wanted)));
        }
        let seat = given.or(self.seat);
        if [self.seat, seat].contains(&Some(wanted)) {
            return Ok(seat);
        }
        let own = seat.map_or_else(|| "no seat".into(), |seat| seat.to_string());
        Err(another(&format!("belongs to {own}, not {wanted}")))
    }

    /// Before there is a cluster the store is of one size, unless it was to join whatever is there.
    fn check_size(&self, size: u8, seat: Seat) -> Result<(), Error> {
        if seat.get() > size {
            return Err(Error::invalid(format!("there is no seat {} in a cluster of {size}", seat.get())));
        }
        match self.cluster_size {
            0 => Ok(()),
            own if own == u32::from(size) => Ok(()),
            own => Err(another(&format!("belongs to a cluster of {own} seats, not {size}"))),
        }
    }
}

fn another(what: &str) -> Error {
    let why = format!("the store {what}: start it as what it is, or choose another data folder");
    Error::Storage { why }
}

fn meta_key() -> Vec<u8> {
    encode(&String::from("meta"))
}

fn epoch_key() -> Vec<u8> {
    encode(&String::from("epoch"))
}

fn frozen_key() -> Vec<u8> {
    encode(&String::from("bound"))
}

fn fences_key() -> Vec<u8> {
    encode(&String::from("fences"))
}

fn damaged(what: impl Display) -> Error {
    let why = format!(
        "a record is damaged ({what}); the other seats go on without this one, whose store must not be used again"
    );
    Error::Storage { why }
}

/// The record of a new store that votes in an epoch.
pub(crate) fn epoch_record(epoch: Epoch) -> Record {
    Record { key: epoch_key(), value: encode(&epoch) }
}

/// The last epoch in which a store has had a vote, if a record says that: for tools and tests that look at a store from outside.
pub fn stored_epoch(record: &Record) -> Option<Epoch> {
    (record.key == epoch_key()).then(|| decode(&record.value).ok()).flatten()
}

/// The key that a record is about which is stored under these bytes, if it is about one: for tools and tests that look at a store
/// from outside.
pub fn stored_key(key: &[u8]) -> Option<KeyId> {
    decode(key).ok()
}

/// What a record says of a key, if it is about one: for tools and tests that look at a store from outside.
pub fn stored_acceptor(record: &Record) -> Option<(KeyId, crate::paxos::Acceptor)> {
    let row: Row = decode(&record.value).ok()?;
    Some((stored_key(&record.key)?, row.acceptor))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::paxos::{Acceptor, AcceptorState};
    use crate::types::{Entry, RequestId, Value};

    #[test]
    fn a_store_of_a_newer_program_is_left_alone() {
        let mut meta = Meta::of_new("demo", StoreId([1; 16]), NodeId([1; 16]));
        meta.format = FORMAT_WITH_FLOOR + 1;
        let load = |rules| {
            let loaded = Loaded { opening: Opening(1), records: vec![meta.to_record()] };
            Store::load(
                rules,
                Expected { cluster: "demo", cluster_size: None, seat: Seat::new(1).unwrap() },
                loaded,
                &mut Random::new([0; 32], 0),
            )
        };
        assert!(load(Rules::default()).err().unwrap().to_string().contains("use the program that wrote it"));
        #[cfg(feature = "broken-rules")]
        assert!(load(Rules::without(crate::rules::Rule::RefuseNewerStores)).is_ok());
    }

    #[test]
    fn a_store_that_holds_nonsense_about_seats_does_not_open_before_its_cluster_is_known_either() {
        let seat = Seat::new(1).unwrap();
        let meta = Meta::of_new("demo", StoreId([1; 16]), NodeId([1; 16]));
        let id = Bootstrap::seat_register(Epoch(0), seat);
        let load = |value| {
            let entry = Entry { value, leases: vec![], request: RequestId([1; 16]) };
            let acceptor = Acceptor { state: AcceptorState::Learned { entry }, ..Acceptor::default() };
            let record = Record { key: encode(&id), value: encode(&Row { acceptor, change: 1 }) };
            let loaded = Loaded { opening: Opening(1), records: vec![meta.to_record(), record] };
            Store::load(
                Rules::default(),
                Expected { cluster: "demo", cluster_size: None, seat },
                loaded,
                &mut Random::new([0; 32], 0),
            )
            .map(drop)
        };
        assert_eq!(load(Value::from_wire(&StoreId([1; 16]))), Ok(()));
        let why = load(Value::from_wire(&1_u64)).unwrap_err().to_string();
        assert!(why.contains("the holder of seat 1 is damaged"), "{why}");
    }
}
