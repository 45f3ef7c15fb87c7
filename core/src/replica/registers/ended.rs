//! The ends of leases, which are remembered by a bit each (`docs/internals/protocol.md#ended-leases`).
//!
//! Once the end of a lease is learned, the row of its end register is dropped: the register holds the one entry that is ever
//! proposed there. Whoever asks for the register gets a record of it again, which has learned that entry. So no answer differs
//! from one by the row.
//!
//! The bits are on pages, which are rows of this store alone. Catching up takes in pages as it takes in what was learned of a key.

use std::ops::RangeInclusive;

use super::{Dirty, Held, KeyRecord, Registers};
use crate::replica::runtime::{Context, Slot};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::types::{Bucket, ENDS, Ended, Entry, Generation, Key, KeyId, Lease, Value, leases_on, page_of};
use crate::wire::EndedLeases;

impl KeyRecord {
    /// Whether this is the end register of a lease that has ended. A bit says as much.
    pub(super) fn is_end_learned(&self) -> bool {
        self.held.newest_learned().is_some() && self.id.is_in(ENDS)
    }
}

impl Registers {
    /// Whether a lease is known to have ended.
    pub(crate) fn has_ended(&self, lease: &Lease) -> bool {
        let (page, place) = page_of(lease);
        self.learned_in(&page, Generation(0)).is_some_and(|entry| Ended::has(&entry.value, place))
    }

    /// Which of these leases have ended here. An end counts once it is accepted, not only when it is learned.
    pub(super) fn ended<'a>(&self, rules: Rules, leases: impl IntoIterator<Item = &'a Lease>) -> Vec<Lease> {
        let is_accepted = |lease: &Lease| {
            rules.flag_when_accepted()
                && self.by_id(&lease.end()).is_some_and(|record| record.held.is_unlearned())
        };
        let ended = |lease: &&Lease| self.has_ended(lease) || is_accepted(lease);
        leases.into_iter().filter(ended).cloned().gather()
    }

    /// The lease whose end a register decides, if it does that.
    pub(super) fn lease_of_end(&self, slot: Slot) -> Option<Lease> {
        Lease::of_end(self.id(slot)?)
    }

    /// The contents of a new record of this key.
    pub(super) fn remembered(&self, id: &KeyId) -> Held {
        match Lease::of_end(id).is_some_and(|lease| self.has_ended(&lease)) {
            true => Held::Learned { generation: Generation(0), entry: Entry::of_end() },
            false => match self.floor_of(id) {
                Generation(0) => Held::Nothing,
                floor => Held::Vacant(floor),
            },
        }
    }

    /// The end of a lease was learned, in that slot.
    pub(super) fn record_end(&mut self, slot: Slot, lease: &Lease) {
        self.leases.settled(lease);
        let (page, place) = page_of(lease);
        let mut ended = self.ended_on(&page);
        ended.insert(place);
        self.write_page(&page, ended.to_value());
        // These keys are vacant from now on.
        for bound in self.leases.keys(lease) {
            self.record_change(bound);
        }
        self.changed.push(slot);
        // The next batch takes its row off the disk.
        self.mark(slot, Dirty::Lazy);
    }

    /// Whether an entry has ended with one of its leases.
    pub(super) fn is_over(&self, entry: &Entry) -> bool {
        entry.leases.iter().any(|lease| self.has_ended(lease))
    }

    /// Whether a key still has the value of an entry that has ended.
    pub(super) fn is_vacated(&self, slot: Slot) -> bool {
        let entry = self.record(slot).and_then(|record| record.held.newest_learned());
        entry.is_some_and(|entry| self.is_over(entry))
    }

    /// Drops the value of a key that is vacant: the next generation has begun.
    pub(super) fn drop_value(&mut self, slot: Slot) {
        if !self.is_vacated(slot) {
            return;
        }
        let Some(record) = self.opened(slot) else { return };
        let next = Held::Vacant(self.next(&record.id, record.held.generation()));
        let Some(record) = self.opened_mut(slot) else { return };
        let before = std::mem::replace(&mut record.held, next);
        let leases = before.entry().map(|entry| entry.leases.clone());
        self.bind(slot, &leases.unwrap_or_default());
    }

    fn ended_on(&self, page: &KeyId) -> Ended {
        self.learned_in(page, Generation(0)).and_then(|entry| Ended::read(&entry.value)).unwrap_or_default()
    }

    fn write_page(&mut self, page: &KeyId, ended: Value) {
        let slot = self.open(page);
        if let Some(record) = self.opened_mut(slot) {
            let entry = Entry { value: ended, ..Entry::of_end() };
            record.held = Held::Learned { generation: Generation(0), entry };
        }
        self.record_change(slot);
    }

    /// Another store tells which leases have ended.
    pub(crate) fn handle_ended(&mut self, cx: &mut Context, pages: &[EndedLeases]) {
        for EndedLeases { page, places } in pages {
            let (Some(leases), Some(others)) = (leases_on(page), Ended::read(places)) else { continue };
            let mut ended = self.ended_on(page);
            ended.add(&others);
            let ended = ended.to_value();
            if self.learned_in(page, Generation(0)).is_some_and(|known| known.value == ended) {
                continue;
            }
            for lease in self.named(&leases) {
                if Ended::has(&ended, page_of(&lease).1) {
                    let end = self.open(&lease.end());
                    self.learn(cx, end, Generation(0), Entry::of_end());
                    self.close(end);
                }
            }
            self.write_page(page, ended);
            self.lazy_since.get_or_insert(cx.now);
        }
    }

    /// The leases among these on which something hangs here: a key is bound to them, or an attempt or a watcher waits for
    /// their end.
    fn named(&self, leases: &RangeInclusive<Lease>) -> Vec<Lease> {
        let first = KeyId::new(Bucket::system(ENDS), Key::from_canonical(Vec::new()));
        let ends = self.index.from(&first).take_while(|(id, _)| id.is_in(ENDS));
        let ends = ends.filter_map(|(id, _)| Lease::of_end(id)).filter(|lease| leases.contains(lease));
        self.leases.among(leases).cloned().chain(ends).gather()
    }
}
