//! The acceptor. *Paxos Made Simple* §2.2, phases 1b and 2b.

use crate::codec::wire_struct;
use crate::paxos::AcceptorState;
use crate::rules::Rules;
use crate::types::{Ballot, Entry, Generation, Round};

/// One store's acceptor state for one key. Only the newest generation is kept.
///
/// This state must be durable before an [`Answer`] leaves the node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Acceptor {
    /// The newest generation that any message has named. It never decreases.
    pub generation: Generation,
    /// The highest ballot promised, in either phase. Round 0 is implicitly promised to the home seat.
    pub promised: Option<Ballot>,
    /// The accepted or learned entry of that generation, if any.
    pub state: AcceptorState,
}

wire_struct!(Acceptor { generation, promised, state });

/// An acceptor's reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// Phase 1b: a promise, with the state accepted so far.
    Promise(AcceptorState),
    /// Phase 2b: a vote.
    Accepted,
    /// A higher ballot was promised.
    Rejected(Ballot),
    /// The register is already decided, with this entry.
    Known(Entry),
    /// The key has advanced to this generation.
    Stale(Generation),
    /// The ballot uses round 0, but its seat is not the key's home seat.
    Invalid,
}

impl Default for Acceptor {
    fn default() -> Self {
        Self { generation: Generation(0), promised: None, state: AcceptorState::Empty {} }
    }
}

impl Acceptor {
    /// Advances to `generation` if it is newer, and fails with [`Answer::Stale`] if it is older.
    ///
    /// A sender that names a newer generation has learned that the older one's entry was chosen and has ended, so the
    /// older state can be discarded.
    fn enter(&mut self, rules: Rules, generation: Generation) -> Result<(), Answer> {
        if generation < self.generation && rules.stale_generations() {
            return Err(Answer::Stale(self.generation));
        }
        if generation > self.generation {
            *self = Self { generation, ..Self::default() };
        }
        Ok(())
    }

    /// Phase 1: promises to accept no ballot below `ballot`, unless a higher one was already promised.
    pub fn prepare(&mut self, rules: Rules, generation: Generation, ballot: Ballot) -> Answer {
        if let Err(stale) = self.enter(rules, generation) {
            return stale;
        }
        if let AcceptorState::Learned { .. } = self.state {
            return Answer::Promise(self.state.clone());
        }
        match self.promised {
            Some(promised) if promised > ballot && rules.keep_promises() => Answer::Rejected(promised),
            _ => {
                self.promised = self.promised.max(Some(ballot));
                debug_assert!(self.promised == Some(ballot) || !rules.keep_promises());
                Answer::Promise(self.state.clone())
            }
        }
    }

    /// Phase 2: accepts `entry`, unless a higher ballot was promised.
    ///
    /// `from_home` is whether the ballot's seat is the key's home seat. Only that seat may use round 0.
    pub fn accept(
        &mut self,
        rules: Rules,
        generation: Generation,
        ballot: Ballot,
        entry: Entry,
        from_home: bool,
    ) -> Answer {
        if ballot.round == Round(0) && !from_home && rules.home_only() {
            return Answer::Invalid;
        }
        if let Err(stale) = self.enter(rules, generation) {
            return stale;
        }
        if let AcceptorState::Learned { entry } = &self.state {
            return Answer::Known(entry.clone());
        }
        match self.promised {
            Some(promised) if promised > ballot && rules.keep_promises() => Answer::Rejected(promised),
            _ => {
                debug_assert!(self.promised <= Some(ballot) || !rules.keep_promises());
                debug_assert!(self.generation == generation || !rules.stale_generations());
                self.promised = Some(ballot);
                self.state = AcceptorState::Accepted { ballot, entry };
                Answer::Accepted
            }
        }
    }

    /// Merges an entry that another acceptor accepted in an earlier epoch, in which neither votes any more. Returns
    /// whether the entry was adopted.
    ///
    /// The entry with the higher ballot wins, as in a proposer's phase 1.
    pub fn take_over(&mut self, rules: Rules, generation: Generation, ballot: Ballot, entry: Entry) -> bool {
        let known = |state: &AcceptorState| match state {
            AcceptorState::Empty {} => false,
            AcceptorState::Accepted { ballot: known, .. } => *known >= ballot,
            AcceptorState::Learned { .. } => true,
        };
        if self.enter(rules, generation).is_err() || known(&self.state) {
            return false;
        }
        self.promised = self.promised.max(Some(ballot));
        self.state = AcceptorState::Accepted { ballot, entry };
        true
    }

    /// Returns whether the home seat may still use round 0 in `generation`.
    ///
    /// It may do so once, and only if its own acceptor, which accepts first, has neither promised nor accepted
    /// anything.
    pub fn is_untouched(&self, rules: Rules, generation: Generation) -> bool {
        let untouched = self.promised.is_none() && self.state == AcceptorState::Empty {};
        generation > self.generation || generation == self.generation && (untouched || !rules.home_once())
    }

    /// Returns the state in `generation`, first advancing to that generation if it is newer.
    ///
    /// # Errors
    /// [`Answer::Stale`] if the acceptor is in a newer generation.
    pub fn read(&mut self, rules: Rules, generation: Generation) -> Result<AcceptorState, Answer> {
        self.enter(rules, generation)?;
        Ok(self.state.clone())
    }

    /// Records that `entry` was chosen, replacing any accepted entry. Returns `false` if the register was already
    /// learned or the generation is stale.
    pub fn learn(&mut self, rules: Rules, generation: Generation, entry: Entry) -> bool {
        if self.enter(rules, generation).is_err() || matches!(self.state, AcceptorState::Learned { .. }) {
            return false;
        }
        debug_assert!(self.generation == generation || !rules.stale_generations());
        self.state = AcceptorState::Learned { entry };
        // A decided register needs no promise.
        self.promised = None;
        true
    }

    /// Returns the entry that is known to be chosen in `generation`, if any.
    pub fn learned(&self, generation: Generation) -> Option<&Entry> {
        match &self.state {
            AcceptorState::Learned { entry } if self.generation == generation => Some(entry),
            _ => None,
        }
    }

    /// Returns whether an entry is accepted but not known to be chosen.
    pub fn is_unlearned(&self) -> bool {
        matches!(self.state, AcceptorState::Accepted { .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::RequestId;
    use crate::types::Value;
    use crate::types::{Epoch, Opening, Seat};

    const G0: Generation = Generation(0);

    fn ballot(round: u64, seat: u8) -> Ballot {
        Ballot { epoch: Epoch(0), round: Round(round), seat: Seat::new(seat).unwrap(), opening: Opening(1) }
    }

    fn entry(n: u8) -> Entry {
        Entry { value: Value::new(&n).unwrap(), leases: vec![], request: RequestId([n; 16]) }
    }

    #[test]
    fn a_promise_rejects_lower_ballots() {
        let mut acceptor = Acceptor::default();
        assert_eq!(
            acceptor.prepare(Rules::default(), G0, ballot(2, 1)),
            Answer::Promise(AcceptorState::Empty {})
        );
        assert_eq!(acceptor.prepare(Rules::default(), G0, ballot(1, 3)), Answer::Rejected(ballot(2, 1)));
        assert_eq!(
            acceptor.accept(Rules::default(), G0, ballot(0, 1), entry(1), true),
            Answer::Rejected(ballot(2, 1))
        );
        assert_eq!(acceptor.accept(Rules::default(), G0, ballot(2, 1), entry(2), false), Answer::Accepted);
        let state = AcceptorState::Accepted { ballot: ballot(2, 1), entry: entry(2) };
        assert_eq!(acceptor.prepare(Rules::default(), G0, ballot(3, 2)), Answer::Promise(state));
    }

    #[test]
    fn only_the_home_seat_may_use_round_zero() {
        let mut acceptor = Acceptor::default();
        assert_eq!(acceptor.accept(Rules::default(), G0, ballot(0, 2), entry(1), false), Answer::Invalid);
        assert_eq!(acceptor, Acceptor::default());
        assert_eq!(acceptor.accept(Rules::default(), G0, ballot(0, 1), entry(1), true), Answer::Accepted);
        assert!(!acceptor.is_untouched(Rules::default(), G0));
        assert!(acceptor.is_untouched(Rules::default(), Generation(1)));
    }

    #[test]
    fn only_the_newest_generation_is_kept() {
        let mut acceptor = Acceptor::default();
        acceptor.accept(Rules::default(), G0, ballot(0, 1), entry(1), true);
        assert_eq!(
            acceptor.prepare(Rules::default(), Generation(2), ballot(1, 2)),
            Answer::Promise(AcceptorState::Empty {})
        );
        assert_eq!(
            acceptor.accept(Rules::default(), G0, ballot(9, 1), entry(1), true),
            Answer::Stale(Generation(2))
        );
        assert!(!acceptor.learn(Rules::default(), Generation(1), entry(1)));
    }

    #[test]
    fn a_learned_entry_is_never_replaced() {
        let mut acceptor = Acceptor::default();
        acceptor.accept(Rules::default(), G0, ballot(1, 1), entry(1), false);
        assert!(acceptor.learn(Rules::default(), G0, entry(2)));
        assert_eq!(
            acceptor.accept(Rules::default(), G0, ballot(5, 1), entry(3), false),
            Answer::Known(entry(2))
        );
        assert_eq!(
            acceptor.prepare(Rules::default(), G0, ballot(6, 1)),
            Answer::Promise(AcceptorState::Learned { entry: entry(2) })
        );
        assert_eq!(acceptor.learned(G0), Some(&entry(2)));
    }
}
