//! What the acceptor remembers of each key, and which of it has to become durable.
//!
//! Whatever is known of a key's decisions is numbered, so that seats that missed it can ask for what came since. Learned
//! marks alone are *lazy*: they wait a little for a batch to go with. A crash may take them, which is harmless,
//! since what was chosen stays chosen and is learned again.

use std::time::Duration;

use super::invariants::expected;
use super::{Dirty, Held, KeyRecord, Registers};
use crate::codec::{Wire, Writer, encode, wire_struct};
use crate::paxos::Acceptor;
use crate::replica::compat::normalise_end;
use crate::replica::runtime::{Page, Slot};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::storage::Record;
use crate::types::{
    Ballot, Bootstrap, ENDS, Entry, Epoch, Generation, Incarnation, KeyId, Lease, NextRoster, Register, Seat,
    StoreId, home_of, is_page,
};
use crate::wire::{Decision, EndedLeases, Message, Version};

/// What is stored of one key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    pub(crate) acceptor: Acceptor,
    /// The number of the key's last change; 0 where there was none.
    change: u64,
}

wire_struct!(Row { acceptor, change });

impl Row {
    pub(crate) fn new(acceptor: Acceptor, change: u64) -> Self {
        Self { acceptor, change }
    }
}

impl Registers {
    /// So many rows are about to be loaded.
    pub(crate) fn make_room(&mut self, rows: usize) {
        self.records.reserve_exact(rows);
        self.index.reserve(rows);
    }

    /// Takes in a row that was on disk. All others are to follow, and then [`loaded`](Self::loaded).
    pub(crate) fn load(&mut self, id: KeyId, mut row: Row) {
        normalise_end(&id, &mut row.acceptor.state);
        let hash = id.fnv();
        let slot = self.find_hashed(hash, &id).unwrap_or_else(|| {
            let slot = self.add(KeyRecord::new(id, home_of(hash, self.seats)));
            self.index.load(hash, slot);
            slot
        });
        if let Some(record) = self.record_mut(slot) {
            (record.held, record.change) = (row.acceptor.into(), row.change);
        }
    }

    /// So many changes were numbered before this start.
    pub(crate) fn load_last_change(&mut self, last: u64) {
        self.changes.begin_after(last);
    }

    /// All rows have been taken in.
    pub(crate) fn loaded(&mut self) {
        let all = || self.records.iter().enumerate().map(|(place, record)| (Slot::new(place), record));
        let all = || all().filter_map(|(slot, record)| Some((slot, record.as_deref()?)));
        self.index.order(all().map(|(slot, record)| (&record.id, slot)));
        let (mut changes, mut bound, mut ends) = (Vec::with_capacity(self.records.len()), vec![], vec![]);
        for (slot, record) in all() {
            if record.change > 0 {
                changes.push((record.change, slot));
            }
            if record.held.entry().is_some_and(|entry| !entry.is_permanent()) {
                bound.push(slot);
            }
            if record.is_end_learned() {
                ends.push(slot);
            }
            // An entry that was accepted before this start, and is not known to be chosen, is finished from now on.
            if record.held.is_unlearned() {
                self.unlearned.push_back((Duration::ZERO, slot, 0));
            }
        }
        self.changes.load(changes);
        self.batched_changes = self.changes.last();
        bound.iter().for_each(|slot| self.bind(*slot, &[]));
        // Earlier programs kept the rows of ends, and the values of keys that are vacant.
        for slot in ends {
            if let Some(lease) = self.lease_of_end(slot) {
                self.record_end(slot, &lease);
            }
        }
        for slot in bound {
            if self.is_vacated(slot) {
                self.mark(slot, Dirty::Lazy);
            }
        }
    }

    /// Lets a key's acceptor do something, and marks for the next batch what that changed.
    pub(super) fn vote<R>(
        &mut self,
        rules: Rules,
        slot: Slot,
        act: impl FnOnce(&mut Acceptor) -> R,
    ) -> Option<R> {
        let record = self.opened_mut(slot)?;
        let leases = leases_of(record);
        let (before, promised) = (place(&record.held), record.held.promised());
        let was_learned = record.held.newest_learned().is_some();
        let result = record.held.change(act);
        if record.held.generation() == before.0 {
            debug_assert_eq!(record.held.newest_learned().is_some(), was_learned, "voting never unlearns");
            debug_assert!(
                record.held.promised() >= promised || !rules.keep_promises(),
                "a promise never falls"
            );
        }
        let (after, promised) = (place(&record.held), promised != record.held.promised());
        debug_assert!(after.0 >= before.0, "a key's generation never falls");
        if before.0 != after.0 {
            // Other seats have to hear that the earlier generation is over.
            self.record_change(slot);
        }
        if before != after || promised && rules.persist_promises() {
            self.mark(slot, Dirty::Urgent);
        }
        if before != after {
            self.bind(slot, &leases);
        }
        Some(result)
    }

    /// A key's earlier generations are over, as another seat has learned.
    pub(super) fn enter(&mut self, rules: Rules, slot: Slot, generation: Generation) {
        let generation = self.lifted(slot, generation);
        if generation > self.generation(slot) {
            self.vote(rules, slot, |acceptor| drop(acceptor.read(rules, generation)));
        }
    }

    /// Numbers a change of a key's state.
    pub(super) fn record_change(&mut self, slot: Slot) {
        let Some(before) = self.opened(slot).map(|record| record.change) else { return };
        let records = &self.records;
        let number = self.changes.add(slot, before, |(number, slot)| {
            records.get(slot.place()).and_then(Option::as_ref).is_some_and(|record| record.change == *number)
        });
        if let Some(record) = self.record_mut(slot) {
            record.change = number;
        }
        self.changed.push(slot);
        self.mark(slot, Dirty::Lazy);
    }

    /// Records that an entry was chosen; true if that was not known.
    pub(super) fn record_chosen(
        &mut self,
        rules: Rules,
        now: Duration,
        slot: Slot,
        generation: Generation,
        entry: Entry,
    ) -> bool {
        let Some(record) = expected(self.records.get_mut(slot.place()).and_then(Option::as_deref_mut)) else {
            return false;
        };
        if !permits(&self.cluster, &record.id, &entry) {
            tracing::warn!(register = ?record.id, "ignored a decision that makes no sense here");
            return false;
        }
        let leases = leases_of(record);
        if !record.held.change(|acceptor| acceptor.learn(rules, generation, entry)) {
            return false;
        }
        match self.lease_of_end(slot) {
            Some(lease) => self.record_end(slot, &lease),
            None => self.record_change(slot),
        }
        self.lazy_since.get_or_insert(now);
        self.bind(slot, &leases);
        true
    }

    pub(super) fn mark(&mut self, slot: Slot, dirty: Dirty) {
        self.is_urgent |= dirty == Dirty::Urgent;
        let Some(record) = self.opened_mut(slot) else { return };
        if record.dirty == Dirty::Clean {
            record.dirty = dirty;
            self.dirty.push(slot);
        } else if dirty == Dirty::Urgent {
            record.dirty = dirty;
        }
    }

    /// Has the next batch come at once: what was learned here must not be forgotten.
    pub(crate) fn mark_urgent(&mut self, id: &KeyId) {
        if let Some(slot) = self.find(id) {
            self.mark(slot, Dirty::Urgent);
        }
    }

    /// Keeps the index of leases, after what a key holds has changed.
    pub(super) fn bind(&mut self, slot: Slot, before: &[Lease]) {
        let now = self.record(slot).map(leases_of).unwrap_or_default();
        if before == now {
            return;
        }
        for lease in before.iter().filter(|lease| !now.contains(lease)) {
            self.leases.unbind(lease, slot);
        }
        for lease in now {
            let has_ended = self.has_ended(&lease);
            self.leases.bind(&lease, slot, has_ended);
        }
    }

    /// Nodes to whose sessions a key is bound here.
    pub(crate) fn owners(&self) -> impl Iterator<Item = &Incarnation> {
        self.leases.owners()
    }

    /// Whether a key is bound here to a session of that node.
    pub(crate) fn is_owner(&self, incarnation: &Incarnation) -> bool {
        self.leases.is_owner(incarnation)
    }

    /// The sessions of a node that keys are bound to here, and that are not known to have ended.
    pub(crate) fn sessions_of(&self, incarnation: &Incarnation) -> Vec<Lease> {
        self.leases.sessions_of(incarnation)
    }

    /// Deadlines up to a moment, in milliseconds since 1970, that are not known to have ended.
    pub(crate) fn deadlines_until(&self, unix_ms: u64) -> Vec<Lease> {
        self.leases.deadlines_until(unix_ms)
    }

    /// The next deadline, in milliseconds since 1970.
    pub(crate) fn next_deadline(&self) -> Option<u64> {
        self.leases.next_deadline()
    }

    /// A key's state, as far as this store has learned.
    pub(crate) fn state(&self, slot: Slot) -> (Version, Option<&Entry>) {
        self.record(slot).map_or_else(Default::default, |record| self.state_of(record))
    }

    fn state_of<'a>(&self, record: &'a KeyRecord) -> (Version, Option<&'a Entry>) {
        let generation = record.held.generation();
        match record.held.newest_learned() {
            Some(entry) if self.is_over(entry) => {
                (Version { generation: self.next(&record.id, generation), valued: false }, None)
            }
            entry => (Version { generation, valued: entry.is_some() }, entry),
        }
    }

    /// The generation that a key is in, as far as this store knows.
    pub(crate) fn generation(&self, slot: Slot) -> Generation {
        self.record(slot).map_or(Generation(0), |record| record.held.generation())
    }

    /// The entry that is known to be chosen in a register.
    pub(crate) fn learned(&self, slot: Slot, generation: Generation) -> Option<&Entry> {
        self.record(slot)?.held.learned(generation)
    }

    /// The entry that is known to be chosen in a register, by the register's name.
    pub(crate) fn learned_in(&self, id: &KeyId, generation: Generation) -> Option<&Entry> {
        self.by_id(id)?.held.learned(generation)
    }

    /// Whether what was chosen in a register is known here, or that its generation is over.
    pub(crate) fn knows(&self, register: &Register) -> bool {
        self.by_id(&register.id).map(|record| &record.held).is_some_and(|held| {
            held.generation() > register.generation || held.learned(register.generation).is_some()
        })
    }

    /// All decisions about seats from an epoch on, as far as this store has learned them, in the order in which they apply.
    pub(crate) fn decisions_about_seats(&self, epoch: Epoch) -> Vec<(Register, Entry)> {
        self.first_decisions_about_seats(epoch, usize::MAX)
    }

    /// So many of them at most. The rest costs nothing: a busy cluster gets 50,000 rosters a year by its compactions.
    pub(crate) fn first_decisions_about_seats(
        &self,
        mut epoch: Epoch,
        most: usize,
    ) -> Vec<(Register, Entry)> {
        let decision = |id: KeyId| {
            let entry = self.learned_in(&id, Generation(0))?.clone();
            Some((Register { id, generation: Generation(0) }, entry))
        };
        let first = (epoch == Epoch(0)).then(|| decision(Bootstrap::register())).flatten();
        let size = match &first {
            Some((_, entry)) => Bootstrap::from_value(&entry.value).map(|first| first.cluster_size),
            None => decision(NextRoster::register(epoch.before()))
                .filter(|_| epoch > Epoch(0))
                .and_then(|(_, entry)| Some(NextRoster::from_value(&entry.value)?.cluster_size)),
        };
        let mut size = size.and_then(|size| u8::try_from(size).ok()).unwrap_or(Seat::MAX);
        let mut all: Vec<(Register, Entry)> = first.into_iter().gather();
        while all.len() < most {
            let seats = Seat::all(size).map(|seat| Bootstrap::seat_register(epoch, seat));
            all.extend(seats.filter_map(decision));
            let Some(next) = decision(NextRoster::register(epoch)) else { break };
            size = NextRoster::read(&next.1.value).map_or(Seat::MAX, |next| next.size());
            all.push(next);
            epoch = epoch.next();
        }
        all.truncate(most);
        all
    }

    /// The seat that a store was given last, as far as this store has learned.
    pub(crate) fn seat_given_to(&self, store: StoreId) -> Option<Seat> {
        let given = |(register, entry): &(Register, Entry)| {
            if Bootstrap::ends_epoch(&register.id).is_some() {
                return NextRoster::from_value(&entry.value)?.seat_of(store);
            }
            let (_, seat, holder) = Bootstrap::read_seat(&register.id, &entry.value).ok()?;
            (holder == store).then_some(seat)
        };
        self.decisions_about_seats(Epoch(0)).iter().rev().find_map(given)
    }

    /// Has all changes so far in the next batch, and that at once.
    pub(crate) fn write_changes(&mut self) {
        self.is_urgent |= self.changes.last() > self.batched_changes;
    }

    /// The number of the last change that will not be forgotten.
    pub(crate) fn durably_learned(&self) -> u64 {
        self.batched_changes
    }

    /// The page of a list of what was decided after a number.
    ///
    /// A change moves its key behind all others. So all that was decided here at some moment is in the pages that come after
    /// it, up to one that has no more after it.
    pub(crate) fn learned_after(&self, after: u64, mut page: Page) -> Message {
        let (mut items, mut ended) = (Vec::new(), Vec::new());
        let (mut upto, mut more) = (after, false);
        for (number, record) in self.changes_after(after) {
            let generation = record.held.generation();
            // Where nothing is learned in its generation, the one before is over.
            let (generation, value) = match (record.held.learned(generation), generation.0.checked_sub(1)) {
                (Some(entry), _) => (generation, Some(&entry.value)),
                (None, Some(before)) => (Generation(before), None),
                (None, None) => continue,
            };
            let places = value.filter(|_| is_page(&record.id));
            let bits = places.map_or(0, |places| places.cbor().len());
            more = !page.add_bytes(record.id.bytes().len() + MORE_THAN_NAME + bits);
            if more {
                break;
            }
            upto = number;
            let id = record.id.clone();
            match places {
                Some(places) => ended.push(EndedLeases { page: id, places: places.clone() }),
                None => {
                    let bytes = value.map_or(0, |value| value.cbor().len() as u32);
                    items.push(Decision { register: Register { id, generation }, bytes });
                }
            }
        }
        let upto = if more { upto } else { self.changes.last().max(after) };
        Message::LearnedPage { after, upto, more, items, ended }
    }

    /// Keys that have changed after a number, in the order of their last changes, and the numbers of these.
    fn changes_after(&self, number: u64) -> impl Iterator<Item = (u64, &KeyRecord)> {
        let changes = self.changes.after(number).iter();
        changes.filter_map(|(number, slot)| {
            self.record(*slot).filter(|record| record.change == *number).map(|record| (*number, record))
        })
    }

    /// The number of the last change.
    pub(crate) fn last_change(&self) -> u64 {
        self.changes.last()
    }

    /// The states of keys that have changed after a number, and the numbers of these changes.
    pub(crate) fn states_after(
        &self,
        number: u64,
    ) -> impl Iterator<Item = (u64, &KeyId, Version, Option<&Entry>)> {
        self.changes_after(number).map(|(number, record)| {
            let (version, entry) = self.state_of(record);
            (number, &record.id, version, entry)
        })
    }

    /// Since when something waits for a batch to go with.
    pub(crate) fn lazy_since(&self) -> Option<Duration> {
        self.lazy_since
    }

    /// Whether something has to be in a batch at once.
    pub(crate) fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// Whether all is in a batch.
    pub(crate) fn is_clean(&self) -> bool {
        self.dirty.is_empty()
    }

    /// All that is not in a batch yet, for one that begins: rows to put, and the keys of those to remove.
    pub(crate) fn take_dirty(&mut self, rules: Rules) -> (Vec<Record>, Vec<Vec<u8>>) {
        let (mut removes, forgot_changes) = self.forget();
        let mut records = Vec::with_capacity(self.dirty.len() + 1);
        if forgot_changes && rules.numbers_go_on() {
            records.push(Record { key: last_change_key(), value: encode(&self.changes.last()) });
        }
        for slot in std::mem::take(&mut self.dirty) {
            self.drop_value(slot);
            let Some(record) = self.opened_mut(slot) else { continue };
            debug_assert_ne!(record.dirty, Dirty::Clean, "a record is listed once for each batch");
            record.dirty = Dirty::Clean;
            if record.is_end_learned() {
                removes.push(encode(&record.id));
                self.close(slot);
                continue;
            }
            if !rules.persist_ends() && is_page(&record.id) {
                continue;
            }
            // As a `Row`, without making one.
            let entry = record.held.entry().map_or(0, |entry| entry.value.cbor().len());
            let mut row = Writer::with_room(entry + 64);
            row.array(2);
            record.held.to_acceptor().write(&mut row);
            row.uint(record.change);
            records.push(Record { key: encode(&record.id), value: row.finish() });
        }
        self.is_urgent = false;
        self.lazy_since = None;
        self.batched_changes = self.changes.last();
        (records, removes)
    }
}

/// The key of the record that has the number of the last change, since the row that has it may be forgotten.
pub(crate) fn last_change_key() -> Vec<u8> {
    encode(&String::from("changes"))
}

/// How many bytes a listed register has at most beside its key's name.
const MORE_THAN_NAME: usize = 24;

/// Whether an entry makes sense in the register where it is to stand.
pub(super) fn permits(cluster: &str, id: &KeyId, entry: &Entry) -> bool {
    match id.is_in(ENDS) {
        true => *entry == Entry::of_end(),
        false => !is_page(id) && Bootstrap::permits(cluster, id, &entry.value),
    }
}

/// The leases of what is held of a key.
pub(super) fn leases_of(record: &KeyRecord) -> Vec<Lease> {
    record.held.entry().map(|entry| entry.leases.clone()).unwrap_or_default()
}

/// What makes a difference to others than the acceptor itself: its generation, and the ballot of what it accepted.
fn place(held: &Held) -> (Generation, Option<Ballot>) {
    (held.generation(), held.accepted().map(|(ballot, _)| ballot))
}
