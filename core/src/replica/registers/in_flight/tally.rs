//! The count of the votes that acceptors share with a seat that has forwarded an entry.

use crate::paxos::{Learner, Tally};
use crate::rules::Rules;
use crate::types::{Ballot, KeyVersion, Seat};

/// An acceptor's durable vote.
#[derive(Clone, Copy)]
pub(crate) struct Vote {
    pub(crate) version: KeyVersion,
    pub(crate) ballot: Ballot,
    /// Whether a lease of the entry had ended at the acceptor.
    pub(crate) flagged: bool,
}

/// The votes for the latest proposal that any acceptor has reported.
#[derive(Clone, Default, Hash)]
pub(in super::super) struct SharedVotes {
    /// The home seat uses the same ballot in every version, so the ballot alone names no proposal.
    proposal: Option<(KeyVersion, Ballot)>,
    learner: Learner,
}

impl SharedVotes {
    pub(in super::super) fn count(&mut self, rules: Rules, quorum: usize, seat: Seat, vote: Vote) -> Tally {
        let proposal = Some((vote.version, vote.ballot));
        if proposal != self.proposal && rules.shared_votes_by_proposal() {
            if proposal < self.proposal {
                return Tally::Open;
            }
            *self = Self { proposal, learner: Learner::default() };
        }
        self.learner.vote(quorum, seat, vote.flagged)
    }
}
