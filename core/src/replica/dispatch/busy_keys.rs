//! Turns on busy keys.

use crate::replica::Replica;
use crate::transport::LinkId;
use crate::types::{KeyId, Seat};
use crate::wire::Reservation;

impl Replica {
    /// A number that changes when seats may have lost their alibis: with the epoch, and with each new link. A write
    /// without a read needs them, in case its seat has missed an erase.
    pub(crate) fn alibi_term(&self) -> u64 {
        let electorate = self.peers.electorate();
        electorate.claimant_links().iter().fold(electorate.epoch().0, |term, link| term.wrapping_add(link.0))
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
}
