//! A compact representation of an acceptor's state for one key. Nearly all keys have a learned entry, for which ballots
//! no longer matter.

use crate::paxos::{Acceptor, AcceptorState};
use crate::rules::Rules;
use crate::types::{Ballot, Entry, Generation, KeyVersion};

/// An [`Acceptor`], stored inline in the common cases.
#[derive(Clone, Debug, Default)]
pub(crate) enum Held {
    /// The initial state.
    #[default]
    Nothing,
    /// All earlier generations have ended, and this one has no promise or vote.
    Vacant(Generation),
    Learned {
        generation: Generation,
        entry: Entry,
    },
    Other(Box<Acceptor>),
}

impl From<Acceptor> for Held {
    fn from(acceptor: Acceptor) -> Self {
        match acceptor {
            // Stores of version 1 keep a promise even beside a permanent entry, which has no next revision.
            Acceptor { generation, promised, state: AcceptorState::Learned { entry } }
                if promised.is_none() || entry.is_permanent() =>
            {
                Self::Learned { generation, entry }
            }
            Acceptor { generation, promised: None, state: AcceptorState::Empty {} } => match generation {
                Generation(0) => Self::Nothing,
                generation => Self::Vacant(generation),
            },
            acceptor => Self::Other(Box::new(acceptor)),
        }
    }
}

impl Held {
    pub(crate) fn to_acceptor(&self) -> Acceptor {
        match self {
            Self::Nothing => Acceptor::default(),
            Self::Vacant(generation) => Acceptor { generation: *generation, ..Acceptor::default() },
            Self::Learned { generation, entry } => Acceptor {
                generation: *generation,
                promised: None,
                state: AcceptorState::Learned { entry: entry.clone() },
            },
            Self::Other(acceptor) => (**acceptor).clone(),
        }
    }

    /// Applies `act` to the acceptor, and stores the result compactly.
    pub(crate) fn change<R>(&mut self, act: impl FnOnce(&mut Acceptor) -> R) -> R {
        if let Self::Other(acceptor) = self {
            let result = act(acceptor);
            if !acceptor.is_unlearned() && acceptor.promised.is_none() {
                *self = std::mem::take(&mut **acceptor).into();
            }
            return result;
        }
        let mut acceptor = match std::mem::take(self) {
            Self::Learned { generation, entry } => {
                Acceptor { generation, promised: None, state: AcceptorState::Learned { entry } }
            }
            other => other.to_acceptor(),
        };
        let result = act(&mut acceptor);
        *self = acceptor.into();
        result
    }

    /// Whether the only state is that the key is vacant, in a generation no higher than `floor`.
    pub(crate) fn is_vacant_at(&self, floor: Generation) -> bool {
        match self {
            Self::Nothing => true,
            Self::Vacant(generation) => *generation <= floor,
            _ => false,
        }
    }

    pub(crate) fn generation(&self) -> Generation {
        match self {
            Self::Nothing => Generation(0),
            Self::Vacant(generation) | Self::Learned { generation, .. } => *generation,
            Self::Other(acceptor) => acceptor.generation,
        }
    }

    /// The entry that was accepted or learned in the newest generation.
    pub(crate) fn entry(&self) -> Option<&Entry> {
        match self {
            Self::Nothing | Self::Vacant(_) => None,
            Self::Learned { entry, .. } => Some(entry),
            Self::Other(acceptor) => acceptor.state.entry(),
        }
    }

    /// The entry that is accepted but not known to be chosen, with its ballot.
    pub(crate) fn accepted(&self) -> Option<(Ballot, &Entry)> {
        match self {
            Self::Other(acceptor) => acceptor.state.vote(),
            _ => None,
        }
    }

    /// The version for which the acceptor holds a vote.
    pub(crate) fn voted_version(&self) -> Option<KeyVersion> {
        self.accepted().map(|(_, entry)| entry.first_version_in(self.generation()))
    }

    /// The version that needs finishing: that of a vote, or of a tombstone, whose lease has to be ended.
    pub(crate) fn unfinished(&self) -> Option<KeyVersion> {
        let tombstone = || self.newest_learned().filter(|entry| entry.is_tombstone());
        self.voted_version().or_else(|| Some(tombstone()?.version_in(self.generation())))
    }

    /// The ballot below which nothing is accepted.
    pub(crate) fn promised(&self) -> Option<Ballot> {
        match self {
            Self::Other(acceptor) => acceptor.promised,
            _ => None,
        }
    }

    /// The entry that is known to be chosen in the newest generation.
    pub(crate) fn newest_learned(&self) -> Option<&Entry> {
        match self {
            Self::Learned { entry, .. } => Some(entry),
            Self::Other(acceptor) => acceptor.state.learned(),
            _ => None,
        }
    }

    /// The entry that is known to be chosen in a generation.
    pub(crate) fn learned(&self, generation: Generation) -> Option<&Entry> {
        self.newest_learned().filter(|_| self.generation() == generation)
    }

    /// Whether this revision or a later one is learned, or the generation is over.
    pub(crate) fn knows(&self, generation: Generation, revision: u64) -> bool {
        self.generation() > generation
            || self.learned(generation).is_some_and(|entry| entry.revision() >= revision)
    }

    /// Whether an entry is accepted and not known to be chosen.
    pub(crate) fn is_unlearned(&self) -> bool {
        self.accepted().is_some()
    }

    /// See [`Acceptor::is_untouched`].
    pub(crate) fn is_untouched(&self, rules: Rules, generation: Generation) -> bool {
        match self {
            Self::Nothing => true,
            Self::Vacant(newest) => generation >= *newest,
            Self::Learned { .. } => generation > self.generation() || !rules.home_once(),
            Self::Other(acceptor) => acceptor.is_untouched(rules, generation),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Epoch, Opening, RequestId, Round, Seat, Value};

    #[test]
    fn behaves_like_an_acceptor_and_fits_in_64_bytes() {
        let entry =
            |n: u8| Entry { value: Value::new(&n).unwrap(), leases: vec![], request: RequestId([n; 16]) };
        let ballot = |round| Ballot {
            epoch: Epoch(0),
            round: Round(round),
            seat: Seat::new(1).unwrap(),
            opening: Opening(1),
        };
        let (rules, first, second) = (Rules::default(), Generation(0), Generation(1));
        let steps: [&dyn Fn(&mut Acceptor); 7] = [
            &|acceptor| drop(acceptor.read(rules, first)),
            &|acceptor| drop(acceptor.prepare(rules, first, ballot(1))),
            &|acceptor| drop(acceptor.accept(rules, first, ballot(1), entry(1), false)),
            &|acceptor| {
                acceptor.learn(rules, first, entry(1));
            },
            &|acceptor| drop(acceptor.prepare(rules, first, ballot(2))),
            &|acceptor| drop(acceptor.read(rules, second)),
            &|acceptor| {
                acceptor.learn(rules, second, entry(2));
            },
        ];
        let (mut held, mut acceptor) = (Held::default(), Acceptor::default());
        for step in steps {
            held.change(step);
            step(&mut acceptor);
            assert_eq!(held.to_acceptor(), acceptor);
            assert_eq!(held.entry(), acceptor.state.entry());
            assert_eq!(held.is_unlearned(), acceptor.is_unlearned());
            assert_eq!(held.is_vacant_at(first), acceptor == Acceptor::default());
            for generation in [first, second, Generation(2)] {
                assert_eq!(held.learned(generation), acceptor.learned(generation));
                let untouched = acceptor.is_untouched(rules, generation);
                assert_eq!(held.is_untouched(rules, generation), untouched);
            }
        }
        assert!(size_of::<Held>() <= 64);
    }
}
