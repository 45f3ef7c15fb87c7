//! A pending swap, and what is known of its fate (`docs/internals/protocol.md#swaps`).

use crate::rules::Rules;
use crate::types::{Effect, Entry, Error, Generation, KeyVersion, RequestId, Stamp, SwapId, Value};
use crate::wire::{Outcome, SwapKind};

/// A request to replace one version of a key.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Swap {
    pub(crate) expected: KeyVersion,
    /// `None` for an erase, which writes a tombstone.
    pub(crate) value: Option<Value>,
    pub(crate) request: RequestId,
    pub(crate) fate: Fate,
    /// Whether an acceptor may have dropped its receipt, so that a missing one shows no loss.
    pub(crate) is_forgotten: bool,
    pub(crate) kind: SwapKind,
    /// The number of revisions that it skips.
    pub(crate) skipped: u16,
    /// For a set that waits: the swap that was asked to [skip revisions](super::passengers) for it.
    pub(crate) carrier: Option<RequestId>,
}

/// Whether a swap was chosen as the revision after the one that it expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Fate {
    /// No seat has proposed it, and no other seat has a copy.
    Untried,
    /// Some seat may have proposed it, or may still do so.
    Unknown,
    Chosen,
    Lost,
}

impl Swap {
    pub(crate) fn new(
        expected: KeyVersion,
        value: Option<Value>,
        request: RequestId,
        is_retry: bool,
    ) -> Self {
        let fate = if is_retry { Fate::Unknown } else { Fate::Untried };
        Self {
            expected,
            value,
            request,
            fate,
            is_forgotten: false,
            kind: SwapKind::Plain,
            skipped: 0,
            carrier: None,
        }
    }

    /// The swap that proposes `entry`.
    pub(in super::super) fn of(generation: Generation, entry: &Entry) -> Self {
        let expected = KeyVersion { generation, revision: entry.first_revision().saturating_sub(1) };
        let value = (!entry.is_tombstone()).then(|| entry.value.clone());
        Self { skipped: entry.skipped(), ..Self::new(expected, value, entry.writer(), false) }
    }

    /// Its entry, if it replaces `revision`. `entry` is any revision of its generation.
    fn after(&self, entry: &Entry, revision: u64) -> Entry {
        let own = entry.successor(self.request, self.value.clone());
        let revision = revision.saturating_add(1 + u64::from(self.skipped));
        let stamp = own.stamp().map(|stamp| Stamp { revision, ..stamp });
        own.stamped(stamp, self.skipped)
    }

    /// Whether a learned entry of its generation answers it, without a read.
    pub(in super::super) fn takes_hint(&self, rules: Rules, learned: &Entry) -> bool {
        let cannot_win = matches!(self.fate, Fate::Untried | Fate::Lost) || !rules.hints_follow_a_loss();
        self.kind != SwapKind::Plain
            && cannot_win
            && learned.is_mutable()
            && learned.revision() > self.expected.revision
    }

    /// The receipt to ask a quorum for, while the fate is unknown.
    pub(in super::super) fn missing_receipt(&self) -> Option<SwapId> {
        (self.fate == Fate::Unknown).then(|| self.request.into())
    }

    /// The entry to propose after `base`, if that is the expected version.
    pub(in super::super) fn candidate(
        &self,
        rules: Rules,
        generation: Generation,
        base: &Entry,
    ) -> Option<Entry> {
        if self.fate == Fate::Unknown && !rules.receipts_after_next() {
            return None;
        }
        let is_expected = base.version_in(generation) == self.expected || !rules.bind_to_revision();
        let next = is_expected.then(|| self.after(base, base.revision()))?;
        (base.admits(&next) || !rules.write_once_stays()).then_some(next)
    }

    /// Settles the fate if `chosen` is the revision that this swap competes for.
    pub(in super::super) fn settle(&mut self, generation: Generation, chosen: &Entry) {
        if chosen.first_version_in(generation) == self.expected.next() {
            self.fate = if chosen.writer() == self.request { Fate::Chosen } else { Fate::Lost };
        }
    }

    /// Whether its value is known to be chosen, as `version` or as an earlier revision of that generation.
    pub(in super::super) fn has_won_by(&self, version: KeyVersion) -> bool {
        let is_later = version.generation == self.expected.generation && version > self.expected;
        self.fate == Fate::Chosen && self.value.is_some() && is_later
    }

    /// The outcome of a swap that has won. `entry` is any revision of its generation.
    pub(in super::super) fn victory(&self, entry: &Entry) -> Outcome {
        Outcome::Value {
            entry: self.after(entry, self.expected.revision),
            generation: self.expected.generation,
            won: true,
        }
    }

    /// The outcome once the expected generation is over, unless the key's current state has to be read.
    ///
    /// Receipts cannot show that a value was never visible: its entry may have ended before a quorum learned it.
    pub(in super::super) fn after_end(&self) -> Option<Outcome> {
        match (self.fate, &self.value) {
            (Fate::Chosen, None) => Some(Outcome::Ended {}),
            (Fate::Chosen | Fate::Unknown, Some(_)) => Some(Outcome::Failed { error: Error::LeaseEnded }),
            _ => None,
        }
    }

    /// The outcome, if any yet, given a state that the key had during the request: `entry` in force, or no entry.
    ///
    /// A quorum was asked for the receipt, and replied after `entry` was chosen. If that is two revisions on, one of
    /// them voted for it, and so has the receipt of the revision in between.
    pub(in super::super) fn outcome(
        &self,
        rules: Rules,
        generation: Generation,
        entry: Option<&Entry>,
    ) -> Option<Outcome> {
        let failed = |error| Some(Outcome::Failed { error });
        let current = KeyVersion { generation, revision: entry.map_or(0, Entry::revision) };
        if generation > self.expected.generation {
            if let Some(outcome) = self.after_end() {
                return Some(outcome);
            }
        } else if let Some(entry) = entry.filter(|_| current >= self.expected) {
            match self.fate {
                _ if self.candidate(rules, generation, entry).is_some() => return None,
                _ if current == self.expected => {}
                Fate::Chosen => return Some(self.victory(entry)),
                _ if entry.first_version_in(generation) == self.expected.next()
                    && entry.writer() == self.request =>
                {
                    return Some(self.victory(entry));
                }
                Fate::Untried | Fate::Unknown | Fate::Lost => {}
            }
        } else if self.fate != Fate::Untried {
            // The key has yet to reach the expected version, and another copy of this swap could win then.
            return failed(Error::Timeout { effect: Effect::Unknown });
        }
        match entry {
            _ if self.is_forgotten && self.fate == Fate::Unknown => Some(Outcome::Forgotten {}),
            None => Some(Outcome::Absent { generation }),
            Some(entry) if self.value.is_some() && !entry.is_mutable() => failed(Error::WriteOnce),
            Some(entry) => Some(Outcome::Value { entry: entry.clone(), generation, won: false }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A receipt can arrive before its revision. An outdated read would then report the winner as a loser.
    #[test]
    fn only_a_chosen_value_at_a_later_revision_counts_as_won() {
        let expected = KeyVersion::default();
        let open = Swap::new(expected, Some(Value::yes()), RequestId([1; 16]), true);
        let chosen = Swap { fate: Fate::Chosen, ..open.clone() };
        assert!(chosen.has_won_by(expected.next()));
        assert!(!chosen.has_won_by(expected));
        assert!(!chosen.has_won_by(KeyVersion { generation: Generation(1), revision: 1 }));
        assert!(!open.has_won_by(expected.next()));
        assert!(!Swap { value: None, ..chosen }.has_won_by(expected.next()));
    }

    /// A seat that learns a later revision during the read never settles the fate.
    #[test]
    fn an_unmarked_duplicate_that_reads_its_own_revision_has_won() {
        let own = Entry::of_end().into_mutable().successor(RequestId([1; 16]), Some(Value::yes()));
        let outcome = Swap::of(Generation(0), &own).outcome(Rules::default(), Generation(0), Some(&own));
        assert!(matches!(outcome, Some(Outcome::Value { won: true, .. })));
    }
}
