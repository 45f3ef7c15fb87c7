//! Sets of stores, calls or leases.

use std::fmt;

use super::Id;

/// One bit for each of the numbers 0 to 7.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Set(u8);

impl Set {
    pub(crate) fn has(self, id: Id) -> bool {
        self.0 >> id & 1 == 1
    }

    pub(super) fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn iter(self) -> impl Iterator<Item = Id> {
        (0..8).filter(move |id| self.has(*id))
    }

    pub(super) fn insert(&mut self, id: Id) {
        self.0 |= 1 << id;
    }

    pub(super) fn remove(&mut self, id: Id) {
        self.0 &= !(1 << id);
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.0 |= other.0;
    }

    /// All subsets of that size.
    pub(super) fn subsets(self, len: usize) -> impl Iterator<Item = Self> {
        (0..=self.0).map(Self).filter(move |subset| subset.0 & !self.0 == 0 && subset.len() == len)
    }
}

impl FromIterator<Id> for Set {
    fn from_iter<I: IntoIterator<Item = Id>>(ids: I) -> Self {
        Self(ids.into_iter().fold(0, |bits, id| bits | 1 << id))
    }
}

impl fmt::Debug for Set {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}
