//! Watches of keys and prefixes (`docs/internals/protocol.md#watches`).
//!
//! A watcher asks with the state it knows, and is answered once this seat has learned of a later one. Then it asks again
//! with that. So a slow watcher skips states by itself, nothing queues up for it, and it can go on at any other seat.

use crate::codec::Reader;
use crate::replica::registers::{Records, Registers};
use crate::replica::runtime::{Context, Event, Origin, Page, Slot};
use crate::sorted::{Gather, Map, Set};
use crate::types::{Bucket, Incarnation, KeyId, Lease};
use crate::wire::{Change, Cursor, Outcome, Version};

/// The most keys on a page of changes.
const PAGE: usize = 1_000;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Watches {
    /// The watchers of single keys, with the version that each has seen. A watched key is pinned.
    keys: Map<Slot, Vec<(Origin, Version)>>,
    buckets: Map<Bucket, Map<Origin, Many>>,
    /// Sessions whose ends are waited for.
    monitored: Map<Incarnation, Set<Lease>>,
}

/// A watcher of many keys.
#[derive(Clone)]
struct Many {
    prefix: String,
    after: u64,
    /// Who has counted up to there.
    counted: Incarnation,
}

/// Who counts changes now: this start of this node, until names are forgotten. Cursors from before say nothing from then on.
fn counts(cx: &Context, registers: &Registers) -> Incarnation {
    let own = cx.me.incarnation();
    Incarnation { boot: own.boot.wrapping_add(registers.sweep.deletions() << 48), ..own }
}

/// The session whose end register this is.
fn monitored(id: &KeyId) -> Option<(Incarnation, Lease)> {
    let lease = Lease::of_end(id)?;
    lease.session().map(|session| (session.incarnation, lease))
}

impl Watches {
    /// Nodes whose ends are waited for.
    pub(crate) fn monitored_incarnations(&self) -> impl Iterator<Item = &Incarnation> {
        self.monitored.keys()
    }

    pub(crate) fn is_monitored(&self, incarnation: &Incarnation) -> bool {
        self.monitored.contains_key(incarnation)
    }

    pub(crate) fn monitored_sessions(&self, incarnation: &Incarnation) -> Vec<Lease> {
        self.monitored.get(incarnation).into_iter().flatten().cloned().gather()
    }

    /// A request waits for the first state of a key that comes after this one.
    pub(crate) fn watch(
        &mut self,
        cx: &mut Context,
        records: &mut Records,
        origin: Origin,
        id: &KeyId,
        after: Version,
    ) {
        if let Some((incarnation, lease)) = monitored(id) {
            self.monitored.entry(incarnation).or_default().insert(lease);
        }
        let slot = records.open(id);
        let watchers = self.keys.entry(slot).or_default();
        if watchers.is_empty() {
            records.pin(slot);
        }
        watchers.push((origin, after));
        self.notify(cx, records, slot);
    }

    /// A request waits for changes of a bucket's keys.
    pub(crate) fn watch_many(
        &mut self,
        cx: &mut Context,
        registers: &Registers,
        origin: Origin,
        bucket: &Bucket,
        prefix: String,
        after: Option<Cursor>,
    ) {
        // What another seat, or an earlier start of this one, has counted says nothing here.
        let (now, own) = (counts(cx, registers), cx.me.incarnation());
        let is_own = |of: Incarnation| (of.node, of.boot << 16) == (own.node, own.boot << 16);
        let after = after.filter(|Cursor { incarnation, number }| {
            let has_all =
                *incarnation == now || is_own(*incarnation) && *number >= registers.sweep.deleted_upto();
            has_all && *number <= registers.table.journal.last_change()
        });
        let counted = after.map_or(now, |cursor| cursor.incarnation);
        let after = after.map(|cursor| cursor.number);
        // What was to come in a list may have been forgotten since its last page.
        let first = after.is_none_or(|number| number < registers.sweep.deleted_upto());
        let after = after.unwrap_or(0);
        let many = Many { prefix, after, counted };
        self.buckets.entry(bucket.clone()).or_default().insert(origin, many);
        self.notify_of_many(cx, registers, bucket, origin, first);
    }

    /// A request for a key does not wait any more.
    pub(crate) fn forget(&mut self, records: &mut Records, id: &KeyId, origin: Origin) {
        if let Some(slot) = records.find(id)
            && let Some(watchers) = self.keys.get_mut(&slot)
        {
            watchers.retain(|(watcher, _)| *watcher != origin);
            self.release_if_unwatched(records, slot);
        }
    }

    fn release_if_unwatched(&mut self, records: &mut Records, slot: Slot) {
        if !self.keys.get(&slot).is_some_and(Vec::is_empty) {
            return;
        }
        if let Some((incarnation, lease)) = records.id(slot).and_then(monitored)
            && let Some(leases) = self.monitored.get_mut(&incarnation)
        {
            leases.remove(&lease);
            if leases.is_empty() {
                self.monitored.remove(&incarnation);
            }
        }
        self.keys.remove(&slot);
        records.unpin(slot);
        records.close(slot);
    }

    /// A request for a bucket's changes does not wait any more.
    pub(crate) fn forget_many(&mut self, bucket: &Bucket, origin: Origin) {
        if let Some(watchers) = self.buckets.get_mut(bucket) {
            watchers.remove(&origin);
            if watchers.is_empty() {
                self.buckets.remove(bucket);
            }
        }
    }

    /// Notifies the watchers of all keys that have changed since the last call.
    pub(crate) fn notify_all(&mut self, cx: &mut Context, registers: &mut Registers) {
        let (changed, mut buckets) = (registers.table.records.take_changed(), Vec::new());
        for slot in &changed {
            self.notify(cx, &mut registers.table.records, *slot);
            let Some(id) = registers.records().id(*slot).filter(|_| !self.buckets.is_empty()) else {
                continue;
            };
            let watched = self.buckets.keys().find(|bucket| id.is_in(bucket.name()));
            if let Some(bucket) = watched.filter(|bucket| !buckets.contains(*bucket)) {
                buckets.push(bucket.clone());
            }
        }
        for bucket in buckets {
            let watchers = self.buckets.get(&bucket).into_iter().flat_map(Map::keys);
            for origin in watchers.copied().gather() {
                self.notify_of_many(cx, registers, &bucket, origin, false);
            }
        }
        changed.into_iter().for_each(|slot| registers.table.records.close(slot));
    }

    /// Notifies those that wait for a later state of a key.
    fn notify(&mut self, cx: &mut Context, records: &mut Records, slot: Slot) {
        let Some(watchers) = self.keys.get_mut(&slot) else { return };
        let (version, entry) = records.state(slot);
        let generation = version.generation;
        for (origin, _) in watchers.extract_if(.., |(_, seen)| version > *seen) {
            let outcome = match entry.cloned() {
                Some(entry) => Outcome::Value { entry, generation, won: false },
                None => Outcome::Absent { generation },
            };
            cx.emit(Event::Answer(origin, outcome));
        }
        self.release_if_unwatched(records, slot);
    }

    /// Answers a watcher of many keys with a page, if there is anything on it, or if it must be told where it is.
    fn notify_of_many(
        &mut self,
        cx: &mut Context,
        registers: &Registers,
        bucket: &Bucket,
        origin: Origin,
        first: bool,
    ) {
        let Some(many) = self.buckets.get(bucket).and_then(|watchers| watchers.get(&origin)) else { return };
        let (items, number, more) = page(cx, registers, bucket, many);
        if items.is_empty() && !first {
            // So that what was looked at is not looked at again.
            if let Some(many) = self.buckets.get_mut(bucket).and_then(|watchers| watchers.get_mut(&origin)) {
                many.after = number;
            }
            return;
        }
        let cursor = Cursor { incarnation: many.counted, number };
        self.forget_many(bucket, origin);
        cx.emit(Event::Answer(origin, Outcome::Changes { cursor, items, more }));
    }
}

/// Changes that a watcher of many keys has not seen, up to which number they go, and whether there are more.
fn page(cx: &Context, registers: &Registers, bucket: &Bucket, many: &Many) -> (Vec<Change>, u64, bool) {
    let (mut items, mut page, mut upto) = (Vec::new(), Page::new(&cx.settings), many.after);
    for record in registers.table.journal.changed_after(registers.records(), many.after) {
        let id = record.id();
        if !id.is_in(bucket.name()) || !has_prefix(id.key(), &many.prefix) {
            continue;
        }
        let (version, entry) = registers.records().state_of(record);
        if items.len() == PAGE || !page.add(id.key(), entry) {
            return (items, upto, true);
        }
        upto = record.last_change();
        items.push(Change { key: id.to_key(), generation: version.generation, entry: entry.cloned() });
    }
    (items, registers.table.journal.last_change(), false)
}

/// Whether a key is a text that begins so.
pub(crate) fn has_prefix(key: &[u8], prefix: &str) -> bool {
    prefix.is_empty() || Reader::new(key).text().is_ok_and(|text| text.starts_with(prefix))
}
