//! A store's identity, and the batches that make its state durable.
//!
//! All rows are kept in memory, in [`Registers`]. The changes of one cycle are written in one batch.

use std::fmt::Display;
use std::time::Duration;

use super::grace::Grace;
use super::retention::Retention;
use super::ttl_timers::TtlTimers;
use crate::codec::{Quoted, Reader, decode, encode, wire_struct};
use crate::random::Random;
use crate::replica::registers::{Journal, Registers, Row, Writes, last_change_key, rosters};
use crate::replica::runtime::{Context, Identity};
use crate::replica::time::constants::store::CURSOR_DELAY;
use crate::rules::Rules;
use crate::sorted::Map;
use crate::storage::{Batch, Loaded, Record};
use crate::types::{Bootstrap, Epoch, Error, KeyId, NodeId, Opening, Seat, StoreId};

/// The version of the record format. All older ones are still read.
// See `docs/internals/formats.md#store`.
const FORMAT: u32 = 8;

/// The lowest format that an opened store has. Releases of earlier formats do not know of its fences.
const OPENED_FORMAT: u32 = 4;

/// The first byte of an encoded key ID: the CBOR header of an array of two items.
const KEY_ID: u8 = 0x82;

/// The first byte of an encoded store ID: the CBOR header of a 16-byte string.
const STORE_ID: u8 = 0x50;

/// The first byte of a session's encoded lease: the CBOR header of an array of four items.
const SESSION_LEASE: u8 = 0x84;

/// The random stream that seeds the index of the keys. Peers see numbers from streams 0 to 2.
const INDEX_STREAM: u64 = 3;

/// The mark of a complete copy of unknown age. A higher one is the time at which the copy was current.
const UNDATED_COPY: u64 = 1;

/// How often that time is written, in milliseconds. An idle room has no other writes.
const DATE_EVERY: u64 = 60_000;

/// The store's identity: the record under the key `"meta"`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Meta {
    format: u32,
    pub(crate) cluster: String,
    cluster_size: u32,
    /// The seat that the store was created for.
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
    /// The seat that the store holds or is waiting for.
    seat: Option<Seat>,
    opening: Opening,
    meta_is_dirty: bool,
    /// The last epoch in which this store was a voter.
    voted_in: Epoch,
    /// The last epoch in which this store was frozen for compaction.
    frozen_in: Option<Epoch>,
    /// For each other store, the change number up to which this one has pulled its decisions.
    seen: Map<StoreId, u64>,
    dirty_seen: Vec<StoreId>,
    /// [`CURSOR_DELAY`] after the oldest unwritten change to `seen`, which joins any earlier write.
    lazy_since: Option<Duration>,
    /// Written with `meta`.
    pub(crate) grace: Grace,
    pub(crate) retention: Retention,
    pub(crate) ttl_timers: TtlTimers,
}

impl Store {
    /// An observer's store: a random identity that is never written.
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
            grace: Grace::default(),
            retention: Retention::default(),
            ttl_timers: TtlTimers::default(),
        }
    }

    /// Loads a seat's store and its rows, or creates a new store if there are no records.
    ///
    /// # Errors
    /// [`Error::Storage`] if a record is damaged, or the store has a newer format or does not match [`Expected`].
    /// [`Error::InvalidArgument`] if the seat is beyond the size of a new cluster.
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
        meta.format = meta.format.max(OPENED_FORMAT);
        let mut store = Self::new(meta, loaded.opening);
        store.meta_is_dirty = true;
        let mut registers = Registers::new(cluster.to_owned(), cluster_size.unwrap_or(1));
        registers.table.records.seed_index(random.stream(INDEX_STREAM).number());
        for record in loaded.records {
            match record.key.first() {
                Some(&KEY_ID) => {
                    let id: KeyId = decode(&record.key).map_err(damaged)?;
                    let row: Row = decode(&record.value).map_err(damaged)?;
                    // Also checks entries that are only accepted, or have no effect until the bootstrap is known: they
                    // may take effect later.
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
                Some(&SESSION_LEASE) => store.ttl_timers.load_timer(&record.value).map_err(damaged)?,
                _ => store.load_named(&record, &mut registers)?,
            }
        }
        registers.finish_loading();
        store.ttl_timers.finish_loading(rules, registers.records());
        store.seat =
            store.meta.find_seat(seat, rosters::seat_given_to(registers.records(), store.meta.store))?;
        // After the bootstrap the rosters determine the number of seats.
        if let Some(size) =
            cluster_size.filter(|_| rosters::first_decisions(registers.records(), Epoch(0), 1).is_empty())
        {
            store.meta.check_size(size, seat)?;
        }
        Ok((store, registers))
    }

    /// Loads a record whose key is a string. Unknown names are ignored, such as `upgraded` and `outdated`.
    fn load_named(&mut self, record: &Record, registers: &mut Registers) -> Result<(), Error> {
        match &record.key {
            key if *key == epoch_key() => {
                self.voted_in = decode(&record.value).map_err(damaged)?;
            }
            key if *key == frozen_key() => {
                self.frozen_in = Some(decode(&record.value).map_err(damaged)?);
            }
            key if *key == fences_key() => {
                registers.fences.load(decode(&record.value).map_err(damaged)?);
            }
            key if *key == Grace::key() => self.grace.load(&record.value).map_err(damaged)?,
            key if *key == Retention::key() => self.retention.load(&record.value).map_err(damaged)?,
            key if *key == TtlTimers::clock_key() => {
                self.ttl_timers.load_clock(&record.value).map_err(damaged)?
            }
            key if *key == last_change_key() => {
                registers.table.journal.load_last_change(decode(&record.value).map_err(damaged)?);
            }
            _ => {}
        }
        Ok(())
    }

    pub(crate) fn identity(&self) -> Identity {
        let Meta { node, boot, store, .. } = self.meta;
        Identity { seat: self.seat, node, boot, store, opening: self.opening }
    }

    /// The last epoch in which this store was a voter.
    pub(crate) fn voted_in(&self) -> Epoch {
        self.voted_in
    }

    /// Records that this store votes in a new epoch.
    pub(crate) fn vote_in(&mut self, rules: Rules, epoch: Epoch) {
        (self.voted_in, self.meta_is_dirty) = (epoch, true);
        self.raise_format(rules);
    }

    /// Adds the seat's grace to the batch that records this boot. An earlier boot may have had a longer one.
    pub(crate) fn start_with_grace(&mut self, own: Duration) {
        let grace = if self.meta.boot > 1 { own.max(self.grace.recorded()) } else { own };
        self.set_grace(Duration::ZERO, grace);
    }

    /// See [`Grace::keep`].
    pub(crate) fn keep_grace(&mut self, now: Duration, grace: Duration) {
        self.meta_is_dirty |= self.grace.keep(now, grace);
    }

    /// See [`Grace::set`].
    pub(crate) fn set_grace(&mut self, now: Duration, grace: Duration) {
        self.meta_is_dirty |= self.grace.set(now, grace);
    }

    /// For the rest of that epoch, this store accepts only the next roster, which may have a floor.
    pub(crate) fn freeze(&mut self, rules: Rules, epoch: Epoch) {
        (self.frozen_in, self.meta_is_dirty) = (Some(epoch), true);
        self.raise_format(rules);
    }

    /// Makes releases of earlier formats refuse this store, because they would misread its changes.
    ///
    /// Opening a store does not do this, so a node that was upgraded too early can usually go back.
    fn raise_format(&mut self, rules: Rules) {
        if self.meta.format < FORMAT && rules.format_follows_changes() {
            (self.meta.format, self.meta_is_dirty) = (FORMAT, true);
        }
    }

    pub(crate) fn was_frozen(&self, epoch: Epoch) -> bool {
        self.frozen_in == Some(epoch)
    }

    /// The change number up to which this store has pulled another's decisions.
    pub(crate) fn seen(&self, store: StoreId) -> u64 {
        self.seen.get(&store).copied().unwrap_or(0)
    }

    /// Sets [`seen`](Self::seen). It is written lazily, because losing it only repeats a pull.
    pub(crate) fn see(&mut self, now: Duration, store: StoreId, upto: u64) {
        self.seen.insert(store, upto);
        if !self.dirty_seen.contains(&store) {
            self.dirty_seen.push(store);
        }
        self.lazy_since.get_or_insert(now + CURSOR_DELAY);
    }

    /// Whether this store has had all of the cluster's data at some time. Only a spare starts without it.
    pub(crate) fn has_copy(&self) -> bool {
        self.meta.cluster_size > 0 || self.voted_in > Epoch(0) || self.seen(self.meta.store) > 0
    }

    /// Marks a spare's first complete catch-up as progress with its own store.
    pub(crate) fn record_copy(&mut self, now: Duration) {
        if !self.has_copy() {
            self.see(now, self.meta.store, UNDATED_COPY);
            self.lazy_since = Some(now); // Recovery needs this mark, so it does not wait like a cursor.
        }
    }

    /// A time at which this store's copy was current, in milliseconds since 1970.
    pub(crate) fn current_at(&self) -> Option<u64> {
        Some(self.seen(self.meta.store)).filter(|mark| *mark > UNDATED_COPY)
    }

    /// Sets [`current_at`](Self::current_at), unless that is recent. The store must have a copy.
    pub(crate) fn record_current(&mut self, now: Duration, unix_ms: u64) {
        debug_assert!(self.has_copy(), "the date would mark an incomplete copy as complete");
        if unix_ms.abs_diff(self.seen(self.meta.store)) >= DATE_EVERY {
            self.see(now, self.meta.store, unix_ms.max(UNDATED_COPY));
        }
    }

    /// The time from which `lazy_write` counts, if a change is waiting for a lazy write.
    pub(crate) fn lazy_since(&self, journal: &Journal) -> Option<Duration> {
        [self.lazy_since, journal.lazy_since()].into_iter().flatten().min()
    }

    /// Whether every change has been put in a batch.
    pub(crate) fn is_clean(&self, journal: &Journal) -> bool {
        journal.is_clean() && self.dirty_seen.is_empty() && !self.meta_is_dirty
    }

    /// The batch that is due now, if any. With `all`, for a node that is stopping, lazy writes are due too.
    ///
    /// With `assert`, a batch is returned even if there is nothing to write. It checks that this opening still owns the
    /// store, without which a reply from memory could be stale.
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
        let saves_timers = self.ttl_timers.is_save_due(cx, write, all);
        let write = write || saves_timers;
        if !write && !assert {
            return None;
        }
        let (mut puts, mut removes) = (Vec::new(), Vec::new());
        if write {
            if !registers.table.journal.is_clean() {
                self.raise_format(cx.rules);
            }
            if std::mem::take(&mut self.meta_is_dirty) {
                puts.push(self.meta.to_record());
                if self.voted_in > Epoch(0) {
                    puts.push(epoch_record(self.voted_in));
                }
                let frozen_in = self.frozen_in.as_ref();
                puts.extend(frozen_in.map(|epoch| Record { key: frozen_key(), value: encode(epoch) }));
                puts.extend(self.grace.to_record());
            }
            puts.extend(self.retention.take_dirty());
            let fences = registers.fences.take_dirty();
            puts.extend(fences.map(|fences| Record { key: fences_key(), value: encode(&fences) }));
            let Writes { puts: rows, removes: ended } = registers.take_writes(cx.rules);
            if puts.is_empty() {
                puts = rows;
            } else {
                puts.extend(rows);
            }
            removes = ended;
            for store in std::mem::take(&mut self.dirty_seen) {
                puts.push(Record { key: encode(&store), value: encode(&self.seen(store)) });
            }
            self.lazy_since = None;
        }
        if saves_timers {
            self.ttl_timers.save(&mut puts, &mut removes);
        }
        Some(Batch { opening: self.opening, puts, removes })
    }
}

impl Meta {
    /// Finds the store's identity. Returns `None` if there are no records.
    ///
    /// # Errors
    /// [`Error::Storage`] if the identity is damaged, has a newer format, or is missing from a store that has records.
    pub(crate) fn find(rules: Rules, records: &[Record]) -> Result<Option<Self>, Error> {
        let key = meta_key();
        // The record is rewritten at each start, and recently written records tend to come last.
        match records.iter().rev().find(|record| record.key == key) {
            Some(record) => Self::decode_supported(rules, &record.value).map(Some),
            None if records.is_empty() => Ok(None),
            None => Err(Error::Storage { why: "the store's identity record is missing".into() }),
        }
    }

    /// The identity of a restored store: seat 1 of a one-seat cluster.
    pub(crate) fn of_new(cluster: &str, store: StoreId, node: NodeId) -> Self {
        let (cluster, seat) = (cluster.to_owned(), Seat::new(1));
        Self { format: FORMAT, cluster, cluster_size: 1, seat, store, node, boot: 0 }
    }

    pub(crate) fn to_record(&self) -> Record {
        Record { key: meta_key(), value: encode(self) }
    }

    /// Checks the format version before decoding, because another format may have other fields.
    fn decode_supported(rules: Rules, bytes: &[u8]) -> Result<Self, Error> {
        let mut r = Reader::new(bytes);
        let format = r.array().and_then(|_| r.uint()).map_err(damaged)?;
        if !(1..=u64::from(FORMAT)).contains(&format) && rules.refuse_newer_stores() {
            let why = format!(
                "the store has format {format}, from a newer release, but this release supports formats 1 to \
                 {FORMAT}: use the release that wrote it"
            );
            return Err(Error::Storage { why });
        }
        decode(bytes).map_err(damaged)
    }

    fn check_cluster(&self, cluster: &str) -> Result<(), Error> {
        if self.cluster == cluster {
            return Ok(());
        }
        Err(mismatch(&format!("belongs to cluster {}, not {}", Quoted(&self.cluster), Quoted(cluster))))
    }

    /// The store's seat, if its node is started for seat `wanted`. A roster may have `given` it a different one. A
    /// store that was created without a cluster size, to join an existing cluster, is tied to no seat until then.
    fn find_seat(&self, wanted: Seat, given: Option<Seat>) -> Result<Option<Seat>, Error> {
        if self.cluster_size == 0 {
            return Ok(given.or(Some(wanted)));
        }
        let seat = given.or(self.seat);
        if [self.seat, seat].contains(&Some(wanted)) {
            return Ok(seat);
        }
        let own = seat.map_or_else(|| "no seat".into(), |seat| seat.to_string());
        Err(mismatch(&format!("belongs to {own}, not {wanted}")))
    }

    /// Until the bootstrap a store is tied to the cluster size that it was created with, if it had one.
    fn check_size(&self, size: u8, seat: Seat) -> Result<(), Error> {
        if seat.get() > size {
            return Err(Error::invalid(format!("there is no seat {} in a cluster of {size}", seat.get())));
        }
        match self.cluster_size {
            0 => Ok(()),
            own if own == u32::from(size) => Ok(()),
            own => Err(mismatch(&format!("belongs to a cluster of {own} seats, not {size}"))),
        }
    }
}

fn mismatch(what: &str) -> Error {
    let why =
        format!("the store {what}: start it with its original settings, or choose another data directory");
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
        "a record is damaged ({what}): do not use this store again; the other seats continue without it"
    );
    Error::Storage { why }
}

/// The record of the last epoch in which a store was a voter.
pub(crate) fn epoch_record(epoch: Epoch) -> Record {
    Record { key: epoch_key(), value: encode(&epoch) }
}

/// The cluster and the seat that a store was created for. Returns `None` if there are no records.
pub(crate) fn created_for(records: &[Record]) -> Result<Option<(String, Option<Seat>)>, Error> {
    Ok(Meta::find(Rules::of_thread(), records)?.map(|meta| (meta.cluster, meta.seat)))
}

/// Whether a restore has made this store, and no node has run on it since.
pub(crate) fn has_never_run(records: &[Record]) -> Result<bool, Error> {
    Ok(Meta::find(Rules::of_thread(), records)?.is_some_and(|meta| meta.boot == 0))
}

/// Decodes the last epoch in which the store was a voter. Returns `None` for any other record.
///
/// For tools and tests that inspect a store.
pub fn stored_epoch(record: &Record) -> Option<Epoch> {
    (record.key == epoch_key()).then(|| decode(&record.value).ok()).flatten()
}

/// Decodes a record's storage key. Returns `None` if the record is not the row of a key.
///
/// For tools and tests that inspect a store.
pub fn stored_key(key: &[u8]) -> Option<KeyId> {
    decode(key).ok()
}

/// Decodes a key and its acceptor state. Returns `None` if the record is not the row of a key, or is damaged.
///
/// For tools and tests that inspect a store.
pub fn stored_acceptor(record: &Record) -> Option<(KeyId, crate::paxos::Acceptor)> {
    let row: Row = decode(&record.value).ok()?;
    Some((stored_key(&record.key)?, row.acceptor))
}

#[cfg(test)]
mod tests;
