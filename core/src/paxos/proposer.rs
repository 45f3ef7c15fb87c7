//! The proposer: drives one ballot through both phases. *Paxos Made Simple* §2.2, phases 1a and 2a.

use crate::paxos::{AcceptorState, Learner, Tally};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::types::{Ballot, Entry, Lease, Round, Seat, Seats};

/// Drives one ballot for one register. A retry needs a new proposer with a higher ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Proposer {
    ballot: Ballot,
    quorum: usize,
    /// The entry to propose if no acceptor reports one. `None` for a get that only finishes a round.
    own: Option<Entry>,
    phase: Phase,
    /// Acceptors that have promised a higher ballot.
    refused: Seats,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Phase 1: collecting promises.
    Preparing { promised: Seats, highest: Option<(Ballot, Entry)>, ended: Vec<Lease> },
    /// Phase 2: this entry is proposed, and votes are counted.
    Accepting { entry: Entry, learner: Learner },
}

/// The proposer's next action after a promise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Wait for more replies.
    Wait,
    /// Phase 2a: ask all acceptors to accept this.
    Accept(Entry),
    /// An acceptor has learned that this entry was chosen.
    Chosen(Entry),
    /// A quorum has promised without reporting an entry, and the proposer has none of its own. Nothing was chosen at
    /// the time of the first promise.
    Nothing,
    /// These leases of the proposer's own entry have ended, so it must not be proposed.
    OwnEnded(Vec<Lease>),
}

impl Proposer {
    /// Creates a proposer in phase 1. The ballot must never have been used before.
    pub fn new(ballot: Ballot, quorum: usize, own: Option<Entry>) -> Self {
        debug_assert!(quorum > 0 && ballot.round > Round(0), "round 0 has no phase 1");
        let phase = Phase::Preparing { promised: Seats::default(), highest: None, ended: Vec::new() };
        Self { ballot, quorum, own, phase, refused: Seats::default() }
    }

    /// Creates a proposer in phase 2, which only the home seat may do, in round 0.
    pub fn home(ballot: Ballot, quorum: usize, entry: Entry) -> Self {
        debug_assert!(quorum > 0 && ballot.round == Round(0), "only round 0 may skip phase 1");
        Self { ballot, quorum, own: None, phase: Phase::accepting(entry), refused: Seats::default() }
    }

    /// Returns the proposer's ballot.
    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// Returns the entry proposed in phase 2, or `None` during phase 1.
    pub fn proposed(&self) -> Option<&Entry> {
        match &self.phase {
            Phase::Accepting { entry, .. } => Some(entry),
            Phase::Preparing { .. } => None,
        }
    }

    /// Counts a promise. Promises that arrive after phase 1 are ignored.
    ///
    /// `ended` lists the leases that have ended at that acceptor, among those that the Prepare named.
    pub fn promise(&mut self, rules: Rules, seat: Seat, state: AcceptorState, ended: Vec<Lease>) -> Step {
        let Phase::Preparing { promised, highest, ended: all_ended } = &mut self.phase else {
            return Step::Wait;
        };
        match state {
            AcceptorState::Learned { entry } => return Step::Chosen(entry),
            AcceptorState::Revising { entry, .. } => return Step::Chosen(*entry),
            AcceptorState::Accepted { ballot, entry } => {
                let replaces = |(known, _): &(Ballot, Entry)| match rules.highest_accepted_wins() {
                    true => ballot > *known,
                    false => ballot <= *known,
                };
                if highest.as_ref().is_none_or(replaces) {
                    *highest = Some((ballot, entry));
                }
            }
            AcceptorState::Empty {} => {}
        }
        all_ended.extend(ended);
        promised.insert(seat);
        if promised.count() < self.quorum {
            return Step::Wait;
        }
        // Safety: an entry that may already be chosen must be proposed again, in place of the proposer's own.
        if let Some((_, entry)) = highest.take() {
            self.phase = Phase::accepting(entry.clone());
            return Step::Accept(entry);
        }
        let Some(own) = self.own.take() else { return Step::Nothing };
        let own_ended: Vec<Lease> =
            own.leases.iter().filter(|lease| all_ended.contains(lease)).cloned().gather();
        if !own_ended.is_empty() {
            return Step::OwnEnded(own_ended);
        }
        self.phase = Phase::accepting(own.clone());
        Step::Accept(own)
    }

    /// Counts a rejection by an acceptor that has promised a higher ballot.
    ///
    /// Returns whether the ballot is lost: too few of the `up` reachable acceptors remain to form a quorum.
    pub fn refuse(&mut self, seat: Seat, up: usize) -> bool {
        self.refused.insert(seat);
        up.saturating_sub(self.refused.count()) < self.quorum
    }

    /// Returns whether any acceptor has rejected the ballot.
    pub fn is_refused(&self) -> bool {
        self.refused.count() > 0
    }

    /// Whether a quorum has replied in this phase, but rejections make the ballot depend on the remaining acceptors.
    pub(crate) fn is_split(&self) -> bool {
        let granted = match &self.phase {
            Phase::Preparing { promised, .. } => promised.count(),
            Phase::Accepting { learner, .. } => learner.votes(),
        };
        granted < self.quorum && granted + self.refused.count() >= self.quorum
    }

    /// Counts a vote. `flagged` is whether a lease of the entry had ended at the voter.
    pub fn vote(&mut self, seat: Seat, flagged: bool) -> Tally {
        match &mut self.phase {
            Phase::Accepting { learner, .. } => learner.vote(self.quorum, seat, flagged),
            Phase::Preparing { .. } => Tally::Open,
        }
    }
}

impl Phase {
    fn accepting(entry: Entry) -> Self {
        Self::Accepting { entry, learner: Learner::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Epoch, Opening, RequestId, Round, Value};

    fn seat(n: u8) -> Seat {
        Seat::new(n).unwrap()
    }

    fn ballot(round: u64) -> Ballot {
        Ballot { epoch: Epoch(0), round: Round(round), seat: seat(1), opening: Opening(1) }
    }

    fn entry(n: u8) -> Entry {
        Entry { value: Value::new(&n).unwrap(), leases: vec![], request: RequestId([n; 16]) }
    }

    fn accepted(round: u64, n: u8) -> AcceptorState {
        AcceptorState::Accepted { ballot: ballot(round), entry: entry(n) }
    }

    #[test]
    fn the_entry_of_the_highest_ballot_is_proposed_again() {
        let rules = Rules::default();
        let mut proposer = Proposer::new(ballot(9), 3, Some(entry(1)));
        assert_eq!(proposer.promise(rules, seat(1), accepted(2, 2), vec![]), Step::Wait);
        assert_eq!(proposer.promise(rules, seat(2), accepted(4, 4), vec![]), Step::Wait);
        assert_eq!(proposer.promise(rules, seat(3), accepted(3, 3), vec![]), Step::Accept(entry(4)));
        assert_eq!(proposer.proposed(), Some(&entry(4)));
    }

    #[test]
    fn a_repeated_promise_counts_once() {
        let rules = Rules::default();
        let mut proposer = Proposer::new(ballot(2), 2, Some(entry(1)));
        assert_eq!(proposer.promise(rules, seat(1), AcceptorState::Empty {}, vec![]), Step::Wait);
        assert_eq!(proposer.promise(rules, seat(1), AcceptorState::Empty {}, vec![]), Step::Wait);
        assert_eq!(proposer.promise(rules, seat(3), AcceptorState::Empty {}, vec![]), Step::Accept(entry(1)));
    }

    #[test]
    fn a_quorum_of_distinct_votes_decides() {
        let mut proposer = Proposer::home(ballot(0), 2, entry(1));
        assert_eq!(proposer.vote(seat(1), false), Tally::Open);
        assert_eq!(proposer.vote(seat(1), false), Tally::Open);
        assert_eq!(proposer.vote(seat(2), true), Tally::Chosen { in_force: false });
        assert_eq!(proposer.vote(seat(3), false), Tally::Chosen { in_force: true });
    }

    #[test]
    fn a_ballot_is_lost_once_no_quorum_is_left() {
        let mut proposer = Proposer::new(ballot(1), 2, Some(entry(1)));
        assert!(!proposer.refuse(seat(1), 3) && !proposer.refuse(seat(1), 3));
        assert!(proposer.refuse(seat(1), 2), "one of two that are up");
        assert!(proposer.refuse(seat(2), 3));
    }

    #[test]
    fn an_ended_entry_is_not_proposed() {
        let rules = Rules::default();
        let latch = Lease::Latch { nonce: [1; 16] };
        let own = Entry { leases: vec![latch.clone()], ..entry(1) };
        let mut proposer = Proposer::new(ballot(1), 2, Some(own));
        let empty = AcceptorState::Empty {};
        assert_eq!(proposer.promise(rules, seat(1), empty.clone(), vec![latch.clone()]), Step::Wait);
        assert_eq!(proposer.promise(rules, seat(2), empty, vec![]), Step::OwnEnded(vec![latch]));
    }
}
