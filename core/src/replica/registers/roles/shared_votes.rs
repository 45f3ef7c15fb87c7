//! Votes that also go to the seat that has forwarded an entry.
//!
//! That seat then learns the decision without waiting for the home seat's announcement. The home seat still counts and
//! announces as usual, so a lost message only costs time.
//!
//! The forwarder treats a quorum of votes for one generation, revision and ballot of its epoch like Decided. The Accept
//! is not the home seat's vote, because it leaves before the sync. Neither is an entry adopted from an earlier epoch.
//!
//! The home seat asks for these votes by following its Accept with `ShareVote`. They carry the acceptors' lease flags.
// See `docs/internals/protocol.md#distance`.

use super::acceptor::AcceptorHandler;
use super::learner::LearnerHandler;
use crate::paxos::Tally;
use crate::replica::peers::Electorate;
use crate::replica::policy::queue::Rivals;
use crate::replica::policy::routes;
use crate::replica::registers::in_flight::attempt::{Attempt, Stage};
use crate::replica::registers::in_flight::pending::Pending;
use crate::replica::registers::in_flight::tally::Vote;
use crate::replica::runtime::{Context, Event, Sender, Slot};
use crate::types::{KeyId, Register, Seat};
use crate::wire::Message;

/// Asks all acceptors to send their votes to the attempt's forwarders. Call this after sending the Accept.
pub(super) fn request(
    cx: &mut Context,
    electorate: &Electorate,
    rivals: &Rivals,
    id: &KeyId,
    attempt: &Attempt,
) {
    let is_waiting = |pending: &Pending| pending.place.is_held() && pending.swap().is_some();
    let is_only_rival = || attempt.pending.iter().any(is_waiting) && rivals.count(id) == 1;
    for &(to, link) in electorate.voters() {
        if attempt.forwarding.senders.contains(to) && routes::shares_votes(cx, link, is_only_rival) {
            let register = Register { id: id.clone(), generation: attempt.generation };
            let message = Message::ShareVote { register, to };
            cx.outbox.send(electorate.voter_links(), &message);
            cx.emit(Event::ToSelf(message));
        }
    }
}

impl AcceptorHandler<'_> {
    /// Sends this acceptor's current vote on a key, if it has one, to the seat `to`.
    pub(crate) fn share_vote(&mut self, electorate: &Electorate, slot: Slot, to: Seat) {
        let (rules, records, link) = (self.cx.rules, &self.table.records, electorate.voter(to));
        if let Some(record) = records.opened(slot)
            && let Some((ballot, entry)) = record.held().accepted()
            && (ballot.epoch == electorate.epoch() || !rules.adopted_votes_are_not_shared())
            && (link.is_some() || electorate.own() == Some(to))
        {
            let flagged =
                !records.flagged(rules, &entry.leases).is_empty() && rules.shared_votes_have_flags();
            let voted = Message::Voted {
                register: record.register(),
                revision: entry.first_revision(),
                ballot,
                flagged,
            };
            Sender { seat: to, link }.reply(self.cx, voted);
            self.attempts.get_mut(slot).into_iter().for_each(|attempt| attempt.record_counted(rules));
        }
    }
}

impl LearnerHandler<'_> {
    /// Counts a shared vote of the current epoch. A quorum of them says the same as the proposer's announcement.
    pub(crate) fn handle_voted(
        &mut self,
        from: Sender,
        slot: Slot,
        register: &Register,
        vote: Vote,
        quorum: usize,
    ) {
        if let Some(attempt) = self.attempts.get_mut(slot)
            && let Stage::Forwarded { votes, .. } = &mut attempt.stage
            && let Tally::Chosen { in_force } = votes.count(self.cx.rules, quorum, from.seat, vote)
        {
            self.handle_decided(from, slot, register.clone(), vote.version.revision, vote.ballot, in_force);
        }
    }
}
