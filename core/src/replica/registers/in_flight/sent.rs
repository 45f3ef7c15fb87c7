//! What a pending write keeps for an [inquiry](crate::replica::registers::roles::inquiry).

use std::time::Duration;

use super::swap::Swap;
use crate::replica::peers::Poll;
use crate::types::{Entry, Epoch, Generation, KeyVersion, RequestId};
use crate::wire::Asked;

/// A client's write that has left this seat or another, and whose outcome is not known.
#[derive(Clone, Debug, Hash)]
pub(in super::super) struct Sent {
    /// The register that it competes for.
    pub(in super::super) version: KeyVersion,
    pub(in super::super) writer: RequestId,
    /// `None` for the retry of a swap.
    pub(in super::super) entry: Option<Entry>,
    /// `None` for a retry, or if a seat was missing.
    pub(in super::super) term: Option<u64>,
    pub(in super::super) inquiry: Option<Inquiry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Question {
    /// Has any seat learned the swap, and does a quorum abstain?
    Receipt,
    /// Has a quorum accepted no end of the put's leases?
    Leases,
    /// Does this seat know every compaction that may have ended the put's latch?
    Epoch,
}

#[derive(Clone, Debug, Hash)]
pub(in super::super) struct Inquiry {
    pub(in super::super) question: Question,
    /// Whether each seat abstains. Its replies count across the epochs of one term.
    pub(in super::super) poll: Poll<bool>,
    pub(in super::super) term: u64,
    /// What the last query named. A seat that is past either does not reply.
    pub(in super::super) asked_in: (Epoch, Generation),
    pub(in super::super) repeat_at: Duration,
    pub(in super::super) repeats: u8,
    /// Whether a reply has flagged the receipt, or a lease of the put.
    pub(in super::super) is_flagged: bool,
    /// Whether a reply's horizon covers the swap, so that a missing receipt shows nothing.
    pub(in super::super) is_forgotten: bool,
}

impl Sent {
    pub(in super::super) fn first(generation: Generation, entry: &Entry, term: Option<u64>) -> Self {
        let (version, writer) = (entry.first_version_in(generation), entry.writer());
        Self { version, writer, entry: Some(entry.clone()), term, inquiry: None }
    }

    pub(super) fn retry(swap: &Swap) -> Self {
        Self { version: swap.expected.next(), writer: swap.request, entry: None, term: None, inquiry: None }
    }

    /// What its queries ask about.
    pub(in super::super) fn asked(&self) -> Asked {
        match &self.entry {
            Some(entry) if entry.revision() == 0 => Asked::leases(&entry.leases),
            _ => Asked::swap(self.writer.into(), self.version.generation),
        }
    }
}
