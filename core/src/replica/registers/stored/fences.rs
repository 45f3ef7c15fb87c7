//! Fences against round-0 ballots from before a restart.
//!
//! A key's home seat sends Accept while its own vote is still being written. If it crashes then, it no longer knows
//! what it proposed, and must not propose another entry in round 0. So after a restart it runs both phases until a
//! quorum has fenced off its earlier openings. A seat confirms a fence once it refuses round 0 from those openings and
//! holds no undecided vote on the home seat's keys. The confirmation says how far the home seat has to catch up with
//! it.
//!
//! This is the state of the seats that confirm. `durability::round_zero` is the home seat's side.
// See `docs/internals/protocol.md#the-fast-path`.

use std::hash::{Hash, Hasher};

use crate::codec::wire_struct;
use crate::rules::Rules;
use crate::sorted::{Gather, Map};
use crate::types::{Ballot, KeyId, KeyVersion, Opening, Round, Seat};

/// The stored form of a fence: round-0 ballots of `seat` from before the opening `from` are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fence {
    seat: Seat,
    from: Opening,
}

wire_struct!(Fence { seat, from });

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Fences {
    from: Map<Seat, Opening>,
    is_dirty: bool,
    /// For each fenced seat, the registers of its keys that had an undecided vote here when the fence was set.
    blocking: Map<Seat, Vec<(KeyId, KeyVersion)>>,
}

impl Fences {
    pub(crate) fn load(&mut self, fences: Vec<Fence>) {
        self.from = fences.into_iter().map(|fence| (fence.seat, fence.from)).collect();
    }

    /// All fences, if any has changed since they were last in a batch.
    pub(crate) fn take_dirty(&mut self) -> Option<Vec<Fence>> {
        let fences = self.from.iter().map(|(seat, from)| Fence { seat: *seat, from: *from });
        std::mem::take(&mut self.is_dirty).then(|| fences.gather())
    }

    /// The first opening of a seat whose round-0 ballots are accepted.
    pub(crate) fn of(&self, seat: Seat) -> Opening {
        self.from.get(&seat).copied().unwrap_or_default()
    }

    pub(in super::super) fn refuses(&self, ballot: Ballot) -> bool {
        ballot.round == Round(0) && ballot.opening < self.of(ballot.seat)
    }

    /// Fences off the openings of a seat before `opening`.
    pub(in super::super) fn raise(&mut self, seat: Seat, opening: Opening) {
        if opening > self.of(seat) {
            self.from.insert(seat, opening);
            self.is_dirty = true;
            self.blocking.remove(&seat);
        }
    }

    /// The registers that must be decided before a seat's fence is confirmed. `find` lists them on the first call.
    pub(in super::super) fn blocking(
        &mut self,
        seat: Seat,
        find: impl FnOnce() -> Vec<(KeyId, KeyVersion)>,
    ) -> &mut Vec<(KeyId, KeyVersion)> {
        self.blocking.entry(seat).or_insert_with(find)
    }

    /// A quorum has promised a higher ballot in a register and had accepted nothing, so no round-0 ballot can be chosen
    /// there. That says nothing about later versions of the key: the promises may have been delayed.
    pub(in super::super) fn release(&mut self, rules: Rules, id: &KeyId, empty: KeyVersion) {
        let is_released = |(key, version): &(KeyId, KeyVersion)| {
            key == id && (*version == empty || !rules.nothing_by_generation())
        };
        self.blocking.values_mut().for_each(|blocking| blocking.retain(|other| !is_released(other)));
    }

    pub(in super::super) fn clear(&mut self) {
        self.is_dirty |= !self.from.is_empty();
        self.from = Map::new();
        self.blocking = Map::new();
    }

    pub(in super::super) fn digest(&self, hasher: &mut impl Hasher) {
        self.from.hash(hasher);
    }
}
