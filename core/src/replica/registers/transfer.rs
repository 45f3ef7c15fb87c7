//! Hands a store's knowledge on: to others when the roster changes (`takeover`), and to backups.

use super::attempt::Stage;
use super::{KeyRecord, Registers};
use crate::replica::runtime::{Context, Event, Slot};
use crate::sorted::{Gather, Set};
use crate::types::{Bootstrap, SavedKey};
use crate::wire::Undecided;

impl Registers {
    /// The keys with a vote that may have been chosen, or may be yet. A key can come more than once.
    ///
    /// Such a vote waits to be finished, or has an attempt. Only a quorum of empty promises takes it off both lists, and then
    /// it cannot be chosen.
    pub(super) fn undecided_votes(&self) -> impl Iterator<Item = (Slot, &KeyRecord)> {
        let slots = self.unlearned.iter().map(|(_, slot, _)| slot).chain(&self.attempting);
        slots
            .filter_map(|slot| Some((*slot, self.record(*slot).filter(|record| record.held.is_unlearned())?)))
    }

    /// Every undecided vote, once, for a state transfer.
    pub(crate) fn undecided(&self) -> Vec<Undecided> {
        let mut seen = Set::new();
        let votes = self.undecided_votes().filter(|(slot, _)| seen.insert(*slot));
        let undecided = votes.filter_map(|(_, record)| {
            let (ballot, entry) = record.held.accepted()?;
            Some(Undecided { register: record.register(), ballot, entry: entry.clone() })
        });
        undecided.gather()
    }

    /// Proposes nothing new from now on, or goes on.
    pub(crate) fn pause(&mut self, pause: bool) {
        if std::mem::replace(&mut self.is_paused, pause) && !pause {
            self.make_all_ready();
        }
    }

    /// Whether anything but a roster is accepted here that may come to be chosen, or may have been.
    pub(crate) fn has_undecided(&self) -> bool {
        self.undecided_votes().any(|(slot, _)| !self.is_roster(slot))
    }

    /// Whether a ballot of this seat is under way, for anything but a roster.
    pub(crate) fn is_proposing(&self) -> bool {
        let attempts = self
            .attempting
            .iter()
            .filter(|slot| !self.is_roster(**slot))
            .filter_map(|slot| self.attempt(*slot));
        attempts.into_iter().any(|attempt| matches!(attempt.stage, Stage::Proposing { .. }))
    }

    /// No pause waits for a roster: it may stay undecided for ever, and then a backup is the way out.
    fn is_roster(&self, slot: Slot) -> bool {
        self.id(slot).and_then(Bootstrap::ends_epoch).is_some()
    }

    /// All keys, in the order of listings, as far as this store knows.
    pub(crate) fn saved_keys(&self) -> impl Iterator<Item = SavedKey> {
        self.index.iter().filter_map(|(id, slot)| {
            if *id == SavedKey::floor_id() {
                return SavedKey::floor(self.floor);
            }
            let (version, entry) = self.state(slot);
            SavedKey::new(id, version.generation, entry)
        })
    }

    /// The number of the last change, for a message that waits until all changes up to there are durable.
    pub(crate) fn tell_changes(&mut self) -> u64 {
        self.write_changes();
        self.changes.last()
    }

    /// Another store has accepted this under the roster before.
    pub(crate) fn take_over(&mut self, cx: &mut Context, undecided: Undecided) {
        let Undecided { register, ballot, entry } = undecided;
        let (slot, leases) = (self.open(&register.id), entry.leases.clone());
        if self.lifted(slot, register.generation) > register.generation {
            // It cannot have been chosen, or this store would know it.
            return self.close(slot);
        }
        let taken = self.vote(cx.rules, slot, |acceptor| {
            acceptor.take_over(cx.rules, register.generation, ballot, entry)
        });
        if taken == Some(true) {
            self.unlearned.push_back((cx.after(cx.settings.finish_after), slot, 0));
            if !leases.is_empty() {
                cx.emit(Event::Accepted(leases));
            }
        }
        self.close(slot);
    }

    /// The roster has changed: what was asked under the one before is asked anew.
    pub(crate) fn begin_anew(&mut self) {
        for slot in self.all_attempting() {
            let Some(attempt) = self.running_mut(slot) else { continue };
            if !matches!(attempt.stage, Stage::Waiting | Stage::Ending) {
                attempt.stage = Stage::Idle;
            }
            attempt.forwarded = false;
            let query = std::mem::take(&mut attempt.query);
            self.queries.remove(&query);
            self.ready.push_back(slot);
        }
        self.fences.forget();
    }
}
