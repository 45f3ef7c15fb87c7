//! The messages about one register, and the acceptors' replies.

use std::mem::take;

use super::misrouted;
use crate::paxos::QueryId;
use crate::replica::Replica;
use crate::replica::reconfig::bootstrap;
use crate::replica::registers::{Query, Reply, Vote};
use crate::replica::runtime::{Sender, Slot};
use crate::types::{Bootstrap, KeyVersion, Register, is_page};
use crate::wire::{Asked, Flags, Message, group, outside};

impl Replica {
    /// Opens the key of a message's register while the message is handled.
    pub(super) fn handle_about_register(&mut self, from: Sender, message: &mut Message) {
        let Some(Register { id, .. }) = message.register() else { return misrouted() };
        if is_page(id) {
            return; // Pages of ended leases are local to each store.
        }
        self.cx.probes.record_message();
        let slot = self.registers.table.records.open(id);
        // A decision is a fact in every epoch, whereas a shared vote still has to be counted.
        let needs_no_vote = matches!(message, group!(decision)) && !matches!(message, Message::Voted { .. });
        let may_handle = needs_no_vote
            || self.peers.electorate().votes_on(id)
            || bootstrap::helps_finish(self.cx.rules, &self.membership, self.registers.records(), message);
        match (&*message, from.link) {
            (Message::Forward { .. }, Some(link)) if !may_handle => {
                self.peers.send_catching_up(&mut self.cx, &self.membership, link);
            }
            _ if !may_handle || !self.is_current(from, message) => {}
            (group!(decision), _) => self.handle_decision(from, slot, message),
            _ => self.handle_register(from, slot, message),
        }
        self.registers.table.records.close(slot);
    }

    /// Whether a query's ballot is its sender's, and the query belongs to the current epoch.
    fn is_current(&self, from: Sender, message: &Message) -> bool {
        let (register, epoch) = match message {
            Message::Prepare { ballot, .. }
            | Message::PrepareRevision { ballot, .. }
            | Message::Accept { ballot, .. }
                if ballot.seat != from.seat =>
            {
                return false;
            }
            Message::Prepare { register, ballot, .. }
            | Message::PrepareRevision { register, ballot, .. }
            | Message::Voted { register, ballot, .. }
            | Message::Accept { register, ballot, .. } => (register, ballot.epoch),
            Message::Read { register, epoch, .. } => (register, *epoch),
            _ => return true,
        };
        let current = self.membership.epoch();
        // The roster that follows an epoch is decided by the seats of that epoch.
        (epoch == current || !self.cx.rules.epochs_match())
            && Bootstrap::ends_epoch(&register.id).is_none_or(|ends| ends == current)
    }

    /// A request to the acceptor of a register, whose key is open in `slot`.
    fn handle_register(&mut self, from: Sender, slot: Slot, message: &mut Message) {
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        if let Some(register) = message.register().filter(|_| !matches!(message, Message::ShareVote { .. })) {
            let generation = registers.records().lifted(slot, register.generation);
            if generation > register.generation {
                return from.reply(cx, Message::Stale { register: register.clone(), generation });
            }
        }
        let query =
            |id: &QueryId, register: &Register| Query { from, id: *id, register: register.clone(), slot };
        match message {
            Message::Prepare { query: id, register, ballot, asked } => {
                registers.acceptor(cx).handle_prepare(
                    query(id, register),
                    *ballot,
                    &Asked::from_wire(take(asked)),
                );
            }
            Message::PrepareRevision { query: id, register, ballot, base } => {
                registers.learner(cx).learn(slot, register.generation, base.clone());
                registers.acceptor(cx).handle_prepare_revision(query(id, register), *ballot, base);
            }
            Message::Accept { query: id, register, ballot, entry } => {
                // Since a roster was first proposed, too many of its stores may have been lost.
                let is_roster = Bootstrap::ends_epoch(&register.id).is_some();
                if !is_roster || self.peers.is_roster_viable(cx, &self.membership, &entry.value) {
                    registers.acceptor(cx).handle_accept(query(id, register), *ballot, entry.clone());
                }
            }
            Message::Read { query: id, register, asked, .. } => {
                registers.acceptor(cx).handle_read(query(id, register), &Asked::from_wire(take(asked)));
            }
            Message::Forward { register, entry } => {
                registers.acceptor(cx).handle_forward(from, slot, register.clone(), entry.clone());
            }
            Message::ShareVote { to, .. } => {
                registers.acceptor(cx).share_vote(self.peers.electorate(), slot, *to)
            }
            outside!(register) => misrouted(),
        }
    }

    fn handle_decision(&mut self, from: Sender, slot: Slot, message: &Message) {
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        match *message {
            Message::Decided { ref register, ballot, in_force } => {
                let unlinked = self.unlinked_waiters(from.seat, slot);
                let mut learner = self.registers.learner(&mut self.cx);
                learner.handle_decided(from, slot, register.clone(), 0, ballot, in_force);
                unlinked.into_iter().for_each(|link| self.relay_decision(link, slot, register));
            }
            Message::DecidedRevision { ref register, revision, ballot, in_force } => {
                registers.learner(cx).handle_decided(
                    from,
                    slot,
                    register.clone(),
                    revision,
                    ballot,
                    in_force,
                );
            }
            Message::Voted { ref register, revision, ballot, flagged } => {
                let vote = Vote {
                    version: KeyVersion { generation: register.generation, revision },
                    ballot,
                    flagged,
                };
                registers.learner(cx).handle_voted(
                    from,
                    slot,
                    register,
                    vote,
                    self.peers.electorate().quorum(),
                );
            }
            Message::Stale { ref register, generation } => {
                registers.learner(cx).handle_stale(slot, register.generation, generation);
                self.catch_up.record_known(cx, &mut self.store, register, u64::MAX);
            }
            Message::Chosen { ref register, ref entry } => {
                registers.learner(cx).learn(slot, register.generation, entry.clone());
                self.catch_up.record_known(cx, &mut self.store, register, entry.revision());
            }
            outside!(decision) => misrouted(),
        }
    }

    /// Passes an acceptor's reply to the attempt that waits for it.
    pub(super) fn handle_reply(&mut self, from: Sender, message: &mut Message) {
        let Some(query) = message.replies_to() else { return misrouted() };
        if let Some(link) = from.link {
            self.cx.probes.record_progress(self.cx.now, link);
        }
        let slot = self.registers.attempts.queried(query.number);
        let Some(slot) = slot.filter(|_| query.opening == self.cx.me.opening) else { return };
        if self.pause.is_frozen() && self.would_stay_frozen(self.registers.records().id(slot), message) {
            return;
        }
        let reply = Reply { from: from.seat, query, slot };
        let mut replies = self.registers.replies(&mut self.cx, self.peers.electorate());
        match message {
            Message::Promise { state, ended, .. } => {
                replies.handle_promise(reply, state.clone(), Flags::from_wire(take(ended)))
            }
            Message::Accepted { flagged, .. } => replies.handle_accepted(reply, *flagged),
            Message::Rejected { promised, .. } => replies.handle_rejected(reply, *promised),
            Message::ReadReply { state, ended, .. } => {
                replies.handle_read_reply(reply, state.clone(), Flags::from_wire(take(ended)))
            }
            outside!(reply) => misrouted(),
        }
    }
}
