//! The background scan for vacant keys.
//!
//! While this store votes, no key is vacant in a generation below the *floor*. So a key that is vacant at the floor
//! needs neither a record nor a row. The sweep deletes such keys, and counts those that a higher floor would free.
// See `docs/internals/protocol.md#compaction`.

use std::time::Duration;

use super::table::{KEYS_PER_BATCH, KeyRecord, Table, Writes, last_change_key};
use crate::codec::encode;
use crate::replica::policy::timeouts;
use crate::replica::runtime::{Context, Slot};
use crate::rules::Rules;
use crate::storage::Record;
use crate::types::{CounterUse, Generation};

/// One step scans a sixteenth of all slots, within these limits. Requests wait while it runs.
const MIN_STEP: usize = 1_024;
const MAX_STEP: usize = 65_536;

/// The floor exceeds the tickets of a disused counter by this much, because exclusive requests take more until it ends.
const SPARE_TICKETS: u64 = 10_000;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Sweep {
    /// The next slot to scan.
    position: usize,
    /// The number of the last change at the time `marked_at`. It becomes `keep_after` one retention period later.
    mark: u64,
    marked_at: Duration,
    /// Rows with later changes are kept, so that a bucket watcher that was away still sees them.
    keep_after: u64,
    /// Keys that are vacant at or below this generation are deleted.
    floor: Generation,
    /// The count of the pass in progress.
    counting: Vacant,
    /// [`Vacant::keys`] of the last complete pass.
    counted: usize,
    /// The size of all vacant keys in the pass in progress.
    bytes: u64,
    /// Whether the last complete pass found that vacant keys take space which the quota cannot spare.
    pub(crate) is_urgent: bool,
    /// Keys to delete in the next batches.
    found: Vec<Slot>,
    /// Changes up to this number may have been deleted.
    deleted_upto: u64,
    /// How often `deleted_upto` has grown, modulo 2¹⁶.
    deletions: u16,
}

/// The result of one pass over all keys.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Vacant {
    /// Vacant keys that a higher floor would free.
    pub(crate) keys: usize,
    /// Keys that are in use.
    pub(crate) others: usize,
    /// The floor that frees all of `keys`.
    pub(crate) floor: Generation,
    /// Whether one of `keys` is the counter of a lock that is no longer shared, and slows its exclusive requests.
    pub(crate) has_disused_counter: bool,
}

/// Whether a key is vacant as far as this store knows, and nothing refers to it.
fn is_idle(record: &KeyRecord) -> bool {
    record.is_unused() && record.held().entry().is_none()
}

/// The lowest floor at which a vacant key can be deleted. A promise must be kept for the rest of its epoch.
fn floor_needed(record: &KeyRecord) -> Generation {
    let generation = record.held().generation();
    if record.held().promised().is_some() { generation.next() } else { generation }
}

fn floor_above_tickets(record: &KeyRecord) -> Option<Generation> {
    let held = record.held();
    record.id().last_ticket(held.generation(), held.entry()?).map(Generation::next)
}

fn slows_exclusive_requests(cx: &Context, counter: &KeyRecord) -> bool {
    let used = counter.held().entry().and_then(CounterUse::of);
    used.is_some_and(|used| used.is_exclusive && used.is_disused(cx.unix_ms(), cx.settings.keep_names_for))
}

impl Sweep {
    /// Ends the retention of the loaded rows, since no watcher's cursor survives a restart. A tab or a Durable Object
    /// may never run for a whole retention period.
    pub(in super::super) fn start_after(&mut self, last_change: u64) {
        (self.mark, self.keep_after) = (last_change, last_change);
    }

    /// How long vacant keys are kept, and the interval between compactions.
    pub(crate) fn retention(&self, cx: &Context, table: &Table) -> Duration {
        timeouts::retention(cx, table.records.len(), self.is_urgent)
    }

    /// Scans some more keys, for deletion up to `floor`. Returns the count when a pass is complete.
    pub(crate) fn step(&mut self, cx: &Context, table: &mut Table, floor: Generation) -> Option<Vacant> {
        self.floor = if cx.rules.forget_at_floor() { floor } else { Generation(u64::MAX) };
        // A key whose lease has ended must get its change before it can be deleted.
        if self.found.len() > KEYS_PER_BATCH || table.leases.has_deferred() {
            return None;
        }
        if self.position == 0 && cx.now >= self.marked_at.saturating_add(self.retention(cx, table)) {
            self.keep_after = self.keep_after.max(self.mark);
            (self.mark, self.marked_at) = (table.journal.last_change(), cx.now);
        }
        let slots = table.records.capacity();
        let end = slots.min(self.position + (slots / 16).clamp(MIN_STEP, MAX_STEP));
        for slot in (self.position..end).map(Slot::new) {
            let Some(record) = table.records.get(slot).filter(|record| record.id().is_forgettable()) else {
                continue;
            };
            // A lock's counter can be erased once the floor is above its tickets. Until then it counts as vacant.
            let above_tickets = floor_above_tickets(record).filter(|needed| *needed > floor);
            let is_freeable = is_idle(record) || above_tickets.is_some();
            let mut needed = above_tickets.unwrap_or_else(|| floor_needed(record));
            if above_tickets.is_some() && slows_exclusive_requests(cx, record) {
                needed = Generation(needed.0.saturating_add(SPARE_TICKETS));
                self.counting.has_disused_counter = true;
            }
            self.bytes += if is_freeable { u64::from(record.size()) } else { 0 };
            if !is_freeable {
                self.counting.others += 1;
            } else if needed > self.floor {
                self.counting.keys += 1;
                self.counting.floor = self.counting.floor.max(needed);
            } else if record.last_change() <= self.keep_after {
                self.found.push(slot);
                table.journal.write_soon(cx.now);
            }
        }
        self.position = end;
        if end < slots {
            return None;
        }
        self.is_urgent = table.records.size.needs(std::mem::take(&mut self.bytes));
        (self.position, self.counted) = (0, self.counting.keys);
        Some(std::mem::take(&mut self.counting))
    }

    /// Deletes some keys that were found and are still idle. Returns the writes for the batch that starts now.
    pub(in super::super) fn delete_found(&mut self, rules: Rules, table: &mut Table) -> Writes {
        let (mut writes, mut deletes_changes) = (Writes::default(), false);
        for _ in 0..KEYS_PER_BATCH {
            let Some(slot) = self.found.pop() else { break };
            let is_deletable = |record: &&KeyRecord| is_idle(record) && floor_needed(record) <= self.floor;
            let Some(record) = table.records.get(slot).filter(is_deletable) else { continue };
            // The key may have been used since, or its slot reused.
            if record.last_change() > self.keep_after || !record.id().is_forgettable() {
                continue;
            }
            writes.removes.push(encode(record.id()));
            deletes_changes |= record.last_change() > 0;
            table.delete(slot, self.floor <= table.records.floor());
        }
        if deletes_changes && self.deleted_upto < self.keep_after {
            self.deleted_upto = self.keep_after;
            self.deletions = self.deletions.wrapping_add(1);
        }
        if deletes_changes && rules.numbers_go_on() {
            writes.puts.push(Record { key: last_change_key(), value: encode(&table.journal.last_change()) });
        }
        writes
    }

    pub(in super::super) fn is_deleting(&self) -> bool {
        !self.found.is_empty()
    }

    /// The number of vacant keys that a higher floor would free, as of the last complete pass.
    pub(crate) fn vacant(&self) -> usize {
        self.counted
    }

    pub(crate) fn deleted_upto(&self) -> u64 {
        self.deleted_upto
    }

    pub(crate) fn deletions(&self) -> u16 {
        self.deletions
    }
}
