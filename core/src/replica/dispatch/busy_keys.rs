//! Turns on busy keys, and the upgrade that combined swaps need.

use crate::replica::Replica;
use crate::replica::client::{Request, respond};
use crate::transport::LinkId;
use crate::types::{Error, KeyId, Seat};
use crate::wire::{Op, Outcome, Reservation};

impl Replica {
    /// A number that changes when seats may have lost their alibis: with the epoch, and with each new link. It is `None`
    /// beside a seat of version 8. A write without a read needs them, in case its seat has missed an erase.
    pub(crate) fn alibi_term(&self) -> Option<u64> {
        let electorate = self.peers.electorate();
        electorate.claimant_links().iter().try_fold(electorate.epoch().0, |term, link| {
            (!self.cx.without_scans.contains(link)).then(|| term.wrapping_add(link.0))
        })
    }

    pub(super) fn handle_queued(&mut self, id: &KeyId, reservation: Reservation) {
        let (turns, records) = (&mut self.registers.turns, &self.registers.table.records);
        if let Some(slot) =
            turns.handle_queued(&mut self.cx, self.peers.electorate(), records, id, reservation)
        {
            self.registers.attempts.wake(slot);
        }
    }

    /// Seats in browsers let such turns expire, which keeps the download smaller.
    pub(super) fn end_turns_of(&mut self, link: LinkId, peer: Option<Seat>) {
        if cfg!(target_family = "wasm") {
            return;
        }
        let (turns, records) = (&mut self.registers.turns, &self.registers.table.records);
        for slot in turns.link_lost(&mut self.cx, self.peers.electorate(), records, link, peer) {
            self.registers.attempts.wake(slot);
        }
    }

    pub(super) fn handle_contended(&mut self, id: &KeyId, seat: Seat) {
        if let Some(slot) = self.registers.records().find(id) {
            self.registers.turns.handle_contended(&self.cx, slot, seat);
        }
    }

    /// Enables combined swaps if a request asks for that, or shows that another seat has. Returns whether it is
    /// answered.
    pub(super) fn enable_combining(&mut self, request: &Request) -> bool {
        let asks = matches!(request.op, Op::Combine {});
        let is_combined =
            matches!(request.op, Op::Update { skipped: 1.., .. } | Op::Set { skipped: 1.., .. })
                && self.cx.me.seat.is_some();
        let is_forced = is_combined || asks && !self.cx.rules.combining_awaits_upgrades();
        if !self.cx.drops_receipts && (is_forced || asks && self.may_start_dropping_receipts()) {
            self.start_dropping_receipts();
        }
        if asks {
            let outcome = match self.cx.drops_receipts {
                true => Outcome::Ended {},
                false => Outcome::Failed { error: Error::Unsupported { why: "upgrade all seats".into() } },
            };
            respond(&mut self.cx, request.origin, outcome);
        }
        asks
    }
}
