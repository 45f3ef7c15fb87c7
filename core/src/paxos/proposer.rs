//! The proposer: drives one ballot through both phases. *Paxos Made Simple* §2.2, phases 1a and 2a.

use crate::paxos::{AcceptorState, Learner, Tally};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::types::{Ballot, Entry, Lease, Round, Seat, Seats};

/// One ballot for one register. A new try is a new proposer with a higher ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Proposer {
    ballot: Ballot,
    quorum: usize,
    /// What to propose if no acceptor has accepted anything; a get that finishes a round has nothing of its own.
    own: Option<Entry>,
    phase: Phase,
    /// Acceptors that have promised a higher ballot.
    refused: Seats,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// Phase 1: gathering promises.
    Preparing { promised: Seats, highest: Option<(Ballot, Entry)>, ended: Vec<Lease> },
    /// Phase 2: this entry is proposed, and votes are counted.
    Accepting { entry: Entry, learner: Learner },
}

/// What a promise leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Nothing yet.
    Wait,
    /// Phase 2a: ask all acceptors to accept this.
    Accept(Entry),
    /// An acceptor knows that this was chosen.
    Chosen(Entry),
    /// A quorum has promised and accepted nothing, and there is nothing to propose: nothing was chosen when the first
    /// of them promised.
    Nothing,
    /// Leases of the own entry have ended: it must not be proposed.
    OwnEnded(Vec<Lease>),
}

impl Proposer {
    /// Starts at phase 1, with a ballot never used before.
    pub fn new(ballot: Ballot, quorum: usize, own: Option<Entry>) -> Self {
        debug_assert!(quorum > 0 && ballot.round > Round(0), "round 0 has no phase 1");
        let phase = Phase::Preparing { promised: Seats::default(), highest: None, ended: Vec::new() };
        Self { ballot, quorum, own, phase, refused: Seats::default() }
    }

    /// Starts at phase 2, as the home seat may in round 0.
    pub fn home(ballot: Ballot, quorum: usize, entry: Entry) -> Self {
        debug_assert!(quorum > 0 && ballot.round == Round(0), "only round 0 may skip phase 1");
        Self { ballot, quorum, own: None, phase: Phase::accepting(entry), refused: Seats::default() }
    }

    /// The ballot that this proposer drives.
    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// The entry that phase 2 proposes.
    pub fn proposed(&self) -> Option<&Entry> {
        match &self.phase {
            Phase::Accepting { entry, .. } => Some(entry),
            Phase::Preparing { .. } => None,
        }
    }

    /// Counts a promise. One that comes when phase 1 is over counts for nothing.
    ///
    /// `ended` are the leases that have ended at that acceptor, of those that the Prepare named.
    pub fn promise(&mut self, rules: Rules, seat: Seat, state: AcceptorState, ended: Vec<Lease>) -> Step {
        let Phase::Preparing { promised, highest, ended: all_ended } = &mut self.phase else {
            return Step::Wait;
        };
        match state {
            AcceptorState::Learned { entry } => return Step::Chosen(entry),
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
        // The heart of Paxos: what may have been chosen already is proposed again, and nothing else.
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

    /// Counts a refusal: an acceptor has promised a higher ballot. Returns whether the ballot is lost, since too few of the
    /// acceptors that are `up` are left for a quorum.
    pub fn refuse(&mut self, seat: Seat, up: usize) -> bool {
        self.refused.insert(seat);
        up.saturating_sub(self.refused.count()) < self.quorum
    }

    /// Whether an acceptor has promised a higher ballot.
    pub fn is_refused(&self) -> bool {
        self.refused.count() > 0
    }

    /// Counts a vote. `flagged` is whether the voter saw a lease of the entry ended.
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
    fn a_quorum_of_votes_decides_and_one_seat_has_one() {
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
