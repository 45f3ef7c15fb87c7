//! Announcements of places in queues.
//!
//! Two seats without a link would overtake each other's waiters for a lock. So a seat that is linked to both relays
//! their places, and the decisions that those wait for.
// See `docs/internals/protocol.md#the-queue`.

use crate::replica::Replica;
use crate::replica::runtime::Slot;
use crate::transport::LinkId;
use crate::types::{Register, Seat};
use crate::wire::{Announcement, Message};

impl Replica {
    pub(super) fn handle_announcement(&mut self, from: Seat, link: LinkId, message: &Message) {
        let Some((id, news)) = Announcement::of(message) else { return };
        let electorate = self.peers.electorate();
        match news {
            Announcement::Waiting(oldest) if id.is_claim() => {
                for &(seat, link) in electorate.voters() {
                    if self.peers.lacks_link(seat, from) {
                        self.cx.outbox.send(&[link], &Announcement::RelayedWaiting(from, oldest).about(id));
                    }
                }
            }
            // What a linked seat says itself is more recent.
            Announcement::RelayedWaiting(seat, Some(_)) if self.peers.reports_link_to(seat) => return,
            _ => {}
        }
        self.registers.handle_announcement(&mut self.cx, electorate, (from, link), id, news);
    }

    pub(super) fn report_held(&mut self, link: LinkId, number: u64) {
        self.cx.outbox.send(&[link], &Message::Held { number });
    }

    /// The seats that wait for a decision, but have no link to its proposer. Call this before learning it, while an
    /// ended lease still has its keys.
    pub(super) fn unlinked_waiters(&self, proposer: Seat, slot: Slot) -> Vec<LinkId> {
        let mut links = Vec::new();
        if self.registers.has_rivals() {
            for &(seat, link) in self.peers.electorate().voters() {
                if self.peers.lacks_link(seat, proposer) && self.registers.is_awaited_by(slot, seat) {
                    links.push(link);
                }
            }
        }
        links
    }

    pub(super) fn relay_decision(&mut self, to: LinkId, slot: Slot, register: &Register) {
        if let Some(entry) = self.registers.records().learned(slot, register.generation).cloned() {
            self.cx.outbox.send(&[to], &Message::Chosen { register: register.clone(), entry });
        }
    }
}
