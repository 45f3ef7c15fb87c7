//! Inquiries: the outcome of a write whose generation has ended before its seat learned it.

use super::set::Set;
use super::store::{Entry, Store};
use super::{Id, Outcome, Roster, Rule, Spec};

/// The first try of a write that has left its seat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Sent {
    pub(super) entry: Entry,
    /// The stores that cannot have lost its receipt: the seats at that time, until they crash or the seats change.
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
}

impl Sent {
    pub(super) fn is_swap(&self) -> bool {
        self.entry.version.revision > 0
    }

    pub(super) fn is_over_at(&self, seat: &Store) -> bool {
        seat.generation > self.entry.version.generation
    }

    /// Whether the reply of a store counts.
    pub(super) fn trusts(&self, spec: &Spec, store: Id) -> bool {
        !self.is_swap() || self.witnesses.has(store) || !spec.keeps(Rule::InquiriesEndWithTerm)
    }
}

impl Inquiry {
    pub(super) fn new(sent: Sent, seat: &Store) -> Self {
        Self { entry: sent.entry, generation: seat.generation, is_flagged: false, is_within_horizon: false }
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
        (replies == needed).then_some(outcome)
    }
}
