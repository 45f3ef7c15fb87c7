//! The learner, which counts the votes for one ballot. *Paxos Made Simple* §2.3: acceptors reply to one distinguished
//! learner, the ballot's proposer, which notifies the other seats of the decision.

use crate::types::{Seat, Seats};

/// The votes for one ballot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Learner {
    seats: Seats,
    /// The subset of `seats` at which none of the entry's leases had ended when they voted.
    unflagged: Seats,
}

/// The result of the votes so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tally {
    /// Fewer than a quorum of votes have been counted.
    Open,
    /// A quorum has voted, so the entry is chosen.
    Chosen {
        /// Whether a quorum voted without flagging a lease. If so, no lease had ended at the first of those votes, and
        /// the entry was in force.
        in_force: bool,
    },
}

impl Learner {
    pub(super) fn votes(self) -> usize {
        self.seats.count()
    }

    /// Counts a vote, once per seat. `flagged` is whether a lease of the entry had ended at the voter.
    pub fn vote(&mut self, quorum: usize, seat: Seat, flagged: bool) -> Tally {
        self.seats.insert(seat);
        if !flagged {
            self.unflagged.insert(seat);
        }
        match self.seats.count() >= quorum {
            true => Tally::Chosen { in_force: self.unflagged.count() >= quorum },
            false => Tally::Open,
        }
    }
}
