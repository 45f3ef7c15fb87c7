//! Watches of keys and prefixes.
//!
//! A watcher sends the version that it knows, and gets a reply once this seat has learned a later one. It then repeats
//! the request with that version. A slow watcher therefore skips states, nothing queues up for it, and it can continue
//! at any other seat.
//!
//! Observers move a watch every 10 s in case its seat is cut off. A watcher may briefly see an entry whose lease had
//! already ended. On a native node, watchers that know the same state of a key share one request, which counts once
//! towards `max_requests`.
//!
//! In one cycle, a seat sends watchers of keys about 1 MiB. Prefix watches and listings get as much, or visit about
//! 8,000 keys. The rest follows in later cycles, so votes never wait long.
// See `docs/internals/protocol.md#watches`.

use super::walks::{CYCLE_BUDGET, VISIT, Walks};
use crate::replica::durability::CatchUp;
use crate::replica::peers::Electorate;
use crate::replica::registers::{Records, Registers};
use crate::replica::runtime::{Context, Event, Origin, Slot, Timer};
use crate::replica::time::constants::watches::NEXT_CYCLE;
use crate::sorted::{Gather, Map, Set};
use crate::types::{Entry, Incarnation, KeyId, Lease};
use crate::wire::{Outcome, Version};

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Watches {
    /// The watchers of single keys, with the version that each has seen. A watched key is pinned.
    keys: Map<Slot, Vec<(Origin, Seen)>>,
    /// The keys whose watchers a cycle had no budget for, oldest first. A slot can be stale.
    postponed: Vec<Slot>,
    pub(crate) walks: Walks,
    /// What single keys, and what walks, have used of their budgets in this cycle.
    spent: usize,
    walked: usize,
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
        let newest = watchers.len();
        watchers.push((origin, after));
        self.notify(cx, records, slot, newest);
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

    pub(crate) fn end_cycle(&mut self) {
        (self.spent, self.walked) = (0, 0);
    }

    /// Notifies the watchers of the keys that have changed, as far as the cycle's budget goes.
    pub(crate) fn notify_all(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        catch_up: &CatchUp,
    ) {
        while self.spent < CYCLE_BUDGET && !self.postponed.is_empty() {
            let slot = self.postponed.remove(0);
            self.notify(cx, &mut registers.table.records, slot, 0);
        }
        let changed = registers.table.records.take_changed();
        if !changed.is_empty() {
            self.walks.record_changes(registers, &changed);
            changed.iter().for_each(|slot| self.notify(cx, &mut registers.table.records, *slot, 0));
            changed.into_iter().for_each(|slot| registers.table.records.close(slot));
        }
        if self.walks.has_due || self.walks.syncs.is_busy() {
            self.walks.advance(cx, electorate, registers, catch_up, &mut self.walked);
        }
        if self.walks.has_due || !self.postponed.is_empty() {
            cx.timers.set(cx.after(NEXT_CYCLE), Timer::Watches);
        }
    }

    /// Answers and removes the key's watchers, from index `first` on, that have not seen its current version.
    fn notify(&mut self, cx: &mut Context, records: &mut Records, slot: Slot, first: usize) {
        let Some(watchers) = self.keys.get_mut(&slot) else { return };
        let (version, entry) = records.state(slot);
        let generation = version.generation;
        let revision = entry.filter(|_| cx.rules.watch_revisions()).map_or(0, Entry::revision);
        let mut is_postponed = false;
        for (origin, seen) in watchers.split_off(first) {
            let link = if let Origin::Observer(link, _) = origin { Some(link) } else { None };
            let is_news = Seen { version, revision } > seen;
            if is_news && self.spent < CYCLE_BUDGET {
                // This node's own watchers share the value.
                self.spent += VISIT + link.and(entry).map_or(0, |entry| entry.value.cbor().len());
                let outcome = match entry.cloned() {
                    Some(entry) => Outcome::Value { entry, generation, won: false },
                    None => Outcome::Absent { generation },
                };
                cx.emit(Event::Answer(origin, outcome));
            } else {
                is_postponed |= is_news;
                watchers.push((origin, seen));
            }
        }
        if is_postponed && !self.postponed.contains(&slot) {
            self.postponed.push(slot);
        }
        self.release_if_unwatched(records, slot);
    }
}
