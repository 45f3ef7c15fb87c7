//! Inquiries: the outcome of a write whose generation has ended before its seat learned it.

use super::set::Set;
use super::store::{Ballot, Entry, Store};
use super::{Id, Outcome, Roster, Rule, Spec};

/// The first generation that a store has left after it had learned the entry. It is not durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Left {
    pub(super) generation: u8,
    /// The ballot of the vote that it has dropped.
    pub(super) vote: Option<Ballot>,
}

impl Left {
    pub(super) fn between(before: &Store, after: &Store) -> Option<Self> {
        let left = Self { generation: before.generation, vote: before.vote.map(|(ballot, _)| ballot) };
        (before.learned.is_some() && after.generation > before.generation).then_some(left)
    }
}

/// A write that has left its seat, or the retry of a swap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Sent {
    pub(super) entry: Entry,
    /// The stores that cannot have lost its receipt: the seats at its first try, until they crash or the seats
    /// change. A retry knows of none.
    pub(super) witnesses: Set,
}

/// A Read of a later generation than that of the write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Inquiry {
    entry: Entry,
    generation: u8,
    /// Whether a reply had the receipt of a swap, or flagged the lease of a put.
    is_flagged: bool,
    is_within_horizon: bool,
    /// How many of the replies are from witnesses, and how many abstain.
    witnesses: usize,
    abstentions: usize,
}

impl Sent {
    pub(super) fn is_swap(&self) -> bool {
        self.entry.version.revision > 0
    }

    pub(super) fn is_over_at(&self, seat: &Store) -> bool {
        seat.generation > self.entry.version.generation
    }

    /// Whether a store's lack of the receipt counts.
    fn trusts(&self, spec: &Spec, store: Id) -> bool {
        !self.is_swap() || self.witnesses.has(store) || !spec.keeps(Rule::InquiriesEndWithTerm)
    }
}

impl Inquiry {
    pub(super) fn new(sent: Sent, seat: &Store) -> Self {
        let Sent { entry, .. } = sent;
        let (is_flagged, is_within_horizon) = (false, false);
        Self {
            entry,
            generation: seat.generation,
            is_flagged,
            is_within_horizon,
            witnesses: 0,
            abstentions: 0,
        }
    }

    /// Counts a store's reply. Returns `None` if the store refuses the query.
    pub(super) fn deliver(&mut self, spec: &Spec, store: &mut Store) -> Option<()> {
        if spec.keeps(Rule::InquiriesCloseTheRegister) {
            store.enter(spec.rules(), self.generation)?;
        }
        let Entry { version, lease, writer } = self.entry;
        self.is_flagged |=
            if version.revision > 0 { store.receipts.has(writer) } else { store.flags.has(lease) };
        self.is_within_horizon |= store.horizon >= Some(version);
        Some(())
    }

    /// Counts what else a store's reply shows. `abstains_in` is the generation for which it abstains.
    pub(super) fn count(&mut self, spec: &Spec, sent: Sent, store: Id, abstains_in: Option<u8>) {
        self.witnesses += usize::from(sent.trusts(spec, store));
        self.abstentions += usize::from(sent.is_swap() && abstains_in == Some(self.entry.version.generation));
    }

    /// The outcome after this many replies, if they are enough.
    pub(super) fn outcome(&self, spec: &Spec, roster: &Roster, replies: usize) -> Option<Outcome> {
        if self.entry.version.revision == 0 {
            // A chosen put loses its generation only to the end of its lease, which a quorum has accepted.
            let outcome = if self.is_flagged { Outcome::Unknown } else { Outcome::Lost };
            return (replies == roster.quorum()).then_some(outcome);
        }
        if self.is_flagged {
            return Some(Outcome::Won);
        }
        let needed =
            if spec.keeps(Rule::InquiriesAskAllSeats) { roster.stores.len() } else { roster.quorum() };
        let outcome = if self.is_within_horizon { Outcome::Unknown } else { Outcome::Void };
        (self.witnesses == needed || self.abstentions == roster.quorum()).then_some(outcome)
    }
}
