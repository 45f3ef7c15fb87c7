//! Pauses, backups and compactions.

use crate::replica::Replica;
use crate::replica::maintenance::View;
use crate::types::{Bootstrap, KeyId};
use crate::wire::Message;

impl Replica {
    pub(super) fn advance_maintenance(&mut self) {
        if !self.pause.is_active() && !self.backups.is_wanted() && !self.compaction.coordinator.is_started() {
            return;
        }
        let needed = self.seats_to_compact();
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        // A pull that was under way may have ended short of a target, and writes must not wait for the next ping.
        for (seat, link) in self.peers.electorate().voters() {
            let Some(claim) = self.peers.hello(*link).and_then(|hello| hello.claim) else { continue };
            let (backup, compaction) = (&self.backups.coordinator, &self.compaction.coordinator);
            for target in
                [self.pause.target(*seat), backup.target(*seat), compaction.target(*seat)].iter().flatten()
            {
                self.catch_up.pull_if_behind(cx, &self.store, *link, claim, target.learned);
            }
        }
        if self.pause.is_active() {
            registers.finish_distant(cx, self.peers.electorate());
        }
        let view = View { peers: &self.peers, catch_up: &self.catch_up };
        self.pause.advance(cx, registers, &mut self.store, self.membership.epoch(), view.catch_up);
        self.backups.advance(cx, view, registers, &self.requests);
        self.compaction
            .handler(cx, registers, &self.membership, self.peers.electorate())
            .advance(view, needed);
    }

    pub(super) fn seats_to_compact(&self) -> usize {
        if !self.cx.rules.compaction_needs_quorum() {
            1
        } else if self.stall.is_stalled() {
            usize::MAX // No seat could catch up with this one.
        } else {
            self.peers.electorate().quorum()
        }
    }

    /// Whether a promise would make this frozen seat propose a roster that acceptors refuse. Only a seat that missed
    /// the pause can have one, and the frozen quorum can end the epoch without that seat.
    pub(super) fn would_stay_frozen(&self, id: Option<&KeyId>, message: &Message) -> bool {
        let (Some(id), Message::Promise { state, .. }) = (id, message) else { return false };
        Bootstrap::ends_epoch(id).is_some()
            && self.cx.rules.frozen_seats_skip_lost_rosters()
            && !self.registers.records().has_entry(id)
            && state.vote().is_some_and(|(_, next)| {
                !self.peers.is_roster_viable(&self.cx, &self.membership, &next.value)
            })
    }
}
