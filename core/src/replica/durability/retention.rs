//! When rows expire.
//!
//! Once per retention time, a pass visits the rows that have not changed since the previous pass began. Safety depends
//! on nothing here: a row that expires early only makes a retry's outcome unknown.
// See `docs/internals/protocol.md#retention`.

use std::time::Duration;

use crate::codec::{Malformed, decode, encode, wire_struct};
use crate::replica::registers::Table;
use crate::replica::runtime::{Context, Timer};
use crate::replica::time::constants::retention::{STEP_INTERVAL, WHEN_SHORT};
use crate::sorted::Gather;
use crate::storage::Record;
use crate::types::{Epoch, NONCES_LAST, StoreId};

/// The most rows that one step visits. Requests wait while it runs.
const STEP: usize = 512;

/// The shortest retention in a slow cluster, in replies of a quorum. A request may try every seat in that time.
const MIN_PACES: u32 = 40;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Retention {
    stored: Stored,
    /// Whether `stored` has changed since it was last in a batch. It never causes one.
    is_dirty: bool,
    /// When the next pass starts, on the steady clock.
    due: Option<Duration>,
    /// The pass has yet to visit the change numbers after `visited`, up to `last`.
    visited: u64,
    last: u64,
    /// Nonces that were issued before this change number are too old for a first entry.
    perished: u64,
    /// Its next value and when that applies, if the retention is shorter than [`NONCES_LAST`].
    perishing: (u64, Duration),
}

/// Stored so that rows also expire at a seat that never runs for a whole retention time, such as a browser tab.
#[derive(Clone, Default)]
struct Stored {
    /// The number of the last change at the Unix time `marked_ms`.
    mark: u64,
    marked_ms: u64,
    /// Unused. It is part of the stored format.
    capable: Vec<StoreId>,
}

wire_struct!(Stored { mark, marked_ms, capable });

impl Retention {
    pub(super) fn key() -> Vec<u8> {
        encode(&String::from("retention"))
    }

    pub(super) fn load(&mut self, value: &[u8]) -> Result<(), Malformed> {
        decode(value).map(|stored| self.stored = stored)
    }

    pub(super) fn take_dirty(&mut self) -> Option<Record> {
        std::mem::take(&mut self.is_dirty).then(|| Record { key: Self::key(), value: encode(&self.stored) })
    }

    /// Visits some more rows.
    pub(crate) fn step(&mut self, cx: &mut Context, table: &mut Table, voted_in: Epoch) {
        let is_short = table.records.size.free() < table.records.size.quota / 4;
        let longest = if is_short { WHEN_SHORT } else { Duration::MAX };
        let (stored, retention) = (&mut self.stored, cx.settings.keep_names_for.min(longest));
        self.due = self.due.map(|due| due.min(cx.after(retention)));
        let age = Duration::from_millis(cx.unix_ms().saturating_sub(stored.marked_ms));
        let due = *self.due.get_or_insert(cx.after(retention.saturating_sub(age)));
        if self.visited >= self.last {
            if cx.now < due.saturating_add(cx.paces(MIN_PACES).saturating_sub(retention)) {
                return;
            }
            (self.visited, self.last) = (0, stored.mark);
            (stored.mark, stored.marked_ms) = (table.journal.last_batched(), cx.unix_ms());
            (self.due, self.is_dirty) = (Some(cx.after(retention)), true);
            if retention >= NONCES_LAST {
                self.perished = self.last;
            } else if cx.now >= self.perishing.1 {
                (self.perished, self.perishing) = (self.perishing.0, (stored.mark, cx.after(NONCES_LAST)));
            }
            table.spent.clear();
        }
        let mut visited = self.last;
        let old =
            table.records.changed_after(self.visited).take_while(|record| record.last_change() <= self.last);
        let old = old.take(STEP).inspect(|record| visited = record.last_change());
        let rows = old.filter(|record| record.id().is_system()).map(|record| record.id().clone()).gather();
        if visited < self.last {
            cx.timers.set(cx.after(STEP_INTERVAL), Timer::Retention);
        }
        for row in rows {
            table.expire(cx, &row);
            table.retire(cx, &row, self.perished, voted_in);
        }
        self.visited = visited;
    }
}
