//! Watches of keys and prefixes (`docs/internals/protocol.md#watches`).
//!
//! A watcher sends the version that it knows, and gets a reply once this seat has learned a later one. It then repeats
//! the request with that version. A slow watcher therefore skips states, nothing queues up for it, and it can continue
//! at any other seat.

use crate::codec::Reader;
use crate::replica::compat::client_lacks_swaps;
use crate::replica::registers::{Records, Registers};
use crate::replica::runtime::{Context, Event, Origin, Page, Slot};
use crate::sorted::{Gather, Map, Set};
use crate::types::{Bucket, Entry, Incarnation, KeyId, Lease};
use crate::wire::{Change, Cursor, Outcome, Version};

/// The maximum number of keys on a page of changes.
const MAX_PAGE_KEYS: usize = 1_000;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Watches {
    /// The watchers of single keys, with the version that each has seen. A watched key is pinned.
    keys: Map<Slot, Vec<(Origin, Seen)>>,
    buckets: Map<Bucket, Map<Origin, BucketWatcher>>,
    /// The sessions whose end registers are watched, by owner.
    monitored: Map<Incarnation, Set<Lease>>,
}

/// The state of a key that a watcher knows, in the order of states.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Seen {
    pub(crate) version: Version,
    /// `u64::MAX` for a watcher that does not follow revisions.
    pub(crate) revision: u64,
}

/// A watcher of the keys in one bucket that start with `prefix`.
#[derive(Clone)]
struct BucketWatcher {
    prefix: String,
    /// The number of the last change that the watcher has seen, or that does not concern it.
    after: u64,
    /// The numbering to which `after` belongs: see [`current_numbering`].
    numbering: Incarnation,
}

/// Identifies the current numbering of changes: this incarnation, with the number of compaction's deletions added to
/// the top 16 bits of `boot`. That distinguishes a cursor from before a deletion, which may have missed changes.
fn current_numbering(cx: &Context, registers: &Registers) -> Incarnation {
    let own = cx.me.incarnation();
    Incarnation { boot: own.boot.wrapping_add(registers.sweep.deletions() << 48), ..own }
}

/// The session whose end register this is.
fn monitored(id: &KeyId) -> Option<(Incarnation, Lease)> {
    let lease = Lease::of_end(id)?;
    lease.session().map(|session| (session.incarnation, lease))
}

impl Watches {
    /// The incarnations that own a session whose end is watched.
    pub(crate) fn monitored_incarnations(&self) -> impl Iterator<Item = &Incarnation> {
        self.monitored.keys()
    }

    pub(crate) fn is_monitored(&self, incarnation: &Incarnation) -> bool {
        self.monitored.contains_key(incarnation)
    }

    pub(crate) fn monitored_sessions(&self, incarnation: &Incarnation) -> Vec<Lease> {
        self.monitored.get(incarnation).into_iter().flatten().cloned().gather()
    }

    /// Answers `origin` as soon as the key has a version later than `after`.
    pub(crate) fn watch(
        &mut self,
        cx: &mut Context,
        records: &mut Records,
        origin: Origin,
        id: &KeyId,
        after: Seen,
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

    /// Answers `origin` with the changes after the cursor, as soon as there are any. Without a usable cursor it is
    /// answered at once, from the beginning.
    pub(crate) fn watch_many(
        &mut self,
        cx: &mut Context,
        registers: &Registers,
        origin: Origin,
        bucket: &Bucket,
        prefix: String,
        after: Option<Cursor>,
    ) {
        // A cursor from another seat, or from an earlier incarnation of this one, is meaningless here.
        let (now, own) = (current_numbering(cx, registers), cx.me.incarnation());
        let is_own = |of: Incarnation| (of.node, of.boot << 16) == (own.node, own.boot << 16);
        let after = after.filter(|Cursor { incarnation, number }| {
            let has_all =
                *incarnation == now || is_own(*incarnation) && *number >= registers.sweep.deleted_upto();
            has_all && *number <= registers.table.journal.last_change()
        });
        let numbering = after.map_or(now, |cursor| cursor.incarnation);
        let after = after.map(|cursor| cursor.number);
        // Compaction may have deleted the rest of a listing since its last page.
        let needs_cursor = after.is_none_or(|number| number < registers.sweep.deleted_upto());
        let after = after.unwrap_or(0);
        let watcher = BucketWatcher { prefix, after, numbering };
        self.buckets.entry(bucket.clone()).or_default().insert(origin, watcher);
        self.notify_bucket_watcher(cx, registers, bucket, origin, needs_cursor);
    }

    /// Removes a watcher of a key without answering it.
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

    /// Removes a watcher of a bucket without answering it.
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
        if changed.is_empty() {
            return;
        }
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
                self.notify_bucket_watcher(cx, registers, &bucket, origin, false);
            }
        }
        changed.into_iter().for_each(|slot| registers.table.records.close(slot));
    }

    /// Answers and removes the key's watchers that have not seen its current version.
    fn notify(&mut self, cx: &mut Context, records: &mut Records, slot: Slot) {
        let Some(watchers) = self.keys.get_mut(&slot) else { return };
        let (version, entry) = records.state(slot);
        let generation = version.generation;
        let revision = entry.filter(|_| cx.rules.watch_revisions()).map_or(0, Entry::revision);
        for (origin, _) in watchers.extract_if(.., |(_, seen)| Seen { version, revision } > *seen) {
            let outcome = match entry.cloned() {
                Some(entry) => Outcome::Value { entry, generation, won: false },
                None => Outcome::Absent { generation },
            };
            cx.emit(Event::Answer(origin, outcome));
        }
        if entry.is_some_and(Entry::is_mutable) {
            let would_miss_swaps = |(origin, seen): &mut (Origin, Seen)| {
                seen.version == version
                    && matches!(origin, Origin::Observer(link, _) if cx.lacks_swaps(*link))
            };
            for (origin, _) in watchers.extract_if(.., would_miss_swaps).gather() {
                cx.emit(Event::Answer(origin, client_lacks_swaps()));
            }
        }
        self.release_if_unwatched(records, slot);
    }

    /// Answers a bucket watcher with a page of changes. An empty page is sent only if the watcher needs a cursor.
    fn notify_bucket_watcher(
        &mut self,
        cx: &mut Context,
        registers: &Registers,
        bucket: &Bucket,
        origin: Origin,
        needs_cursor: bool,
    ) {
        let Some(watcher) = self.buckets.get(bucket).and_then(|watchers| watchers.get(&origin)) else {
            return;
        };
        let (items, number, more) = page(cx, registers, bucket, watcher);
        if items.is_empty() && !needs_cursor {
            // Avoids scanning the same changes again.
            if let Some(watcher) = self.buckets.get_mut(bucket).and_then(|watchers| watchers.get_mut(&origin))
            {
                watcher.after = number;
            }
            return;
        }
        let cursor = Cursor { incarnation: watcher.numbering, number };
        self.forget_many(bucket, origin);
        cx.emit(Event::Answer(origin, Outcome::Changes { cursor, items, more }));
    }
}

/// The next changes that a bucket watcher has not seen, the change number that they reach, and whether more follow.
fn page(
    cx: &Context,
    registers: &Registers,
    bucket: &Bucket,
    watcher: &BucketWatcher,
) -> (Vec<Change>, u64, bool) {
    let (mut items, mut page, mut upto) = (Vec::new(), Page::new(&cx.settings), watcher.after);
    for record in registers.records().changed_after(watcher.after) {
        let id = record.id();
        if !id.is_in(bucket.name()) || !has_prefix(id.key(), &watcher.prefix) {
            continue;
        }
        let (version, entry) = registers.records().state_of(record);
        if entry.is_none() && record.held().learned(version.generation).is_some() {
            continue; // A tombstone. The key changes again when its lease ends.
        }
        if items.len() == MAX_PAGE_KEYS || !page.add(id.key(), entry) {
            return (items, upto, true);
        }
        upto = record.last_change();
        items.push(Change { key: id.to_key(), generation: version.generation, entry: entry.cloned() });
    }
    (items, registers.table.journal.last_change(), false)
}

/// Whether an encoded key is a string that starts with `prefix`. The empty prefix matches keys of any type.
pub(crate) fn has_prefix(key: &[u8], prefix: &str) -> bool {
    prefix.is_empty() || Reader::new(key).text().is_ok_and(|text| text.starts_with(prefix))
}
