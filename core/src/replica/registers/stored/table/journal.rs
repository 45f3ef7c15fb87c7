//! Which records have changed: the list for the next batch, and the numbered list for catch-up and watches.
//!
//! Promises and votes are *urgent*: they start a batch at once. Learned entries are *lazy*: they wait a short time for
//! a batch to join. A crash may lose them, which is harmless because a chosen entry stays chosen and is learned again.

use std::time::Duration;

use super::records::{Dirty, Records};
use crate::replica::runtime::{Page, Slot, take_list};
use crate::settings::{Settings, millis};
use crate::types::{Entry, Generation, Register, is_page};
use crate::wire::{Decision, EndedLeases, Message};

/// Upper bound, in bytes, of a listed register and its revision, without its key.
const PER_DECISION: usize = 33;

/// The most keys that one kind of background work changes in a batch, because votes wait for that batch.
pub(crate) const KEYS_PER_BATCH: usize = 1_024;

/// The keys that background work may add even to a full batch.
const MIN_SHARE: usize = KEYS_PER_BATCH / 32;

/// The keys of ended leases are freed at this rate. Their changes trigger pulls, and each pull starts another batch, so
/// without a limit all seats would do little else until they finish.
const FREED_PER_MILLISECOND: u64 = 50;

/// The memory, in bytes, that a row takes in the table and its indexes, without its key and value.
pub(crate) const PER_ROW: usize = 256;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Journal {
    /// The highest change number assigned so far.
    last: u64,
    /// The last change that is in a batch. After a crash, later numbers may be given to other changes.
    batched: u64,
    /// The last change that is on disk.
    durable: u64,
    /// The number of different keys that have changed since change number `counted_after`.
    changed_keys: usize,
    counted_after: u64,
    /// The records that are not clean, each once.
    dirty: Vec<Slot>,
    is_urgent: bool,
    /// When the oldest lazy change was made.
    lazy_since: Option<Duration>,
    /// The time of the last paced allowance, in milliseconds.
    paced_at: u64,
}

impl Journal {
    /// Continues the numbering after a change that is on disk. Its row may have been deleted.
    pub(crate) fn load_last_change(&mut self, last: u64) {
        self.last = self.last.max(last);
        (self.batched, self.durable, self.counted_after) = (self.last, self.last, self.last);
    }

    /// Gives a change of a key's state the next number.
    pub(super) fn record_change(&mut self, records: &mut Records, slot: Slot) {
        self.last = self.last.saturating_add(1);
        self.changed_keys += usize::from(records.set_change(slot, self.last) <= self.counted_after);
        records.changed.push(slot);
        self.mark(records, slot, Dirty::Lazy);
    }

    /// Returns true, and restarts the count, once at least this many different keys have changed.
    pub(crate) fn take_changed_keys(&mut self, least: usize) -> bool {
        let is_reached = self.changed_keys >= least;
        if is_reached {
            (self.changed_keys, self.counted_after) = (0, self.last);
        }
        is_reached
    }

    pub(super) fn mark(&mut self, records: &mut Records, slot: Slot, dirty: Dirty) {
        self.is_urgent |= dirty == Dirty::Urgent;
        let Some(record) = records.opened_mut(slot) else { return };
        if record.dirty == Dirty::Clean {
            record.dirty = dirty;
            self.dirty.push(slot);
        } else if dirty == Dirty::Urgent {
            record.dirty = dirty;
        }
    }

    /// Requests a batch within the lazy write delay.
    pub(crate) fn write_soon(&mut self, now: Duration) {
        self.lazy_since.get_or_insert(now);
    }

    /// Requests a batch at once.
    pub(crate) fn write_now(&mut self) {
        self.is_urgent = true;
    }

    /// Requests a batch with all changes so far, and returns the last one's number. A message that names this number
    /// must wait for that batch.
    pub(crate) fn flush_changes(&mut self) -> u64 {
        self.is_urgent |= self.last > self.batched;
        self.last
    }

    /// Takes the dirty records for the batch that starts now.
    pub(super) fn start_batch(&mut self) -> Vec<Slot> {
        (self.is_urgent, self.lazy_since, self.batched) = (false, None, self.last);
        take_list(&mut self.dirty)
    }

    /// Records that the batch in progress is durable.
    pub(crate) fn finish_batch(&mut self) {
        self.durable = self.batched;
    }

    pub(crate) fn last_durable(&self) -> u64 {
        self.durable
    }

    pub(crate) fn last_change(&self) -> u64 {
        self.last
    }

    /// The number of the last change that is in a batch.
    pub(crate) fn last_batched(&self) -> u64 {
        self.batched
    }

    pub(crate) fn lazy_since(&self) -> Option<Duration> {
        self.lazy_since
    }

    pub(crate) fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// How many more keys background work may add to the next batch. It always gets a share.
    pub(super) fn allowance(&self) -> usize {
        KEYS_PER_BATCH.saturating_sub(self.dirty.len()).max(MIN_SHARE)
    }

    /// Like [`allowance`](Self::allowance), but also limited by the time since the previous call.
    pub(super) fn paced_allowance(&mut self, now: Duration) -> usize {
        let elapsed = millis(now).saturating_sub(std::mem::replace(&mut self.paced_at, millis(now)));
        (elapsed.saturating_mul(FREED_PER_MILLISECOND).min(self.allowance() as u64) as usize).max(MIN_SHARE)
    }

    /// An estimate of the memory, in bytes, of the rows that wait for a batch.
    pub(crate) fn unwritten_bytes(&self, records: &Records) -> usize {
        let dirty = self.dirty.iter().filter_map(|slot| records.get(*slot));
        let value = |entry: &Entry| entry.value.cbor().len();
        dirty.map(|record| PER_ROW + record.id.bytes().len() + record.held.entry().map_or(0, value)).sum()
    }

    pub(crate) fn is_clean(&self) -> bool {
        self.dirty.is_empty()
    }

    /// One page of the decisions after change number `after`, for a seat that catches up.
    ///
    /// A change moves its key to the end of the list. So everything that was decided at some moment is in the pages
    /// that are requested after it, up to the first that has no more. A plain receipt is left out if a full one
    /// covers it.
    pub(crate) fn learned_page(&self, settings: &Settings, records: &Records, after: u64) -> Message {
        let mut page = Page::new(settings);
        let listed = self.last.saturating_sub(after).min(KEYS_PER_BATCH as u64) as usize;
        let (mut items, mut revisions) = (Vec::with_capacity(listed), Vec::with_capacity(listed));
        let mut ended = Vec::new();
        let (mut upto, mut more) = (after, false);
        for record in records.changed_after(after) {
            let generation = records.generation_of(record);
            // If nothing is learned in the newest generation, the news is that the previous one is over.
            let (generation, value) = match (record.held.learned(generation), generation.0.checked_sub(1)) {
                (Some(entry), _) => (generation, Some(&entry.value)),
                (None, Some(before)) => (Generation(before), None),
                (None, None) => continue,
            };
            let places = value.filter(|_| is_page(&record.id));
            if places.is_some_and(|value| records.is_derived(&record.id, value)) {
                continue;
            }
            let bits = places.map_or(0, |places| places.cbor().len());
            more = !page.add_bytes(record.id.bytes().len() + PER_DECISION + bits);
            if more {
                break;
            }
            upto = record.last_change();
            let id = record.id.clone();
            match places {
                Some(places) => ended.push(EndedLeases { page: id, places: places.clone() }),
                None => {
                    let bytes = value.map_or(0, |value| value.cbor().len() as u32);
                    items.push(Decision { register: Register { id, generation }, bytes });
                    revisions.push(record.held.newest_learned().map_or(u64::MAX, Entry::revision));
                }
            }
        }
        let upto = if more { upto } else { self.last.max(after) };
        Message::RevisedPage { after, upto, more, items, ended, revisions }
    }
}
