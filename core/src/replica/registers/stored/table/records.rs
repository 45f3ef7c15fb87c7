//! The in-memory record of each key, and all questions that can be answered from records alone.

use super::additions::Additions;
use super::changes::Changes;
use super::cut::Cut;
use super::held::Held;
use super::index::Index;
use super::marks::Marks;
use super::order::{Order, Selection};
use super::slab::Slab;
use crate::codec::encode;
use crate::paxos::Acceptor;
use crate::replica::policy::size::Size;
use crate::replica::registers::expected;
use crate::replica::runtime::{Slot, take_list};
use crate::rules::Rules;
use crate::sorted::{Gather, sort_by};
use crate::types::{
    Bootstrap, Bucket, ENDS, Entry, Generation, Key, KeyId, Lease, Register, SESSIONS, SavedKey, Seat,
    home_of,
};
use crate::wire::Version;

/// What this store knows of one key.
#[derive(Clone)]
pub(crate) struct KeyRecord {
    pub(super) id: KeyId,
    /// The seat that may propose in round 0, while the cluster has `seats` seats.
    home: Seat,
    seats: u8,
    pub(super) held: Held,
    /// The number of the key's last change, or 0 if it has none.
    change: u64,
    pub(super) dirty: Dirty,
    /// The number of components that refer to this record's slot. The slot is not reused while there are any.
    pins: u8,
    /// Its share of the store's size, in bytes. 0 until it has had an entry or a generation of its own.
    pub(super) size: u32,
}

/// Whether a record has changed since it was last in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dirty {
    Clean,
    /// The change can wait for a later batch. If a crash loses it, it is learned again.
    Lazy,
    Urgent,
}

impl KeyRecord {
    pub(crate) fn id(&self) -> &KeyId {
        &self.id
    }

    pub(crate) fn held(&self) -> &Held {
        &self.held
    }

    pub(crate) fn last_change(&self) -> u64 {
        self.change
    }

    pub(crate) fn size(&self) -> u32 {
        self.size
    }

    pub(crate) fn is_urgent(&self) -> bool {
        self.dirty == Dirty::Urgent
    }

    /// The register of the newest generation that the acceptor knows.
    pub(crate) fn register(&self) -> Register {
        Register { id: self.id.clone(), generation: self.held.generation() }
    }

    /// Whether this register decides the next roster. No pause waits for it: a roster can stay undecided for ever, and
    /// then a backup is the only way out.
    pub(crate) fn is_roster(&self) -> bool {
        Bootstrap::ends_epoch(&self.id).is_some()
    }

    /// Whether this key's ballots go on during a pause: those for a roster, and for the revisions of a TTL session. A
    /// vote for another TTL may have been acknowledged, so a backup has to wait for it.
    pub(crate) fn ignores_pause(&self) -> bool {
        let changes_ttl = |state: &Entry| {
            let vote = self.held.accepted().filter(|_| Rules::of_thread().drains_await_ttl_changes());
            vote.is_some_and(|(_, vote)| vote.erased_lease().is_none() && vote.value != state.value)
        };
        self.is_roster()
            || self.id.is_in(SESSIONS) && self.held.newest_learned().is_some_and(|state| !changes_ttl(state))
    }

    /// Whether no component refers to the record, and it has no unwritten change.
    pub(crate) fn is_unused(&self) -> bool {
        self.pins == 0 && self.dirty == Dirty::Clean
    }

    pub(crate) fn is_pinned(&self) -> bool {
        self.pins > 0
    }

    /// Whether it has a vote or a pin.
    pub(super) fn is_active(&self) -> bool {
        self.is_pinned() || self.held.is_unlearned()
    }

    /// Whether this is the end register of a lease that has ended. The lease's bit holds the same information.
    pub(super) fn is_end_learned(&self) -> bool {
        self.id.is_in(ENDS) && self.held.newest_learned().is_some()
    }

    /// The leases of the accepted or learned entry.
    #[inline]
    pub(super) fn leases(&self) -> &[Lease] {
        self.held.entry().map_or(&[], |entry| &entry.leases)
    }
}

/// The records of all keys, by slot.
#[derive(Clone)]
pub(crate) struct Records {
    pub(super) slots: Slab<KeyRecord>,
    index: Index,
    order: Order,
    changes: Changes,
    pub(crate) additions: Additions,
    /// Includes every record with a vote or a pin.
    pub(super) active: Marks,
    /// The cluster's size, which determines each key's home seat.
    seats: u8,
    /// While this store votes, no key is vacant in a generation below this.
    pub(super) floor: Generation,
    /// The records that have had an entry below the floor, and so were not deleted since its generation.
    pub(super) survivors: Marks,
    /// How many levels of pages of ended leases are in use.
    pub(super) levels: u32,
    /// Keys whose state may have changed since watchers were last notified.
    pub(super) changed: Vec<Slot>,
    pub(crate) size: Size,
    /// Of the sessions' records that have a size, those that count as part of a key.
    pub(super) key_sessions: Marks,
    /// The views of the backups in progress.
    pub(crate) cuts: Vec<Cut>,
}

impl Records {
    pub(super) fn new(seats: u8) -> Self {
        let (slots, index, order, changes) =
            (Slab::new(), Index::new(0), Order::default(), Changes::default());
        Self {
            slots,
            index,
            order,
            changes,
            additions: Additions::default(),
            active: Marks::default(),
            seats,
            floor: Generation(0),
            survivors: Marks::default(),
            levels: 1,
            changed: Vec::new(),
            size: Size::EMPTY,
            key_sessions: Marks::default(),
            cuts: Vec::new(),
        }
    }

    /// Seeds the hash of the keys. Call this before adding any.
    pub(crate) fn seed_index(&mut self, entropy: u64) {
        debug_assert!(self.slots().next().is_none(), "the new index would lack the existing keys");
        self.index = Index::new(entropy);
    }

    /// Adds a row from disk. Its change is not listed until [`sort_changes`](Self::sort_changes).
    pub(super) fn load(&mut self, id: &KeyId, held: Held, change: u64) {
        held.newest_learned().into_iter().for_each(|entry| self.size.record_learned(id, entry));
        let slot = self.open(id);
        if let Some(record) = self.opened_mut(slot) {
            (record.held, record.change) = (held, change);
        }
        self.recount(slot);
    }

    /// Lists the changes of all loaded rows, and returns the highest number.
    pub(super) fn sort_changes(&mut self) -> u64 {
        let mut all =
            self.slots().map(|slot| (self.change_of(slot), slot)).filter(|(number, _)| *number > 0).gather();
        sort_by(&mut all, Ord::cmp);
        all.iter().for_each(|(number, slot)| self.changes.push(*number, *slot));
        all.last().map_or(0, |(number, _)| *number)
    }

    fn change_of(&self, slot: Slot) -> u64 {
        self.get(slot).map_or(0, |record| record.change)
    }

    /// Moves a key to the end of the list of changes. Number 0 takes it off the list. Returns its previous number.
    pub(super) fn set_change(&mut self, slot: Slot, number: u64) -> u64 {
        let Some(record) = self.opened_mut(slot) else { return 0 };
        let before = std::mem::replace(&mut record.change, number);
        self.changes.remove(before, slot);
        if number > 0 {
            self.changes.push(number, slot);
        }
        before
    }

    /// The records whose last change is after `number`, in the order of these changes.
    pub(crate) fn changed_after(&self, number: u64) -> impl Iterator<Item = &KeyRecord> {
        self.changes.after(number, |slot| self.change_of(slot)).filter_map(|slot| self.opened(slot))
    }

    /// The flagged leases of a user's or a lock's entry, whose ends have to precede its next revision.
    pub(crate) fn ending(&self, rules: Rules, id: &KeyId, entry: &Entry) -> Vec<Lease> {
        // This check overlaps with two rules, and must not hide their absence from the mutation tests.
        let applies = id.can_be_mutable()
            && !entry.is_tombstone()
            && rules.swap_must_be_in_force()
            && rules.leases_by_revision();
        if applies { self.flagged(rules, &entry.leases) } else { Vec::new() }
    }

    /// Sets the cluster's size, and with it each key's home seat.
    pub(crate) fn resize(&mut self, seats: u8) {
        self.seats = seats;
    }

    /// The seat that may propose in round 0.
    pub(crate) fn home(&self, record: &KeyRecord) -> Seat {
        if record.seats == self.seats { record.home } else { home_of(record.id.fnv(), self.seats) }
    }

    pub(crate) fn find(&self, id: &KeyId) -> Option<Slot> {
        self.find_hashed(self.index.hash(id.bytes()), id.bytes())
    }

    /// Like [`by_id`](Self::by_id), without allocating an ID.
    pub(super) fn by_parts(&self, bucket: &str, key: &[u8]) -> Option<&KeyRecord> {
        self.get(KeyId::with_bytes(bucket, key, |id| self.find_hashed(self.index.hash(id), id))?)
    }

    fn find_hashed(&self, hash: u32, id: &[u8]) -> Option<Slot> {
        self.index.find(hash, |slot| self.id(slot).is_some_and(|own| own.bytes() == id))
    }

    /// Returns a key's slot, and creates its record if there is none. The caller must [close](Self::close) it.
    pub(crate) fn open(&mut self, id: &KeyId) -> Slot {
        let hash = self.index.hash(id.bytes());
        self.find_hashed(hash, id.bytes())
            .inspect(|slot| self.move_to_floor(*slot))
            .unwrap_or_else(|| self.add(id, hash))
    }

    /// The acceptor's state for a key that has no record.
    fn implicit_state(&self, id: &KeyId) -> Held {
        if Lease::of_end(id).is_some_and(|lease| self.has_ended(&lease)) {
            return Held::once(Entry::of_end());
        }
        Held::vacant(self.floor_of(id))
    }

    fn add(&mut self, id: &KeyId, hash: u32) -> Slot {
        let (home, held) = (home_of(id.fnv(), self.seats), self.implicit_state(id));
        let slot = self.slots.insert(KeyRecord {
            id: id.clone(),
            home,
            seats: self.seats,
            held,
            change: 0,
            dirty: Dirty::Clean,
            pins: 0,
            size: 0,
        });
        self.index.insert(hash, slot);
        self.additions.record(slot);
        self.order.insert(id, slot, |slot| self.slots.get(slot).map(KeyRecord::id));
        slot
    }

    /// Frees a record that is unused and holds only the implicit state. Reading an absent key so takes no memory.
    pub(crate) fn close(&mut self, slot: Slot) {
        let Some(record) = self.get(slot).filter(|record| record.is_unused()) else { return };
        let is_implicit = match record.is_end_learned() {
            true => !self.changed.iter().rev().any(|other| *other == slot), // Watchers are notified first.
            false => record.change == 0 && record.held.is_vacant_at(self.floor_of(&record.id)),
        };
        if !is_implicit {
            return;
        }
        self.uncount(slot);
        if let Some(record) = self.slots.remove(slot) {
            self.index.remove(self.index.hash(record.id.bytes()), slot);
            self.order.remove(&record.id, slot);
            self.changes.remove(record.change, slot);
            if self.survivors.contains(slot) {
                self.survivors.set(slot, false);
            }
        }
    }

    /// Keeps an open record in its slot until [`unpin`](Self::unpin). Each component pins a record at most once.
    pub(crate) fn pin(&mut self, slot: Slot) {
        if let Some(record) = expected(self.slots.get_mut(slot)) {
            record.pins += 1;
        }
        self.active.set(slot, true);
    }

    /// Undoes [`pin`](Self::pin). The record stays open.
    pub(crate) fn unpin(&mut self, slot: Slot) {
        if let Some(record) = expected(self.slots.get_mut(slot)) {
            record.pins -= 1;
        }
        self.mark_if_active(slot);
    }

    pub(crate) fn get(&self, slot: Slot) -> Option<&KeyRecord> {
        self.slots.get(slot)
    }

    #[track_caller]
    pub(crate) fn opened(&self, slot: Slot) -> Option<&KeyRecord> {
        expected(self.get(slot))
    }

    /// Every change of a key's state must go through this, so that backups keep the old one.
    #[track_caller]
    pub(super) fn opened_mut(&mut self, slot: Slot) -> Option<&mut KeyRecord> {
        let record = expected(self.slots.get_mut(slot))?;
        self.cuts.iter_mut().for_each(|cut| cut.keep(&record.id, &record.held, record.change));
        Some(record)
    }

    pub(crate) fn by_id(&self, id: &KeyId) -> Option<&KeyRecord> {
        self.get(self.find(id)?)
    }

    pub(crate) fn id(&self, slot: Slot) -> Option<&KeyId> {
        self.get(slot).map(|record| &record.id)
    }

    /// All records, in listing order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Slot, &KeyRecord)> {
        let first = KeyId::new(Bucket::default(), Key::from_canonical(Vec::new()));
        self.keys_from(first).filter_map(|(_, slot)| Some((slot, self.get(slot)?)))
    }

    /// The keys from `first` onwards, in listing order.
    pub(crate) fn keys_from(&self, first: KeyId) -> impl Iterator<Item = (&KeyId, Slot)> {
        self.order.from(first, |slot| self.id(slot))
    }

    /// The wanted keys from `first` onwards, up to the end of its group.
    pub(crate) fn select(&self, first: &KeyId, is_wanted: impl Fn(&KeyId) -> bool) -> Selection<'_> {
        self.order.select(first.clone(), &|slot| self.id(slot).filter(|id| is_wanted(id) && *id >= first))
    }

    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }

    /// The number of slots, including free ones.
    pub(crate) fn capacity(&self) -> usize {
        self.slots.capacity()
    }

    /// All slots, including free ones.
    pub(super) fn slots(&self) -> impl Iterator<Item = Slot> + use<> {
        (0..self.capacity()).map(Slot::new)
    }

    /// Takes the keys whose state may have changed since the last call.
    pub(crate) fn take_changed(&mut self) -> Vec<Slot> {
        take_list(&mut self.changed)
    }

    /// The newest generation of a key that this store knows.
    pub(crate) fn generation(&self, slot: Slot) -> Generation {
        self.get(slot).map_or(Generation(0), |record| self.generation_of(record))
    }

    pub(crate) fn floor(&self) -> Generation {
        self.floor
    }

    /// The generation of a key that has no record.
    pub(crate) fn floor_of(&self, id: &KeyId) -> Generation {
        if self.floor > Generation(0) && id.is_forgettable() { self.floor } else { Generation(0) }
    }

    /// The generation that a key enters once all generations before `generation` are over: it skips to the floor.
    pub(crate) fn lifted(&self, slot: Slot, generation: Generation) -> Generation {
        match self.get(slot) {
            Some(record) if generation > record.held.generation() => {
                generation.max(self.floor_of(&record.id))
            }
            _ => generation,
        }
    }

    /// The generation that follows one that is over.
    pub(crate) fn next_generation(&self, id: &KeyId, generation: Generation) -> Generation {
        generation.next().max(self.floor_of(id))
    }

    /// A key's version and entry, as far as this store has learned.
    pub(crate) fn state(&self, slot: Slot) -> (Version, Option<&Entry>) {
        self.get(slot).map_or_else(Default::default, |record| self.state_of(record))
    }

    pub(crate) fn state_of<'a>(&self, record: &'a KeyRecord) -> (Version, Option<&'a Entry>) {
        let generation = self.generation_of(record);
        match record.held.newest_learned() {
            Some(entry) if self.is_expired(entry) => {
                (Version { generation: self.next_generation(&record.id, generation), valued: false }, None)
            }
            // The value is gone, but the vacancy must not show before the lease has ended. So this is an outdated
            // state.
            Some(entry) if entry.is_tombstone() => (Version { generation, valued: false }, None),
            entry => (Version { generation, valued: entry.is_some() }, entry),
        }
    }

    /// The entry that is known to be chosen in a generation.
    pub(crate) fn learned(&self, slot: Slot, generation: Generation) -> Option<&Entry> {
        self.get(slot)?.held.learned(generation)
    }

    /// The learned entry of a key that has only generation 0, such as a roster or a page of ended leases.
    pub(crate) fn learned_once(&self, id: &KeyId) -> Option<&Entry> {
        self.by_id(id)?.held.learned(Generation(0))
    }

    /// Whether this store has learned at least this revision of a register's entry, or that its generation is over.
    ///
    /// The vacant row of an obsolete key counts as known, or seats would fetch it from each other whenever it expires.
    pub(crate) fn knows(&self, register: &Register, revision: u64) -> bool {
        let is_known = match self.by_id(&register.id) {
            Some(record) => {
                record.held.knows(register.generation, revision)
                    || self.generation_of(record) > register.generation
            }
            None => revision == u64::MAX && self.is_obsolete(&register.id),
        };
        is_known || self.covering_roster(&register.id).is_some()
    }

    /// Whether a key has an accepted or learned entry.
    pub(crate) fn has_entry(&self, id: &KeyId) -> bool {
        self.by_id(id).is_some_and(|record| record.held.entry().is_some())
    }

    /// The acceptor's state for a key, unless it is the initial one.
    pub(crate) fn acceptor(&self, id: &KeyId) -> Option<Acceptor> {
        let record = self.by_id(id).filter(|record| !record.held.is_vacant_at(Generation(0)))?;
        Some(record.held.to_acceptor())
    }

    /// Whether nothing that is ever chosen for a key can matter: all its entries have a lease that has ended, or it is
    /// a slot of an open barrier. Its vacant row then needs no floor.
    pub(crate) fn is_obsolete(&self, id: &KeyId) -> bool {
        id.own_lease().is_some_and(|lease| self.has_ended(&lease))
            || id.barrier().is_some_and(|opened| self.learned_once(&opened).is_some())
    }

    /// Whether one of an entry's leases is known to have ended.
    pub(crate) fn is_expired(&self, entry: &Entry) -> bool {
        entry.leases.iter().any(|lease| self.has_ended(lease))
    }

    /// Whether a record's learned entry has a lease that is known to have ended.
    pub(super) fn has_expired_value(&self, record: &KeyRecord) -> bool {
        record.held.newest_learned().is_some_and(|entry| self.is_expired(entry))
    }

    /// Whether the acceptor flags a lease in its replies: it has learned or only accepted the lease's end.
    pub(crate) fn flags(&self, rules: Rules, lease: &Lease) -> bool {
        let is_accepted =
            || self.by_parts(ENDS, &encode(lease)).is_some_and(|record| record.held.is_unlearned());
        self.has_ended(lease) || rules.flag_when_accepted() && is_accepted()
    }

    pub(crate) fn flagged(&self, rules: Rules, leases: &[Lease]) -> Vec<Lease> {
        leases.iter().filter(|lease| self.flags(rules, lease)).cloned().gather()
    }

    /// The lease whose end a register decides, if it is an end register.
    pub(crate) fn lease_of_end(&self, slot: Slot) -> Option<Lease> {
        Lease::of_end(self.id(slot).filter(|id| id.is_system())?)
    }

    /// The keys above `after` in listing order, each with its record in a backup, if it has one.
    pub(crate) fn saved_keys<'a>(
        &'a self,
        cut: &'a Cut,
        after: &'a KeyId,
        is_in_use: impl Fn(&Lease) -> bool,
    ) -> impl Iterator<Item = (&'a KeyId, Option<SavedKey>)> {
        let records = self
            .keys_from(after.clone())
            .filter_map(move |(id, slot)| self.get(slot).filter(|_| id != after));
        cut.merge(
            after,
            records.map(|record| (&record.id, &record.held, record.change)),
            is_in_use,
            |lease| self.has_ended(lease),
        )
    }

    /// Makes the backups in progress ignore the end of a lease, unless that is already learned.
    pub(super) fn keep_in_force(&mut self, lease: &Lease) {
        if !self.cuts.is_empty() && !self.has_ended(lease) {
            self.cuts.iter_mut().for_each(|cut| cut.keep_in_force(lease));
        }
    }

    pub(crate) fn drop_cut(&mut self, number: u64) {
        self.cuts.retain(|cut| cut.number != number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sorted::Map;

    #[test]
    fn finds_and_lists_keys_while_the_table_grows_and_shrinks() {
        let id = |n: usize| {
            let key = (n * 7_919 % 20_011, "x".repeat(n % 30));
            KeyId::new(Bucket::default(), Key::new(&key).unwrap())
        };
        let (mut records, mut model) = (Records::new(3), Map::new());
        for (added, kept_one_in) in [(20_000, 2), (0, 1_000), (5_000, 3)] {
            model.extend((0..added).map(|n| (id(n), records.open(&id(n)))));
            model.retain(|_, slot: &mut Slot| {
                let is_kept = slot.place().is_multiple_of(kept_one_in);
                if !is_kept {
                    records.close(*slot);
                }
                is_kept
            });
            assert_eq!((records.len(), records.capacity()), (model.len(), 20_000));
            assert!((0..20_000).map(id).all(|id| records.find(&id) == model.get(&id).copied()));
            assert!(records.iter().map(|(_, record)| record.id()).eq(model.keys()));
            for first in (0..100).map(id) {
                let listed = records.keys_from(first.clone()).map(|(id, _)| id);
                assert!(listed.take(200).eq(model.range(first..).map(|(id, _)| id).take(200)));
            }
        }
    }
}
