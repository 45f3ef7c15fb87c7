//! The table of rows: the acceptor's state for every key.
//!
//! Every change of that state goes through [`Table`], which keeps its three parts consistent: the [`Records`], the
//! [`Journal`] of changes, and the index of [`Leases`].
//!
//! An ended lease is one bit on a *page*. Once its end is learned, the row of the end register is deleted. Only one
//! entry is ever proposed there, so the bit is enough to recreate the record. Pages are rows that are local to this
//! store, and catch-up merges them. The same goes for the receipts of swaps.
//!
//! The table grows in small steps, because a seat answers nothing while it moves records. Its indexes hold slot numbers
//! instead of keys. Listings sort the keys as they go, which makes puts cheaper.
//!
//! Work on many keys is spread over batches, about 1,000 keys in each: freeing the keys of an ended lease, deleting
//! vacant rows, and merging missed lease ends. Reads see a lease's end at once, but its keys are freed, and reach
//! prefix watchers, at up to about 50,000 a second. A new floor or cluster size applies to a record when it is next
//! used.
//!
//! A key's row is written twice, as a vote and as a learned entry. Only the first write delays the put.
// See `docs/internals/protocol.md#ended-leases`.

mod additions;
mod changes;
mod counting;
mod cut;
mod dropped;
mod floor;
mod groups;
mod held;
mod index;
mod journal;
mod leases;
mod marks;
mod order;
mod receipts;
mod records;
mod retiring;
mod slab;

use crate::codec::{Writer, encode, wire_struct};
use crate::paxos::{Acceptor, AcceptorState};
use crate::replica::runtime::{Context, Event, Slot};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::storage::Record;
use crate::types::{
    Ballot, Bootstrap, ENDS, Ended, Entry, Generation, KeyId, Lease, Receipt, SESSIONS, Span, Value, is_page,
    page_of,
};

pub(crate) use cut::Cut;
use dropped::DroppedVotes;
use held::Held;
pub(crate) use journal::{Journal, KEYS_PER_BATCH, PER_ROW};
use leases::Leases;
pub(crate) use order::Selection;
use records::Dirty;
pub(crate) use records::{KeyRecord, Records};

/// The stored form of one key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    pub(crate) acceptor: Acceptor,
    /// The number of the key's last change, or 0 if it has none.
    pub(crate) change: u64,
}

wire_struct!(Row { acceptor, change });

/// The table's share of a batch.
#[derive(Default)]
pub(crate) struct Writes {
    pub(crate) puts: Vec<Record>,
    pub(crate) removes: Vec<Vec<u8>>,
}

/// The key of the record that holds the last change number. The row with that number may have been deleted.
pub(crate) fn last_change_key() -> Vec<u8> {
    encode(&String::from("changes"))
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Table {
    /// The cluster's name. A bootstrap entry must carry it.
    cluster: String,
    pub(crate) records: Records,
    pub(crate) journal: Journal,
    pub(crate) leases: Leases,
    pub(crate) dropped: DroppedVotes,
    /// The pages of ended leases that the next compaction can retire.
    pub(crate) spent: Vec<KeyId>,
}

impl Table {
    pub(in crate::replica::registers) fn new(cluster: String, seats: u8) -> Self {
        Self {
            cluster,
            records: Records::new(seats),
            journal: Journal::default(),
            leases: Leases::default(),
            dropped: DroppedVotes::default(),
            spent: Vec::new(),
        }
    }

    /// Adds a row from disk.
    pub(crate) fn load(&mut self, id: KeyId, mut row: Row) {
        Span::of(&id).inspect(|span| self.records.include_level(span));
        normalise_end(&id, &mut row.acceptor.state);
        self.records.load(&id, row.acceptor.into(), row.change);
    }

    /// Builds the indexes of all loaded rows. Returns the keys that have an undecided vote or a tombstone.
    pub(in crate::replica::registers) fn finish_loading(&mut self) -> Vec<Slot> {
        self.journal.load_last_change(self.records.sort_changes());
        let (mut leased, mut ends, mut undecided) = (Vec::new(), Vec::new(), Vec::new());
        for slot in self.records.slots() {
            let Some(record) = self.records.get(slot) else { continue };
            leased.extend((!record.leases().is_empty()).then_some(slot));
            ends.extend(record.is_end_learned().then_some(slot));
            undecided.extend(record.held.unfinished().map(|_| slot));
        }
        undecided.iter().for_each(|slot| self.records.mark_if_active(*slot));
        leased.iter().for_each(|slot| self.reindex_leases(*slot, &[]));
        // Older formats kept a row for each ended lease, and the values of vacant keys.
        for slot in ends {
            if let Some(lease) = self.records.lease_of_end(slot) {
                self.record_end(slot, &lease);
            }
        }
        for slot in leased {
            let Some(record) = self.records.get(slot) else { continue };
            let Some(ended) = record.leases().iter().find(|lease| self.records.has_ended(lease)) else {
                continue;
            };
            if self.records.has_expired_value(record) && !self.leases.defer_if_above(ended, KEYS_PER_BATCH) {
                self.journal.mark(&mut self.records, slot, Dirty::Lazy);
            }
        }
        undecided
    }

    /// Whether an entry is valid for this key.
    pub(in crate::replica::registers) fn permits(&self, id: &KeyId, entry: &Entry) -> bool {
        if !id.is_system() && entry.stamp().is_none() {
            return true;
        }
        match id.is_in(ENDS) {
            true => *entry == Entry::of_end(),
            false => {
                !is_page(id)
                    && entry.has_valid_stamp(id)
                    && Bootstrap::permits(&self.cluster, id, &entry.value)
            }
        }
    }

    /// Runs one step of a key's acceptor, and marks what it changed for the next batch.
    pub(in crate::replica::registers) fn vote<R>(
        &mut self,
        rules: Rules,
        slot: Slot,
        step: impl FnOnce(&mut Acceptor) -> R,
    ) -> Option<R> {
        let record = self.records.opened_mut(slot)?;
        let (leases, before) = (record.leases().to_vec(), Position::of(&record.held));
        let result = record.held.change(step);
        let after = Position::of(&record.held);
        debug_assert!(after.generation >= before.generation, "a key's generation never falls");
        if after.generation == before.generation {
            debug_assert_eq!(after.is_learned, before.is_learned, "voting never unlearns");
            debug_assert!(
                after.promised >= before.promised || !rules.keep_promises(),
                "a promise never falls"
            );
        } else {
            if before.is_learned {
                self.dropped.record(&record.id, before.generation, before.voted);
            }
            // Other seats have to learn that the earlier generation is over.
            self.journal.record_change(&mut self.records, slot);
        }
        if (after.generation, after.voted) != (before.generation, before.voted) {
            self.records.active.set(slot, true);
            self.journal.mark(&mut self.records, slot, Dirty::Urgent);
            self.reindex_leases(slot, &leases);
        } else if after.promised != before.promised && rules.persist_promises() {
            self.journal.mark(&mut self.records, slot, Dirty::Urgent);
        }
        Some(result)
    }

    /// Moves a key to a newer generation, because another seat has learned that the earlier ones are over.
    pub(in crate::replica::registers) fn enter(&mut self, rules: Rules, slot: Slot, generation: Generation) {
        let generation = self.records.lifted(slot, generation);
        if generation > self.records.generation(slot) {
            self.vote(rules, slot, |acceptor| drop(acceptor.read(rules, generation)));
        }
    }

    /// Records that an entry was chosen. Returns whether that is new.
    pub(in crate::replica::registers) fn record_chosen(
        &mut self,
        cx: &Context,
        slot: Slot,
        generation: Generation,
        entry: Entry,
    ) -> bool {
        let Some(id) = self.records.opened(slot).map(KeyRecord::id) else { return false };
        let is_system = id.is_system();
        if !self.permits(id, &entry) {
            tracing::warn!(register = ?id, "ignored a decision that is invalid for its key");
            return false;
        }
        let Some(record) = self.records.opened_mut(slot) else { return false };
        let leases = record.leases().to_vec();
        // A renewal can be repeated, so it saves the write. Each expiry would add a lane.
        let has_receipt = entry.writer() != entry.request
            && cx.rules.keep_receipts()
            && !(record.id.is_in(SESSIONS) && cx.rules.renewals_without_receipts());
        let receipt = has_receipt.then(|| Receipt {
            writer: entry.writer(),
            id: record.id.clone(),
            version: entry.version_in(generation),
        });
        if generation > record.held.generation() {
            self.dropped.record_held(&record.id, &record.held);
        }
        if !record.held.change(|acceptor| acceptor.learn(cx.rules, generation, entry)) {
            return false;
        }
        if is_system {
            self.records.count_learned(slot);
        }
        match is_system.then(|| self.records.lease_of_end(slot)).flatten() {
            Some(lease) => self.record_end(slot, &lease),
            None => self.journal.record_change(&mut self.records, slot),
        }
        if let Some(receipt) = receipt {
            self.record_receipt(cx, &receipt);
        }
        self.journal.write_soon(cx.now);
        self.reindex_leases(slot, &leases);
        true
    }

    /// Has a key written at once, although its change is only a learned entry.
    pub(crate) fn mark_urgent(&mut self, id: &KeyId) {
        if let Some(slot) = self.records.find(id) {
            self.journal.mark(&mut self.records, slot, Dirty::Urgent);
        }
    }

    /// Like [`mark_urgent`](Self::mark_urgent), but only if the key has an unwritten change.
    pub(crate) fn write_now(&mut self, id: &KeyId) {
        if self.records.by_id(id).is_some_and(|record| record.dirty == Dirty::Lazy) {
            self.mark_urgent(id);
        }
    }

    /// Updates the size and the index of leases for a key whose entry had the leases `before`.
    fn reindex_leases(&mut self, slot: Slot, before: &[Lease]) {
        self.records.recount(slot);
        let now = self.records.get(slot).map_or(&[][..], KeyRecord::leases);
        if before == now {
            return;
        }
        for lease in before.iter().filter(|lease| !now.contains(lease)) {
            self.leases.detach(&self.records, lease, slot);
        }
        for lease in now {
            self.leases.attach(&self.records, lease, slot);
        }
        // Once a lease has no keys, its end can arrive as a mere bit.
        before.iter().for_each(|lease| self.records.keep_in_force(lease));
    }

    /// Sets the bit of a lease whose end was learned in `slot`.
    fn record_end(&mut self, slot: Slot, lease: &Lease) {
        self.records.keep_in_force(lease);
        self.leases.stop_monitoring(lease);
        let (page, bit) = page_of(lease);
        let mut ended = self.ended_on(&page);
        ended.insert(bit);
        self.write_page(&page, ended.to_value());
        // These keys are vacant from now on.
        if self.leases.defer_if_above(lease, self.journal.allowance()) {
            // Watchers of single keys do not wait.
            self.records.changed.append(&mut self.leases.keys_including(lease, &self.records.active.list()));
        }
        for attached in self.leases.keys(lease) {
            self.journal.record_change(&mut self.records, attached);
            self.records.count_as_vacant(attached);
        }
        self.records.changed.push(slot);
        // The next batch deletes the row.
        self.journal.mark(&mut self.records, slot, Dirty::Lazy);
    }

    /// Gives more keys of ended leases their change, which notifies watchers and frees the values.
    pub(in crate::replica::registers) fn continue_ends(&mut self, cx: &mut Context) {
        for _ in 0..self.journal.paced_allowance(cx.now) {
            let Some(slot) = self.leases.take_deferred() else { return };
            self.end_latch_of_intent(cx, slot);
            // A key that never had more than a vote may have lost its record since.
            if self.records.get(slot).is_some_and(|record| record.last_change() > 0) {
                self.journal.record_change(&mut self.records, slot);
            }
            self.journal.write_soon(cx.now);
        }
    }

    /// An intent's latch is never used without the intent's other leases, and its end lets the row expire.
    pub(in crate::replica::registers) fn end_latch_of_intent(&self, cx: &mut Context, slot: Slot) {
        if let Some(record) = self.records.get(slot)
            && let Some(latch @ Lease::Latch { .. }) = record.id.own_lease()
            && record.held.entry().is_some_and(|entry| self.records.is_expired(entry))
            && !self.records.has_ended(&latch)
        {
            cx.emit(Event::Unused(latch));
        }
    }

    /// The ended leases on a page.
    pub(in crate::replica::registers) fn ended_on(&self, page: &KeyId) -> Ended {
        self.records.learned_once(page).and_then(|entry| Ended::read(&entry.value)).unwrap_or_default()
    }

    pub(in crate::replica::registers) fn write_page(&mut self, page: &KeyId, ended: Value) {
        let slot = self.records.open(page);
        if let Some(record) = self.records.opened_mut(slot) {
            let entry = Entry { value: ended, ..Entry::of_end() };
            record.held = Held::once(entry);
        }
        self.records.recount(slot);
        self.journal.record_change(&mut self.records, slot);
    }

    /// Drops a key's state, and leaves the key vacant in `generation`.
    fn vacate(&mut self, slot: Slot, generation: Generation) {
        let Some(record) = self.records.opened_mut(slot) else { return };
        let before = std::mem::replace(&mut record.held, Held::vacant(generation));
        self.dropped.record_held(&record.id, &before);
        self.reindex_leases(slot, before.entry().map_or(&[], |entry| &entry.leases));
    }

    /// Applies the floor of the roster under which this store now votes.
    ///
    /// The store has learned every entry that was ever chosen below the floor. So below it only entries in force
    /// matter.
    pub(crate) fn raise_floor(&mut self, rules: Rules, floor: Generation) {
        if floor <= self.records.floor {
            return;
        }
        self.records.floor = floor;
        let slots = if rules.keep_entries_in_force() {
            self.records.active.list()
        } else {
            self.records.slots().gather()
        };
        for slot in slots {
            let is_below =
                |record: &&KeyRecord| record.held.generation() < floor && record.id.is_forgettable();
            let Some(record) = self.records.get(slot).filter(is_below) else { continue };
            let is_kept = match record.held.newest_learned() {
                Some(entry) => !self.records.is_expired(entry) && rules.keep_entries_in_force(),
                None if rules.raise_to_floor() => false,
                None => record.held.is_unlearned(),
            };
            if is_kept {
                continue;
            }
            if record.is_pinned() {
                self.records.changed.push(slot); // It may have watchers.
            }
            self.vacate(slot, floor);
        }
    }

    /// Frees the record of a vacant key whose row is being deleted.
    pub(in crate::replica::registers) fn delete(&mut self, slot: Slot, is_below_floor: bool) {
        self.records.move_to_floor(slot);
        self.records.set_change(slot, 0);
        if !is_below_floor && let Some(record) = self.records.opened_mut(slot) {
            record.held = Held::default();
        }
        self.records.close(slot);
    }

    /// Adds all dirty rows to the batch that starts now.
    pub(in crate::replica::registers) fn take_dirty(&mut self, rules: Rules, writes: &mut Writes) {
        let dirty = self.journal.start_batch();
        writes.puts.reserve(dirty.len());
        let (floor, mut has_discarded) = (self.records.floor, false);
        for slot in dirty {
            if let Some(record) =
                self.records.get(slot).filter(|record| self.records.has_expired_value(record))
            {
                self.vacate(slot, self.records.next_generation(&record.id, record.held.generation()));
            }
            let Some(record) = self.records.opened_mut(slot) else { continue };
            let is_active = record.is_active();
            debug_assert_ne!(record.dirty, Dirty::Clean, "a record is listed once for each batch");
            record.dirty = Dirty::Clean;
            let is_discarded = record.last_change() == 0
                && record.held.is_vacant_at(floor)
                && (is_page(&record.id) || record.is_roster() || record.id.can_be_obsolete());
            has_discarded |= is_discarded;
            // A learned end lives on as a bit of its page, which is in the same batch (see `record_end`).
            if is_discarded || record.is_end_learned() {
                writes.removes.push(encode(&record.id));
                self.records.close(slot);
            } else if rules.persist_ends() || !is_page(&record.id) {
                writes.puts.push(encode_row(record));
            }
            self.records.active.set(slot, is_active);
        }
        self.dropped.is_recording |= !self.leases.has_deferred();
        if has_discarded {
            writes.puts.push(Record { key: last_change_key(), value: encode(&self.journal.last_change()) });
        }
    }
}

/// Encodes a record as a [`Row`], into a buffer that rarely has to grow.
fn encode_row(record: &KeyRecord) -> Record {
    // A mutable key's row can have two entries, each with a stamp and a latch.
    let size = |entry: &Entry| match entry.stamp() {
        Some(_) => 2 * (entry.value.cbor().len() + 64),
        None => entry.value.cbor().len(),
    };
    let mut row = Writer::with_room(record.held.entry().map_or(0, size) + 64);
    row.array(2);
    record.held.write(&mut row);
    row.uint(record.last_change());
    Record { key: encode(&record.id), value: row.finish() }
}

/// How far an acceptor has got, without its entry.
struct Position {
    generation: Generation,
    promised: Option<Ballot>,
    voted: Option<Ballot>,
    is_learned: bool,
}

impl Position {
    #[inline(always)] // It runs before and after every vote.
    fn of(held: &Held) -> Self {
        Self {
            generation: held.generation(),
            promised: held.promised(),
            voted: held.accepted().map(|(ballot, _)| ballot),
            is_learned: held.newest_learned().is_some(),
        }
    }
}

/// Converts a stored end of a lease to the one entry that end registers hold. Up to record format 2, each proposer put
/// its own request id there.
fn normalise_end(id: &KeyId, state: &mut AcceptorState) {
    if let AcceptorState::Accepted { entry, .. } | AcceptorState::Learned { entry } = state
        && id.is_in(ENDS)
    {
        *entry = Entry::of_end();
    }
}
