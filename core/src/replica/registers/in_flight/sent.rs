//! What a pending write keeps for an [inquiry](crate::replica::registers::roles::inquiry).

use std::time::Duration;

use crate::replica::peers::Poll;
use crate::types::{Entry, Epoch, Generation};
use crate::wire::Asked;

/// A client's write that has left this seat, and whose outcome is not known.
#[derive(Clone, Debug, Hash)]
pub(in super::super) struct Sent {
    pub(in super::super) generation: Generation,
    pub(in super::super) entry: Entry,
    /// `None` if a seat was missing.
    pub(in super::super) term: Option<u64>,
    pub(in super::super) inquiry: Option<Inquiry>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Question {
    /// Has any seat learned the swap?
    Receipt,
    /// Has a quorum accepted no end of the put's leases?
    Leases,
    /// Does this seat know every compaction that may have ended the put's latch?
    Epoch,
}

#[derive(Clone, Debug, Hash)]
pub(in super::super) struct Inquiry {
    pub(in super::super) question: Question,
    /// Its replies count across the epochs of one term.
    pub(in super::super) poll: Poll<()>,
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
    /// What its queries ask about.
    pub(in super::super) fn asked(&self) -> Asked {
        match self.entry.revision() {
            0 => Asked::leases(&self.entry.leases),
            _ => Asked::receipt(self.entry.writer().into()),
        }
    }
}
