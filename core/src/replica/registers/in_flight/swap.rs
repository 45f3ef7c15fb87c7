//! A pending swap, and what is known of its fate.
// See `docs/internals/protocol.md#swaps`.

use crate::rules::Rules;
use crate::types::{Entry, Generation, KeyVersion, RequestId, Stamp, SwapId, Value};
use crate::wire::SwapKind;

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
    pub(super) fn after(&self, entry: &Entry, revision: u64) -> Entry {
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
}
