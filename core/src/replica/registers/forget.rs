//! Names that are forgotten (`docs/internals/protocol.md#compaction`).
//!
//! While this store votes, no key is vacant in a generation below the *floor*. So of a key that is vacant at the floor there is nothing to
//! remember: neither a record nor a row on disk.

use std::time::Duration;

use super::rows::leases_of;
use super::{Dirty, Held, KeyRecord, Registers};
use crate::codec::encode;
use crate::replica::runtime::{Context, Slot};
use crate::rules::Rules;
use crate::types::{Generation, KeyId};

/// How many keys are looked at at a time: a sixteenth of them, and at most so many, since calls wait for that.
const LEAST: usize = 1_024;
const MOST: usize = 32_768;

/// A round through all keys: it counts those whose names could be forgotten, and removes what says nothing any more.
#[derive(Clone, Default)]
pub(super) struct Sweep {
    place: usize,
    /// The number of the last change at a moment, and when that was.
    mark: (u64, Duration),
    /// Rows that have changed since this number are kept, so that those who watch many keys, and were away, hear of it.
    upto: u64,
    found: Vacant,
    /// The count of the last round.
    counted: usize,
    /// Keys that are vacant in this generation at most are forgotten.
    floor: Generation,
}

/// Vacant keys whose names could be forgotten.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Vacant {
    pub(crate) keys: usize,
    /// How many others there are.
    pub(crate) others: usize,
    /// The floor that this takes.
    pub(crate) floor: Generation,
}

impl KeyRecord {
    /// Whether the key is vacant, as far as is known here, and nobody waits for anything.
    fn is_idle(&self) -> bool {
        let nobody = self.attempt.is_none() && self.dependents().is_empty() && self.watchers().is_empty();
        nobody && self.dirty == Dirty::Clean && self.held.entry().is_none()
    }

    /// The floor from which on there is nothing to remember of a key that is vacant. What was promised holds for this epoch.
    fn forgotten_at(&self) -> Generation {
        let generation = self.held.generation();
        if self.held.promised().is_some() { generation.next() } else { generation }
    }
}

impl Registers {
    /// The generation of a key of which nothing is known here.
    pub(crate) fn floor_of(&self, id: &KeyId) -> Generation {
        if self.floor > Generation(0) && id.is_forgettable() { self.floor } else { Generation(0) }
    }

    /// The generation that a key is in, where those before this one are over.
    pub(crate) fn lifted(&self, slot: Slot, generation: Generation) -> Generation {
        match self.record(slot) {
            Some(record) if generation > record.held.generation() => {
                generation.max(self.floor_of(&record.id))
            }
            _ => generation,
        }
    }

    /// The generation that comes after one that is over.
    pub(super) fn next(&self, id: &KeyId, generation: Generation) -> Generation {
        generation.next().max(self.floor_of(id))
    }

    /// This store votes under a roster with this floor. It has learned all that was ever chosen below. So whatever else it has of a
    /// key there counts for nothing.
    pub(crate) fn raise(&mut self, rules: Rules, floor: Generation) {
        if floor <= self.floor {
            return;
        }
        self.floor = floor;
        for place in 0..self.records.len() {
            let slot = Slot::new(place);
            let Some(record) = self.record(slot).filter(|record| record.held.generation() < floor) else {
                continue;
            };
            let counts = match record.held.newest_learned() {
                Some(entry) => !self.is_over(entry) && rules.keep_entries_in_force(),
                None => record.held.is_unlearned() && !rules.raise_to_floor(),
            };
            if counts || !record.id.is_forgettable() {
                continue;
            }
            let leases = leases_of(record);
            if let Some(record) = self.record_mut(slot) {
                record.held = Held::Vacant(floor);
                if record.interest.is_some() {
                    self.changed.push(slot);
                }
            }
            self.bind(slot, &leases);
        }
    }

    /// Goes through some more keys. Returns what a round has counted, where it ends.
    pub(crate) fn sweep(&mut self, cx: &Context, latest: Generation, votes: bool) -> Option<Vacant> {
        let least = if votes { self.floor } else { latest };
        let least = if cx.rules.forget_at_floor() { least } else { Generation(u64::MAX) };
        self.sweep.floor = least;
        if self.sweep.place == 0 && cx.now >= self.sweep.mark.1.saturating_add(cx.settings.keep_names_for) {
            self.sweep.upto = self.sweep.mark.0;
            self.sweep.mark = (self.changes.last(), cx.now);
        }
        let first = self.sweep.place;
        let end = self.records.len().min(first + (self.records.len() / 16).clamp(LEAST, MOST));
        for slot in (first..end).map(Slot::new) {
            let Some(record) = self.record(slot).filter(|record| record.id.is_forgettable()) else {
                continue;
            };
            let floor = record.forgotten_at();
            if !record.is_idle() {
                self.sweep.found.others += 1;
            } else if floor > least {
                self.sweep.found.keys += 1;
                self.sweep.found.floor = self.sweep.found.floor.max(floor);
            } else if record.change <= self.sweep.upto {
                self.forgotten.push(slot);
                self.lazy_since.get_or_insert(cx.now);
            }
        }
        self.sweep.place = end;
        if end < self.records.len() {
            return None;
        }
        self.sweep.place = 0;
        self.sweep.counted = self.sweep.found.keys;
        Some(std::mem::take(&mut self.sweep.found))
    }

    /// How many vacant keys the last round has counted whose names could be forgotten.
    pub(crate) fn vacant(&self) -> usize {
        self.sweep.counted
    }

    /// Forgets the names that were found, and gives the keys of their rows. Whether changes were forgotten with them is said, too.
    pub(super) fn forget(&mut self) -> (Vec<Vec<u8>>, bool) {
        let (mut removes, mut changes) = (Vec::new(), false);
        for slot in std::mem::take(&mut self.forgotten) {
            let Some(record) = self.record(slot).filter(|record| record.is_idle()) else { continue };
            if record.forgotten_at() > self.sweep.floor {
                continue;
            }
            removes.push(encode(&record.id));
            if record.change > 0 {
                changes = true;
                self.changes.forget();
                if self.forgotten_upto < self.sweep.upto {
                    self.forgotten_upto = self.sweep.upto;
                    self.times_forgotten += 1;
                }
            }
            let has_floor = self.sweep.floor <= self.floor;
            if let Some(record) = self.record_mut(slot) {
                record.change = 0;
                if !has_floor {
                    record.held = Held::Nothing;
                }
            }
            self.close(slot);
        }
        (removes, changes)
    }

    /// Up to which number changes may have been forgotten.
    pub(crate) fn forgotten_upto(&self) -> u64 {
        self.forgotten_upto
    }

    /// How often that number has grown.
    pub(crate) fn times_forgotten(&self) -> u64 {
        self.times_forgotten
    }
}
