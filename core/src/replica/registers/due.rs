//! Which attempts are tried again, and when.
//!
//! An attempt has one time at most, and knows it. Its entry here goes when it has another time, or is over.

use std::time::Duration;

use super::Registers;
use crate::replica::runtime::Slot;
use crate::sorted::{Set, sort_by};

/// See the [module](self).
#[derive(Clone, Default)]
pub(super) struct Due(Set<(Duration, Slot)>);

impl Due {
    /// An attempt is over that was to be tried again at that time.
    pub(super) fn cancel(&mut self, slot: Slot, at: Option<Duration>) {
        if let Some(at) = at {
            self.0.remove(&(at, slot));
        }
    }
}

impl Registers {
    /// Sets when an attempt is tried again, in place of the time that it had.
    pub(super) fn set_due(&mut self, slot: Slot, at: Duration) {
        if let Some(attempt) = self.attempt_mut(slot) {
            let before = attempt.due.replace(at);
            if before != Some(at) {
                self.due.cancel(slot, before);
                self.due.0.insert((at, slot));
            }
        }
    }

    /// When the next attempt is tried again.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        self.due.0.first().map(|(at, _)| *at)
    }

    /// Takes out the attempts whose time has come: by their times, and where these are the same in the order of listings.
    pub(crate) fn take_due(&mut self, now: Duration) -> Vec<Slot> {
        let mut due = Vec::new();
        while let Some((at, slot)) = self.due.0.first().copied()
            && at <= now
        {
            self.due.0.remove(&(at, slot));
            if let Some(attempt) = self.attempt_mut(slot) {
                attempt.due = None;
                due.push((at, slot));
            }
        }
        sort_by(&mut due, |one, other| {
            one.0.cmp(&other.0).then_with(|| self.id(one.1).cmp(&self.id(other.1)))
        });
        due.into_iter().map(|(_, slot)| slot).collect()
    }
}
