//! The votes that this store has lately dropped with a generation.
//!
//! A store that has left a generation without a vote can *abstain* in an inquiry about it. This list is only in memory,
//! and a store that lacks a generation in it says nothing.
// See `docs/internals/protocol.md#inquiries`.

use std::collections::VecDeque;

use super::held::Held;
use crate::rules::Rules;
use crate::types::{Ballot, Generation, KeyId};

/// How many generations are kept. An inquiry follows within seconds of the end.
const LIMIT: usize = 4_096;

/// A generation whose entry this store had learned, and which it has left.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Left {
    pub(super) id: KeyId,
    pub(super) generation: Generation,
    /// The ballot of its vote for the next revision.
    pub(crate) vote: Option<Ballot>,
}

/// See the [module](self).
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct DroppedVotes {
    /// Oldest first.
    left: VecDeque<Left>,
    /// False while the store may hold entries that ended before it began to vote in its epoch. The stores that it has
    /// replaced may have dropped votes for those.
    pub(super) is_recording: bool,
}

impl DroppedVotes {
    pub(super) fn record(&mut self, id: &KeyId, generation: Generation, vote: Option<Ballot>) {
        if self.is_recording && !id.is_system() {
            if self.left.len() == LIMIT {
                self.left.pop_front();
            }
            // At once, so that a seat's memory does not creep up for days.
            self.left.reserve_exact(LIMIT - self.left.len());
            self.left.push_back(Left { id: id.clone(), generation, vote });
        }
    }

    /// Records that a key leaves the generation of `held`.
    pub(super) fn record_held(&mut self, id: &KeyId, held: &Held) {
        if held.newest_learned().is_some() {
            self.record(id, held.generation(), held.accepted().map(|(ballot, _)| ballot));
        }
    }

    /// The store begins to vote in an epoch.
    pub(crate) fn start_voting(&mut self, rules: Rules) {
        if rules.abstentions_end_with_epoch() {
            *self = Self::default();
        }
    }

    pub(crate) fn find(&self, id: &KeyId, generation: Generation) -> Option<&Left> {
        self.left.iter().rev().find(|left| left.generation == generation && left.id == *id)
    }
}
