//! Watches of keys and prefixes (`docs/internals/protocol.md#watches`).
//!
//! A watcher asks with the state it knows, and is answered once this seat has learned of a later one. Then it asks again
//! with that. So a slow watcher skips states by itself, nothing queues up for it, and it can go on at any other seat.

use crate::codec::Reader;
use crate::replica::registers::Registers;
use crate::replica::runtime::{Context, Event, Origin, Page, Slot};
use crate::sorted::{Gather, Map, Set};
use crate::types::{Bucket, Incarnation, KeyId, Lease};
use crate::wire::{Change, Cursor, Outcome, Version};

/// The most keys on a page of changes.
const PAGE: usize = 1_000;

/// See the [module](self). Watchers of one key are with that key, in [`Registers`].
#[derive(Clone, Default)]
pub(crate) struct Watches {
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
    Incarnation { boot: own.boot.wrapping_add(registers.times_forgotten() << 48), ..own }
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
        registers: &mut Registers,
        origin: Origin,
        id: &KeyId,
        after: Version,
    ) {
        if let Some((incarnation, lease)) = monitored(id) {
            self.monitored.entry(incarnation).or_default().insert(lease);
        }
        let slot = registers.open(id);
        registers.watch(slot, origin, after);
        self.notify(cx, registers, slot);
    }

    /// A request waits for changes of a bucket's keys.
    pub(crate) fn watch_many(
        &mut self,
        cx: &mut Context,
        registers: &Registers,
        origin: Origin,
        (bucket, prefix): (&Bucket, String),
        after: Option<Cursor>,
    ) {
        // What another seat, or an earlier start of this one, has counted says nothing here.
        let (now, own) = (counts(cx, registers), cx.me.incarnation());
        let is_own = |of: Incarnation| (of.node, of.boot << 16) == (own.node, own.boot << 16);
        let after = after.filter(|Cursor { incarnation, number }| {
            let has_all =
                *incarnation == now || is_own(*incarnation) && *number >= registers.forgotten_upto();
            has_all && *number <= registers.last_change()
        });
        let counted = after.map_or(now, |cursor| cursor.incarnation);
        let after = after.map(|cursor| cursor.number);
        // What was to come in a list may have been forgotten since its last page.
        let first = after.is_none_or(|number| number < registers.forgotten_upto());
        let after = after.unwrap_or(0);
        let many = Many { prefix, after, counted };
        self.buckets.entry(bucket.clone()).or_default().insert(origin, many);
        self.notify_of_many(cx, registers, bucket, origin, first);
    }

    /// A request for a key does not wait any more.
    pub(crate) fn forget(&mut self, registers: &Registers, id: &KeyId) {
        if let Some((incarnation, lease)) = monitored(id)
            && !registers.is_watched(id)
            && let Some(leases) = self.monitored.get_mut(&incarnation)
        {
            leases.remove(&lease);
            if leases.is_empty() {
                self.monitored.remove(&incarnation);
            }
        }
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

    /// Notifies those that wait for changes of these keys.
    pub(crate) fn notify_all(&mut self, cx: &mut Context, registers: &mut Registers, changed: &[Slot]) {
        let mut buckets = Vec::new();
        for slot in changed {
            self.notify(cx, registers, *slot);
            let Some(id) = registers.id(*slot).filter(|_| !self.buckets.is_empty()) else { continue };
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
    }

    /// Notifies those that wait for a later state of a key.
    fn notify(&mut self, cx: &mut Context, registers: &mut Registers, slot: Slot) {
        let due = registers.take_watchers(slot);
        if due.is_empty() {
            return;
        }
        let (Version { generation, .. }, entry) = registers.state(slot);
        let outcome = match entry.cloned() {
            Some(entry) => Outcome::Value { entry, generation, won: false },
            None => Outcome::Absent { generation },
        };
        for origin in due {
            cx.emit(Event::Answer(origin, outcome.clone()));
        }
        if let Some(id) = registers.id(slot).cloned() {
            self.forget(registers, &id);
        }
        registers.close(slot);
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
    for (number, id, version, entry) in registers.states_after(many.after) {
        if !id.is_in(bucket.name()) || !has_prefix(id.key(), &many.prefix) {
            continue;
        }
        if items.len() == PAGE || !page.add(id.key(), entry) {
            return (items, upto, true);
        }
        upto = number;
        items.push(Change { key: id.to_key(), generation: version.generation, entry: entry.cloned() });
    }
    (items, registers.last_change(), false)
}

/// Whether a key is a text that begins so.
pub(crate) fn has_prefix(key: &[u8], prefix: &str) -> bool {
    prefix.is_empty() || Reader::new(key).text().is_ok_and(|text| text.starts_with(prefix))
}
