//! The votes that this store has lately dropped with a generation.
//!
//! A store that has left a generation without a vote can *abstain* in an inquiry about it. This list is only in memory,
//! and a store that lacks a generation in it says nothing.
// See `docs/internals/protocol.md#inquiries`.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::held::Held;
use crate::replica::runtime::Context;
use crate::rules::Rules;
use crate::types::{Ballot, Generation, KeyId};

/// The most generations of one period. A period otherwise lasts as long as receipts are kept.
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
#[derive(Clone, Default)]
pub(crate) struct DroppedVotes {
    /// Of the current period, and of the one before.
    recent: Vec<Left>,
    earlier: Vec<Left>,
    period_ends: Duration,
    /// False while the store may hold entries that ended before it began to vote in its epoch. The stores that it has
    /// replaced may have dropped votes for those.
    pub(super) is_recording: bool,
}

impl DroppedVotes {
    pub(super) fn record(&mut self, id: &KeyId, generation: Generation, vote: Option<Ballot>) {
        if self.is_recording && !id.is_system() {
            if self.recent.len() == LIMIT {
                self.earlier = std::mem::take(&mut self.recent);
            }
            self.recent.push(Left { id: id.clone(), generation, vote });
        }
    }

    pub(crate) fn expire(&mut self, cx: &Context) {
        if cx.now >= self.period_ends {
            self.earlier = std::mem::take(&mut self.recent);
            self.period_ends = cx.after(cx.settings.keep_names_for);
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
        self.recent.iter().chain(&self.earlier).find(|left| left.generation == generation && left.id == *id)
    }
}

impl Hash for DroppedVotes {
    /// For the model checker, in which no period ends.
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.recent, &self.earlier, self.is_recording).hash(hasher);
    }
}
