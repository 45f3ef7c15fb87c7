//! A compact representation of an acceptor's state for one key. Nearly all keys have a learned entry, for which ballots
//! no longer matter.

use crate::codec::{Wire, Writer};
use crate::paxos::{Acceptor, AcceptorState};
use crate::rules::Rules;
use crate::types::{Ballot, Entry, Generation, KeyVersion};

/// An [`Acceptor`], stored inline in the common cases.
#[derive(Clone, Debug, Default)]
pub(crate) struct Held {
    /// The newest generation. All earlier ones have ended.
    generation: Generation,
    state: State,
}

#[derive(Clone, Debug, Default)]
enum State {
    /// No promise and no vote.
    #[default]
    Vacant,
    Learned(Entry),
    /// In the same generation as the [`Held`].
    Other(Box<Acceptor>),
}

impl From<Acceptor> for Held {
    #[inline]
    fn from(acceptor: Acceptor) -> Self {
        let generation = acceptor.generation;
        let state = match acceptor {
            // Stores of version 1 keep a promise even beside a permanent entry, which has no next revision.
            Acceptor { promised, state: AcceptorState::Learned { entry }, .. }
                if promised.is_none() || entry.is_permanent() =>
            {
                State::Learned(entry)
            }
            Acceptor { promised: None, state: AcceptorState::Empty {}, .. } => State::Vacant,
            acceptor => State::Other(Box::new(acceptor)),
        };
        Self { generation, state }
    }
}

impl Held {
    pub(super) fn vacant(generation: Generation) -> Self {
        Self { generation, state: State::Vacant }
    }

    /// A learned entry in generation 0.
    pub(super) fn once(entry: Entry) -> Self {
        Self { generation: Generation(0), state: State::Learned(entry) }
    }

    pub(crate) fn to_acceptor(&self) -> Acceptor {
        self.clone().into_acceptor()
    }

    #[inline]
    fn into_acceptor(self) -> Acceptor {
        let state = match self.state {
            State::Vacant => AcceptorState::Empty {},
            State::Learned(entry) => AcceptorState::Learned { entry },
            State::Other(acceptor) => return *acceptor,
        };
        Acceptor { generation: self.generation, promised: None, state }
    }

    /// Applies `act` to the acceptor, and stores the result compactly.
    pub(crate) fn change<R>(&mut self, act: impl FnOnce(&mut Acceptor) -> R) -> R {
        if let State::Other(acceptor) = &mut self.state {
            let result = act(acceptor);
            self.generation = acceptor.generation;
            if !acceptor.is_unlearned() && acceptor.promised.is_none() {
                *self = std::mem::take(self).into_acceptor().into();
            }
            return result;
        }
        let mut acceptor = std::mem::take(self).into_acceptor();
        let result = act(&mut acceptor);
        *self = acceptor.into();
        result
    }

    /// Writes the encoding of the [`Acceptor`], without cloning its entry.
    pub(super) fn write(&self, w: &mut Writer) {
        match &self.state {
            State::Vacant => self.to_acceptor().write(w),
            State::Learned(entry) => {
                w.array(3);
                self.generation.write(w);
                w.raw(&[0xf6, 0x82, 0x02]); // No promise, and the heads of `AcceptorState::Learned`.
                entry.write(w);
            }
            State::Other(acceptor) => acceptor.write(w),
        }
    }

    /// Whether the only state is that the key is vacant, in a generation no higher than `floor`.
    pub(crate) fn is_vacant_at(&self, floor: Generation) -> bool {
        matches!(self.state, State::Vacant) && self.generation <= floor
    }

    pub(crate) fn generation(&self) -> Generation {
        self.generation
    }

    /// The entry that was accepted or learned in the newest generation.
    pub(crate) fn entry(&self) -> Option<&Entry> {
        match &self.state {
            State::Vacant => None,
            State::Learned(entry) => Some(entry),
            State::Other(acceptor) => acceptor.state.entry(),
        }
    }

    /// The entry that is accepted but not known to be chosen, with its ballot.
    pub(crate) fn accepted(&self) -> Option<(Ballot, &Entry)> {
        match &self.state {
            State::Other(acceptor) => acceptor.state.vote(),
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
        match &self.state {
            State::Other(acceptor) => acceptor.promised,
            _ => None,
        }
    }

    /// The entry that is known to be chosen in the newest generation.
    pub(crate) fn newest_learned(&self) -> Option<&Entry> {
        match &self.state {
            State::Vacant => None,
            State::Learned(entry) => Some(entry),
            State::Other(acceptor) => acceptor.state.learned(),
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
        match &self.state {
            State::Vacant => generation >= self.generation,
            State::Learned(_) => generation > self.generation || !rules.home_once(),
            State::Other(acceptor) => acceptor.is_untouched(rules, generation),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::encode;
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
        let (rules, [first, second, third]) = (Rules::default(), [0, 1, 2].map(Generation));
        let steps: [&dyn Fn(&mut Acceptor); 9] = [
            &|acceptor| drop(acceptor.read(rules, first)),
            &|acceptor| drop(acceptor.prepare(rules, first, ballot(1))),
            &|acceptor| drop(acceptor.accept(rules, first, ballot(1), entry(1), false)),
            &|acceptor| {
                acceptor.learn(rules, first, entry(1));
            },
            &|acceptor| drop(acceptor.prepare(rules, first, ballot(2))),
            &|acceptor| drop(acceptor.read(rules, second)),
            &|acceptor| drop(acceptor.prepare(rules, second, ballot(1))),
            &|acceptor| drop(acceptor.prepare(rules, third, ballot(1))),
            &|acceptor| {
                acceptor.learn(rules, third, entry(2));
            },
        ];
        let (mut held, mut acceptor) = (Held::default(), Acceptor::default());
        for step in steps {
            held.change(step);
            step(&mut acceptor);
            assert_eq!(held.to_acceptor(), acceptor);
            assert_eq!(held.generation(), acceptor.generation);
            let mut written = Writer::new();
            held.write(&mut written);
            assert_eq!(written.finish(), encode(&acceptor));
            assert_eq!(held.entry(), acceptor.state.entry());
            assert_eq!(held.is_unlearned(), acceptor.is_unlearned());
            assert_eq!(held.is_vacant_at(first), acceptor == Acceptor::default());
            for generation in [first, second, third, Generation(3)] {
                assert_eq!(held.learned(generation), acceptor.learned(generation));
                let untouched = acceptor.is_untouched(rules, generation);
                assert_eq!(held.is_untouched(rules, generation), untouched);
            }
        }
        assert!(size_of::<Held>() <= 64);
    }
}
