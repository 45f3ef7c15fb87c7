//! The receipts of swaps, and the removal of rows that have expired.
//!
//! A store that has had a receipt always has that receipt, a later one of its lane, or a horizon that covers it.
//!
//! The key of a TTL session's state, or of an intent, names a lease that all its entries have. A store that has learned
//! of that lease's end drops the vacant row without a floor. Its forgotten votes can let another entry be chosen there,
//! but never in force, because the store flags the lease in every later reply. Seats end an intent's latch with its
//! session. The slots of a barrier are dropped in the same way once it is open, because any party then passes.
// See `docs/internals/protocol.md#retention`.

use std::time::Duration;

use super::Table;
use super::held::Held;
use super::records::{Dirty, Records};
use crate::replica::runtime::Context;
use crate::types::{Generation, Horizon, KeyId, Receipt, Register, SwapId, Value};

impl Records {
    /// The swap whose receipt a lane's row holds.
    pub(crate) fn last_winner(&self, row: &KeyId) -> Option<SwapId> {
        let value = &self.learned_once(row)?.value;
        Receipt::writer_of(value).or_else(|| SwapId::of_row(row, value))
    }

    pub(crate) fn has_receipt(&self, swap: SwapId) -> bool {
        self.last_winner(&swap.row()) == Some(swap) || self.last_winner(&swap.plain_row()) == Some(swap)
    }

    /// Whether a row is a plain receipt for the same swap as its lane's full receipt.
    pub(super) fn is_derived(&self, row: &KeyId, value: &Value) -> bool {
        Receipt::writer_of(value).is_none()
            && SwapId::of_row(row, value).is_some_and(|swap| self.last_winner(&swap.row()) == Some(swap))
    }

    fn horizon_in(&self, row: &KeyId) -> Option<Horizon> {
        Some(Horizon::of_row(row, &self.learned_once(row)?.value)?.1)
    }

    /// The horizon to report in a reply about `register`. That of the compacted keys covers only earlier generations.
    pub(crate) fn horizon(&self, register: &Register) -> Option<Horizon> {
        let over = register.generation.0.checked_sub(1).map(|last| Horizon::end_of(Generation(last)));
        self.horizon_in(&Horizon::row(None)).min(over).max(self.horizon_in(&Horizon::row(Some(&register.id))))
    }

    /// A horizon that covers the receipts which this store itself has dropped for a key's last generation below the
    /// floor. That of the compacted keys is not needed if the key's record has lasted since then.
    pub(crate) fn own_horizon(&self, id: &KeyId) -> Option<Horizon> {
        let has_lasted = self.survivors.contains(self.find(id)?);
        has_lasted.then(|| self.horizon_in(&Horizon::row(Some(id))).unwrap_or_default())
    }
}

impl Table {
    /// Records that a swap has won, unless a later one of its lane has.
    pub(super) fn record_receipt(&mut self, cx: &Context, receipt: &Receipt) {
        let swap = SwapId::from(receipt.writer);
        self.raise_receipt(cx, &swap.row(), swap, Value::from_wire(receipt));
    }

    fn raise_receipt(&mut self, cx: &Context, row: &KeyId, swap: SwapId, value: Value) {
        let replaces = |last| if cx.rules.receipts_only_rise() { swap > last } else { swap != last };
        if self.records.last_winner(row).is_none_or(replaces) {
            self.write_page(row, value);
            self.journal.write_soon(cx.now);
        }
    }

    fn raise_horizon(&mut self, now: Duration, id: Option<&KeyId>, horizon: Horizon) {
        let row = Horizon::row(id);
        if self.records.horizon_in(&row) < Some(horizon) {
            self.write_page(&row, Value::from_wire(&horizon.0));
            self.journal.write_soon(now);
        }
    }

    /// Merges another store's row, if it is a receipt or a horizon.
    pub(crate) fn merge_receipt(&mut self, cx: &Context, row: &KeyId, value: &Value) {
        // Most receipts are known already, and need no decoding.
        if Receipt::writer_of(value).is_some_and(|swap| self.records.last_winner(row) == Some(swap)) {
            return;
        }
        if let Some(receipt) = Receipt::of_row(row, value) {
            self.record_receipt(cx, &receipt);
        } else if let Some(swap) = SwapId::of_row(row, value) {
            self.raise_receipt(cx, row, swap, value.clone());
        } else if let Some((id, horizon)) = Horizon::of_row(row, value)
            && cx.rules.catch_up_with_horizons()
        {
            self.raise_horizon(cx.now, id.as_ref(), horizon);
        }
    }

    /// Removes a row that has not changed for the retention time, if that is safe.
    pub(crate) fn expire(&mut self, cx: &Context, row: &KeyId) {
        let Some(record) = self.records.by_id(row).filter(|record| record.is_unused()) else { return };
        let Some(value) = record.held.entry().map(|entry| &entry.value) else {
            // This store flags any later entry of the key, so its forgotten votes cannot put one in force.
            if self.records.is_obsolete(row)
                || row.own_lease().is_some() && !cx.rules.rows_outlast_their_lease()
            {
                self.discard(cx.now, row);
            }
            return;
        };
        if let Some(Receipt { writer, id, version }) = Receipt::of_row(row, value) {
            if cx.rules.receipts_leave_a_horizon() {
                self.raise_horizon(cx.now, Some(&id), Horizon(version));
            }
            debug_assert!(
                self.records.horizon_in(&Horizon::row(Some(&id))) >= Some(Horizon(version))
                    || !cx.rules.receipts_leave_a_horizon(),
                "a horizon covers each dropped receipt"
            );
            let swap = SwapId::from(writer);
            if self.records.last_winner(&swap.plain_row()) <= Some(swap) {
                self.discard(cx.now, &swap.plain_row());
            }
            self.discard(cx.now, row);
        } else if let Some((Some(id), horizon)) = Horizon::of_row(row, value)
            && self.records.find(&id).is_none()
        {
            let end = Horizon::end_of(horizon.0.generation);
            if horizon == end {
                if cx.rules.compacted_keys_share_a_horizon() {
                    self.raise_horizon(cx.now, None, end);
                }
                self.discard(cx.now, row);
            } else if horizon.0.generation < self.records.floor {
                // A spare cannot tell a compacted key from one that it has yet to fetch, so it needs this step.
                self.raise_horizon(cx.now, Some(&id), end);
            }
        }
    }

    /// Resets a record. The next batch deletes its row, unless it is used again before that.
    pub(super) fn discard(&mut self, now: Duration, row: &KeyId) {
        let Some(slot) = self.records.find(row) else { return };
        let floor = self.records.floor_of(row);
        if let Some(record) = self.records.opened_mut(slot) {
            record.held = Held::vacant(floor);
        }
        self.records.set_change(slot, 0);
        self.records.recount(slot);
        self.journal.mark(&mut self.records, slot, Dirty::Lazy);
        self.journal.write_soon(now);
    }
}
