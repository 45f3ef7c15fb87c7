//! What a seat can know about a key when it [decides](super::decide) on a request.

use crate::replica::registers::in_flight::sent::Question;
use crate::types::{Entry, KeyVersion, RequestId};

#[derive(Clone, Copy)]
pub(crate) enum Evidence<'a> {
    /// What this store has learned, at any time.
    Store(Stored<'a>),
    /// A quorum has found an entry chosen.
    Entry(Read<'a>),
    /// A quorum has found nothing, in the query with this number.
    Vacancy { query: u64 },
    /// A mutable entry that this store has learned. It can be stale.
    Hint { learned: &'a Entry, offer: Option<Offer> },
    /// A set has won, and has skipped revisions for others.
    Carrier(Carrier<'a>),
    /// The seats' replies about a write whose entry has ended.
    Inquiry(Inquired),
}

#[derive(Clone, Copy)]
pub(crate) struct Stored<'a> {
    /// The latest revision in the attempt's generation.
    pub(crate) learned: Option<&'a Entry>,
    /// The request whose entry was in force when a quorum accepted it.
    pub(crate) winner: Option<RequestId>,
    pub(crate) own_leases: OwnLeases,
}

/// What this store has learned of the leases of a put's own entry.
#[derive(Clone, Copy)]
pub(crate) enum OwnLeases {
    /// None has ended, or the request is no put.
    Open,
    Ended,
    /// Its own latch has ended after it was sent, so a client may have erased it.
    MaybeErased,
}

#[derive(Clone, Copy)]
pub(crate) struct Read<'a> {
    /// The number of the query.
    pub(crate) query: u64,
    pub(crate) entry: &'a Entry,
    /// Whether the quorum was able to report on the entry's leases, and flagged none.
    pub(crate) is_in_force: bool,
    /// Whether a reply has flagged a lease of the request's own entry.
    pub(crate) has_flagged_own: bool,
}

/// The revisions that a set is asked to skip for others in its next try.
#[derive(Clone, Copy)]
pub(crate) struct Offer {
    pub(crate) carrier: RequestId,
    pub(crate) spare: u16,
}

#[derive(Clone, Copy)]
pub(crate) struct Carrier<'a> {
    pub(crate) request: RequestId,
    /// Any revision of its generation.
    pub(crate) learned: &'a Entry,
    /// The version before the next of its skipped revisions, and how many of those are left.
    pub(crate) expected: KeyVersion,
    pub(crate) spare: u16,
}

#[derive(Clone, Copy)]
pub(crate) struct Inquired {
    /// `None` if a put has ended with a lease other than its own latch, which shows nothing.
    pub(crate) question: Option<Question>,
    pub(crate) replies: Replies,
    pub(crate) abstentions: Abstentions,
    /// The current term of inquiries.
    pub(crate) term: u64,
    /// Whether a reply has flagged the receipt, or a lease of the put.
    pub(crate) is_flagged: bool,
    /// Whether a reply's horizon covers the swap, so that a missing receipt shows nothing.
    pub(crate) is_forgotten: bool,
    /// Whether a compaction has ended the put's latch.
    pub(crate) is_retired: bool,
    /// Whether a seat has stayed silent for so long that it counts as failed.
    pub(crate) is_overdue: bool,
}

/// How many seats have replied.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Replies {
    Few,
    Quorum,
    All,
}

/// How many seats have left a swap's generation without a vote that a seat could count.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Abstentions {
    TooFew,
    /// The linked seats that have yet to reply could complete a quorum.
    Awaited,
    Quorum,
}
