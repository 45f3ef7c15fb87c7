//! The upgrade of a cluster from before rosters, seat by seat (`docs/internals/protocol.md#reconfiguration`).
//!
//! A seat that finds a store of that time keeps its format, and speaks [version 2](version_2) with the peers that know no other. So it can
//! go back to the older program. That ends when the seat learns of a second roster, which is proposed once all seats are upgraded.

use tracing::info;

use super::Replica;
use super::peers::versions_differ;
use super::versions::{SILENCE, Versions};
use crate::codec::{Malformed, Reader};
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Epoch, Error, Generation, NextRoster};
use crate::wire::{Message, Op, protocol_of, version_2};

impl Replica {
    /// Goes on with an upgrade, if the store that was opened is from before rosters.
    pub(super) fn recall_upgrade(&mut self) {
        self.cx.outbox.versions = Versions::new(self.registers.keeps_rows_of_ends());
        if self.membership.epoch() > Epoch(0) {
            // The older program has learned of a roster, and could make nothing of it.
            self.finish_upgrade();
        }
    }

    /// Whether this seat has a store from before rosters, and keeps it so.
    pub(super) fn is_upgrading(&self) -> bool {
        self.cx.outbox.versions.is_upgrading()
    }

    /// Handles a frame, unless its sender is known to speak a version of today. Returns whether it did.
    pub(super) fn handle_older_frame(&mut self, link: LinkId, bytes: &[u8]) -> bool {
        if self.cx.outbox.versions.is_unknown(link) {
            let version = protocol_of(bytes);
            if version.is_none() && bytes != SILENCE {
                return true; // Its Hello was lost, and comes again.
            }
            self.cx.outbox.versions.record(link, version == Some(version_2::VERSION));
            self.peers.say_hello(&mut self.cx, &self.membership, link);
        }
        let is_older = self.cx.outbox.versions.is_older(link);
        if is_older && let Err(malformed) = self.handle_older_messages(link, &mut Reader::new(bytes)) {
            self.close(link, CloseReason::Faulty(format!("sent {malformed}")));
        }
        is_older
    }

    fn handle_older_messages(&mut self, link: LinkId, r: &mut Reader<'_>) -> Result<(), Malformed> {
        for _ in 0..r.array()? {
            let message = self.read_older(r)?;
            self.handle_message(link, message);
            self.settle();
            if !self.peers.has(link) {
                return Ok(());
            }
        }
        r.end()
    }

    fn read_older(&self, r: &mut Reader<'_>) -> Result<Message, Malformed> {
        version_2::read(r, self.membership.roster().quorum() as u64)
    }

    /// A message of version 2 that has come in parts.
    pub(super) fn decode_older(&self, bytes: &[u8]) -> Result<Message, Malformed> {
        let mut r = Reader::new(bytes);
        let message = self.read_older(&mut r)?;
        r.end().map(|()| message)
    }

    /// Whether a seat or a client of version 2 is linked. This seat accepts no roster then, since it would have to leave them behind. A seat that
    /// is away can be replaced.
    pub(super) fn has_older_peer(&self) -> bool {
        self.cx.outbox.versions.has_older()
    }

    /// Refuses what nodes of version 2 cannot take part in.
    pub(super) fn check_upgraded(&self, op: &Op) -> Result<(), Error> {
        let what = match op {
            _ if !self.is_upgrading() => return Ok(()),
            // They would find such a lock taken for ever, also after going back.
            Op::Put { id, entry, .. } if id.is_in("$lock") && entry.is_permanent() => "shared locks",
            _ if !self.has_older_peer() => return Ok(()),
            Op::Put { id, .. } if Bootstrap::ends_epoch(id).is_some() => "changes of seats",
            Op::Backup { .. } => "backups",
            _ => return Ok(()),
        };
        Err(Error::invalid(format!(
            "the cluster is being upgraded from a release without {what}: upgrade all seats and clients first"
        )))
    }

    /// Proposes the same seats for the next epoch, once all of them are there and upgraded.
    pub(super) fn propose_last_step(&mut self) {
        let electorate = self.peers.electorate();
        if !self.is_upgrading() || !electorate.may_vote() || !electorate.are_all_up() || self.has_older_peer()
        {
            return;
        }
        let id = NextRoster::register(Epoch(0));
        if self.registers.attempt_at(&id).is_none() {
            let next = self.membership.roster().same_seats(Generation(0));
            self.registers.propose(&mut self.cx, &id, next.to_value());
        }
    }

    /// Ends the upgrade, since there is a second roster. The older program would go on voting under the first. So the store gets a format which
    /// that program refuses, in the batch that has the seal.
    pub(super) fn finish_upgrade(&mut self) {
        if !self.is_upgrading() {
            return;
        }
        info!("the cluster is upgraded: this seat cannot go back to a release from before rosters");
        for link in self.peers.links() {
            if self.cx.outbox.versions.is_older(link) {
                let reason = versions_differ(version_2::VERSION);
                self.peers.refuse(&mut self.cx, &self.membership, link, reason);
            }
        }
        self.cx.outbox.versions = Versions::default();
        self.store.upgrade();
        self.registers.drop_rows_of_ends();
    }
}
