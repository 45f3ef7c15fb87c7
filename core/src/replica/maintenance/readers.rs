//! The backups that clients are reading, page by page.
//!
//! A backup keeps the old values of keys that are used before it reaches them. A seat drops all backups except one
//! while these values exceed both half of the store and 16 MiB. It also drops a backup that keeps over 4 MiB and is not
//! read for a minute.

use std::time::Duration;

use crate::replica::client;
use crate::replica::registers::{Cut, Records, Table};
use crate::replica::runtime::{Context, Event, Origin, Page, Timer};
use crate::replica::time::constants::readers::{IDLE_AFTER, NEXT_PAGE};
use crate::types::{Error, KeyId, Lease};
use crate::wire::Outcome;

/// A further backup replaces the one that was read least recently.
const MAX_READERS: usize = 8;

const MAX_IDLE_BYTES: usize = 4 << 20;

/// Together, several backups may add half of the store's size to it, or this many bytes if that is more.
const MIN_BUDGET: u64 = 16 << 20;

/// The most records that are visited in one cycle. Long runs of them may be internal, or newer than the backup.
const MAX_VISITED: usize = 4_096;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Readers(Vec<Reader>);

#[derive(Clone)]
struct Reader {
    /// The number of its [`Cut`].
    number: u64,
    last_read: Duration,
    /// The size of the store when it began, in bytes.
    store: u64,
    /// Whether the first page has been sent, and whether the last.
    has_begun: bool,
    is_complete: bool,
    /// A request for a page, and the key after which the search continues.
    pending: Option<(Origin, KeyId)>,
}

fn gone() -> Outcome {
    Outcome::Failed {
        error: Error::Refused {
            why: "this seat no longer has that backup: start a new one, and read it faster".into(),
        },
    }
}

impl Reader {
    fn answer(&mut self, cx: &mut Context, outcome: Outcome) {
        let Some((origin, _)) = self.pending.take() else { return };
        // Only the request for the first page is registered with the client component.
        match std::mem::replace(&mut self.has_begun, true) {
            true => client::respond(&mut cx.outbox, origin, outcome),
            false => cx.emit(Event::Answer(origin, outcome)),
        }
    }

    /// Answers the pending request, or continues in a later turn: clients take an empty page for the end.
    fn serve(&mut self, cx: &mut Context, table: &Table) {
        let records = &table.records;
        let cut = records.cuts.iter().find(|cut| cut.number == self.number);
        let Some((cut, (origin, after))) = cut.zip(self.pending.clone()) else { return };
        self.last_read = cx.now;
        let (mut keys, mut page, mut more) = (Vec::new(), Page::new(&cx.settings), false);
        let is_in_use = |lease: &Lease| table.leases.among(&(lease.clone()..=lease.clone())).next().is_some();
        for (visited, (id, key)) in records.saved_keys(cut, &after, is_in_use).enumerate() {
            let is_full = key.as_ref().is_some_and(|key| !page.add(id.bytes(), key.entry.as_ref()));
            keys.extend(key.filter(|_| !is_full));
            more = is_full || visited == MAX_VISITED;
            if more && keys.is_empty() {
                self.pending = Some((origin, id.clone()));
                return cx.timers.set(cx.after(NEXT_PAGE), Timer::ReadBackups);
            } else if more {
                break;
            }
        }
        self.is_complete = !more;
        self.answer(cx, Outcome::Backup { number: self.number, keys, more });
    }
}

impl Readers {
    /// Starts to serve a confirmed cut.
    pub(super) fn add(&mut self, cx: &mut Context, table: &mut Table, number: u64, origin: Origin) {
        if self.0.len() == MAX_READERS
            && let Some(least) = self.least_useful()
        {
            self.remove(cx, &mut table.records, least);
        }
        let pending = Some((origin, Cut::start()));
        let mut reader = Reader {
            number,
            last_read: cx.now,
            store: table.records.size.used(),
            has_begun: false,
            is_complete: false,
            pending,
        };
        reader.serve(cx, table);
        self.0.push(reader);
    }

    fn least_useful(&self) -> Option<usize> {
        (0..self.0.len()).min_by_key(|at| (!self.0[*at].is_complete, self.0[*at].last_read))
    }

    fn remove(&mut self, cx: &mut Context, records: &mut Records, at: usize) {
        let mut reader = self.0.swap_remove(at);
        reader.answer(cx, gone());
        records.drop_cut(reader.number);
    }

    /// A client requests the page after a key.
    pub(crate) fn request(
        &mut self,
        cx: &mut Context,
        table: &mut Table,
        origin: Origin,
        number: u64,
        after: Option<KeyId>,
    ) {
        let after = after.unwrap_or_else(Cut::start);
        if let Some(reader) = self.0.iter_mut().find(|reader| reader.number == number && reader.has_begun)
            && table.records.cuts.iter_mut().any(|cut| cut.number == number && cut.advance(&after))
        {
            reader.pending = Some((origin, after));
            return reader.serve(cx, table);
        }
        client::respond(&mut cx.outbox, origin, gone());
    }

    /// Continues the pending requests.
    pub(crate) fn serve(&mut self, cx: &mut Context, table: &Table) {
        self.0.iter_mut().for_each(|reader| reader.serve(cx, table));
    }

    /// Drops an idle backup, or the one that was read least recently if all take too much memory.
    pub(super) fn expire(&mut self, cx: &mut Context, records: &mut Records) {
        let is_expired = |reader: &Reader| {
            let has_grown = |cut: &Cut| cut.number == reader.number && cut.bytes > MAX_IDLE_BYTES;
            cx.now.saturating_sub(reader.last_read) >= cx.paced(IDLE_AFTER, 60)
                && (reader.is_complete || records.cuts.iter().any(has_grown))
        };
        let store = self.0.iter().fold(records.size.used(), |most, reader| most.max(reader.store));
        let used = records.cuts.iter().fold(records.size.used(), |sum, cut| sum + cut.bytes as u64);
        // A lone backup must finish even if every key is overwritten before it is read.
        let budget = if self.0.len() > 1 { store / 2 } else { store + MIN_BUDGET };
        let excess = self.least_useful().filter(|_| used > store + MIN_BUDGET.max(budget));
        if let Some(at) = self.0.iter().position(is_expired).or(excess) {
            self.remove(cx, records, at);
        }
    }
}
