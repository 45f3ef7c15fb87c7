//! What must hold of records and attempts. Debug builds assert it, so the simulation and the fuzzers stop at the cause.
//!
//! Everything here holds whatever peers send. A slot from a queue may be stale, and is looked up with `record` or `attempt`.
//! A slot that the caller is working on is looked up with `opened` or `running`, which assert that it is there.

use super::attempt::{Attempt, Stage};
use super::{KeyRecord, Registers};
use crate::replica::runtime::Slot;
use crate::types::{Ballot, Generation};

/// Something that cannot be missing. A release build skips the step if it is, which is as safe as a lost message.
#[track_caller]
pub(super) fn expected<T>(item: Option<T>) -> Option<T> {
    debug_assert!(item.is_some(), "a record, an attempt or a proposal is missing");
    item
}

impl Registers {
    #[track_caller]
    pub(super) fn opened(&self, slot: Slot) -> Option<&KeyRecord> {
        expected(self.record(slot))
    }

    #[track_caller]
    pub(super) fn opened_mut(&mut self, slot: Slot) -> Option<&mut KeyRecord> {
        expected(self.record_mut(slot))
    }

    #[track_caller]
    pub(super) fn running(&self, slot: Slot) -> Option<&Attempt> {
        expected(self.attempt(slot))
    }

    #[track_caller]
    pub(super) fn running_mut(&mut self, slot: Slot) -> Option<&mut Attempt> {
        expected(self.attempt_mut(slot))
    }

    /// Whether the acceptor holds a vote for this ballot, and has promised no other.
    pub(super) fn is_voted_for(&self, slot: Slot, generation: Generation, ballot: Ballot) -> bool {
        self.opened(slot).is_some_and(|record| {
            let voted = record.held.accepted().map(|(voted, _)| voted);
            (record.held.generation(), voted, record.held.promised())
                == (generation, Some(ballot), Some(ballot))
        })
    }

    /// Asserts that an attempt that has just advanced can be found, and will be woken.
    pub(super) fn check_attempt(&self, slot: Slot) {
        if !cfg!(debug_assertions) {
            return;
        }
        let Some(attempt) = self.attempt(slot) else { return };
        debug_assert_eq!(self.attempting.get(attempt.place), Some(&slot));
        debug_assert!(attempt.generation >= self.generation(slot), "it lags behind its own acceptor");
        debug_assert!(!attempt.pending.is_empty() || attempt.has_proposed(), "nobody needs it");
        let is_waiting = !matches!(attempt.stage, Stage::Idle);
        debug_assert!(
            !is_waiting || attempt.due.is_some(),
            "it has no timer, so a lost message would stop it"
        );
        if matches!(attempt.stage, Stage::Reading { .. } | Stage::Proposing { .. }) {
            debug_assert_eq!(self.queried(attempt.query), Some(slot), "its replies would not find it");
        }
    }
}
