//! Round 0 after a restart (`docs/internals/protocol.md#the-fast-path`).
//!
//! A key's home seat sends an entry to the others while its own vote is on its way to the disk. If it crashes then, it does
//! not know any more what it has proposed, and must not propose anything else in round 0. So after a restart it uses both
//! phases, until a quorum of seats has fenced off its earlier openings. Such a seat accepts no ballot of round 0 from before
//! this opening any more, has nothing undecided of what it had accepted for the home seat's keys, and has said up to where the
//! home seat has to catch up with it.
//!
//! This file has the side of the seats that are asked. `round_zero` has that of the home seat.

use std::hash::{Hash, Hasher};

use super::{Registers, Sender};
use crate::codec::wire_struct;
use crate::paxos::QueryId;
use crate::replica::runtime::{Context, Slot};
use crate::rules::Rules;
use crate::sorted::{Gather, Map};
use crate::types::{Ballot, Opening, Register, Round, Seat};
use crate::wire::Message;

/// Of this seat no ballot of round 0 is accepted that it made before that opening of its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fence {
    pub(crate) seat: Seat,
    pub(crate) from: Opening,
}

wire_struct!(Fence { seat, from });

#[derive(Clone, Default)]
pub(super) struct Fences {
    from: Map<Seat, Opening>,
    is_dirty: bool,
    /// For each fenced seat, the registers of its keys that had an undecided vote here when it was fenced.
    undecided: Map<Seat, Vec<Register>>,
}

impl Fences {
    pub(super) fn digest(&self, hasher: &mut impl Hasher) {
        self.from.hash(hasher);
    }

    /// Ballots of earlier epochs are over, and with them what was fenced off.
    pub(super) fn forget(&mut self) {
        self.is_dirty |= !self.from.is_empty();
        self.from = Map::new();
        self.undecided = Map::new();
    }

    /// A quorum has promised a higher ballot in a register and had accepted nothing, so no ballot of round 0 can be chosen
    /// there. That says nothing about later generations of the key: the promises may have been delayed.
    pub(super) fn record_nothing(&mut self, rules: Rules, empty: &Register) {
        let is_released = |register: &Register| match rules.nothing_by_generation() {
            true => register == empty,
            false => register.id == empty.id,
        };
        self.undecided.values_mut().for_each(|undecided| undecided.retain(|other| !is_released(other)));
    }
}

impl Registers {
    /// Takes in the fences that were on disk.
    pub(crate) fn load_fences(&mut self, fences: Vec<Fence>) {
        self.fences.from = fences.into_iter().map(|fence| (fence.seat, fence.from)).collect();
    }

    /// All fences, if they have changed since they were last in a batch.
    pub(crate) fn take_fences(&mut self) -> Option<Vec<Fence>> {
        let fences = self.fences.from.iter().map(|(seat, from)| Fence { seat: *seat, from: *from });
        std::mem::take(&mut self.fences.is_dirty).then(|| fences.gather())
    }

    /// Whether a ballot is fenced off.
    pub(super) fn is_fenced_off(&self, cx: &Context, ballot: Ballot) -> bool {
        let from = self.fences.from.get(&ballot.seat).copied().unwrap_or_default();
        ballot.round == Round(0) && ballot.opening < from && cx.rules.keep_fences()
    }

    /// A seat has started anew. It asks again until it has a reply.
    pub(crate) fn handle_fence(&mut self, cx: &mut Context, from: Sender, query: QueryId) {
        let before = self.fences.from.get(&from.seat).copied().unwrap_or_default();
        if query.opening < before {
            return;
        }
        if query.opening > before {
            self.fences.from.insert(from.seat, query.opening);
            self.fences.is_dirty = true;
            self.fences.undecided.remove(&from.seat);
        }
        let before = self.fences.undecided.remove(&from.seat);
        let mut undecided = match before {
            Some(undecided) => undecided,
            None if cx.rules.fence_what_is_decided() => self.finish_for(cx, from.seat),
            None => Vec::new(),
        };
        undecided.retain(|register| self.has_undecided_vote(register));
        let is_decided = undecided.is_empty();
        self.fences.undecided.insert(from.seat, undecided);
        if is_decided {
            // What was learned up to here is to be in the batch that the reply waits for.
            self.is_urgent = true;
            debug_assert_eq!(self.fences.from.get(&from.seat).copied().unwrap_or_default(), query.opening);
            let learned = self.changes.last();
            from.reply(cx, Message::Fenced { query, learned });
        }
    }

    fn has_undecided_vote(&self, register: &Register) -> bool {
        let held = self.by_id(&register.id).map(|record| &record.held);
        held.is_some_and(|held| held.generation() == register.generation && held.is_unlearned())
    }

    /// Starts at once to finish every undecided vote on a seat's keys, and returns their registers.
    fn finish_for(&mut self, cx: &Context, seat: Seat) -> Vec<Register> {
        let of_seat = self.undecided_votes().filter(|(_, record)| record.home == seat);
        let undecided: Map<Slot, Register> =
            of_seat.map(|(slot, record)| (slot, record.register())).collect();
        for slot in undecided.keys() {
            self.unlearned.push_front((cx.now, *slot, 0));
        }
        undecided.into_values().gather()
    }
}
