//! One store: its row of the key, and how far it has come with a change of the roster.

use paxoskv_core::paxos::{Acceptor, AcceptorState};
use paxoskv_core::{Entry, Generation, Rules};

use super::Epochs;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Store {
    pub(super) acceptor: Acceptor,
    /// The latest epoch that it has learned of.
    pub(super) epoch: usize,
    /// Whether it has yet to take over for that epoch.
    pub(super) is_sealed: bool,
    pub(super) is_bound: bool,
    /// The sealed stores whose state it has taken in, a bit for each.
    sources: u8,
    floor: u64,
}

impl Store {
    /// Whether it replies to a query of that epoch.
    pub(super) fn votes_in(&self, rules: Rules, epoch: usize) -> bool {
        (!self.is_sealed || !rules.sealed_seats_are_silent())
            && (self.epoch == epoch || !rules.epochs_match())
    }

    /// Whether it takes a generation for one that is over, since it is below the floor.
    pub(super) fn skips(&self, generation: Generation) -> bool {
        self.acceptor.generation < generation && generation.0 < self.floor
    }

    /// Learns of a later roster.
    pub(super) fn seal(&mut self, epoch: usize) {
        (self.epoch, self.is_sealed, self.is_bound, self.sources) = (epoch, true, false, 0);
    }

    /// Takes in that an entry is chosen.
    pub(super) fn learn(&mut self, generation: Generation, entry: Entry) {
        if generation >= self.acceptor.generation {
            self.acceptor = Acceptor { generation, promised: None, state: AcceptorState::Learned { entry } };
        }
    }

    /// Takes in that the generations before this one are over.
    pub(super) fn enter(&mut self, generation: Generation) {
        if generation > self.acceptor.generation {
            self.acceptor =
                Acceptor { generation: generation.max(Generation(self.floor)), ..Acceptor::default() };
        }
    }

    /// Drops the row of a vacant key, whatever its generation. At the floor this changes nothing.
    pub(super) fn forget(&mut self) {
        self.acceptor = Acceptor { generation: Generation(self.floor), ..Acceptor::default() };
    }

    /// Takes in the state of a store, which may be this one. Votes from then on, if that was the last one needed.
    pub(super) fn take_over(&mut self, model: &Epochs, own: usize, (from, other): (usize, &Self)) {
        let (rules, generation) = (model.rules, other.acceptor.generation);
        match other.acceptor.state.clone() {
            AcceptorState::Accepted { ballot, entry }
                if rules.take_over_undecided() && !self.skips(generation) =>
            {
                self.acceptor.take_over(rules, generation, ballot, entry);
            }
            AcceptorState::Learned { entry } if rules.take_over_learned() => self.learn(generation, entry),
            // A key that is vacant at the floor has no row.
            AcceptorState::Empty {} if generation.0 > other.floor => self.enter(generation),
            _ => {}
        }
        self.sources |= 1 << from | 1 << own;
        let previous = model.plan.rosters[self.epoch - 1];
        let sealed = previous.stores.iter().filter(|store| self.sources >> **store & 1 == 1).count();
        let is_voter = !other.is_sealed && other.epoch == self.epoch;
        if sealed >= previous.quorum() || is_voter || !rules.take_over_from_quorum() {
            (self.is_sealed, self.sources) = (false, 0);
            self.raise(model);
        }
    }

    /// Goes by the floor of its epoch.
    fn raise(&mut self, model: &Epochs) {
        let first = if model.rules.floor_never_falls() { 0 } else { self.epoch };
        let named = model.plan.rosters[first..=self.epoch].iter().map(|roster| roster.floor);
        self.floor = named.fold(self.floor, u64::max);
        let is_learned = matches!(self.acceptor.state, AcceptorState::Learned { .. });
        if !is_learned || !model.rules.keep_entries_in_force() {
            self.enter(Generation(self.floor));
        }
    }
}
