//! The structures that messages carry.

use super::hello::Claim;
use crate::codec::wire_struct;
use crate::types::{
    Ballot, Ended, Entry, Epoch, Generation, KeyId, Lease, Register, SessionId, SwapId, Value, page_of,
};

/// When a request reached its seat. Requests get a vacant key in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Arrival {
    /// The key's first generation that had not begun, or 0 for a request that goes first.
    pub before: Generation,
    /// The seat's Unix time in 65,536ths of a millisecond. It only orders the requests of one generation.
    pub time: u64,
}

wire_struct!(Arrival { before, time });

/// When a seat would expire a TTL session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TtlTimer {
    /// The session.
    pub session: SessionId,
    /// The revision of the session's state. The timer is valid for no other.
    pub revision: u64,
    /// The time of the expiry, in milliseconds on that seat's TTL clock.
    pub at: u64,
}

wire_struct!(TtlTimer { session, revision, at });

/// A decided register, as listed in a [`RevisedPage`](super::Message::RevisedPage).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The register.
    pub register: Register,
    /// The size of its value, in bytes.
    pub bytes: u32,
}

wire_struct!(Decision { register, bytes });

/// A decision or a vote in a [`Report`](super::Message::Report).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reported {
    /// The register.
    pub register: Register,
    /// The revision, as in a [`RevisedPage`](super::Message::RevisedPage).
    pub revision: u64,
}

wire_struct!(Reported { register, revision });

/// A summary of a decided entry, by which another seat can tell whether it holds the same one or a successor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest {
    /// The entry's register.
    pub register: Register,
    /// The entry's revision.
    pub revision: u64,
    /// Whether the entry has no leases, so that its generation can never be over.
    pub is_permanent: bool,
    /// The FNV-1a hash of the request ID, which all revisions share.
    pub request: u64,
    /// The FNV-1a hash of the encoded entry.
    pub entry: u64,
}

wire_struct!(Digest { register, revision, is_permanent, request, entry });

/// The reply to a [`Compare`](super::Message::Compare).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DigestPage {
    /// The `pass` of the request.
    pub pass: u64,
    /// The `after` of the request.
    pub after: u64,
    /// The last change number that this page covers.
    pub upto: u64,
    /// Whether the requested range has more changes.
    pub more: bool,
    /// The entries of those changes, unless they are known to have ended.
    pub items: Vec<Digest>,
}

wire_struct!(DigestPage { pass, after, upto, more, items });

/// One page of the bitmap of ended leases.
// See `docs/internals/protocol.md#ended-leases`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndedLeases {
    /// The key of the page.
    pub page: KeyId,
    /// A byte string with one bit for each position on the page, or the number of a [receipt](Self::receipt).
    pub places: Value,
}

wire_struct!(EndedLeases { page, places });

impl EndedLeases {
    /// Returns whether this page marks `lease` as ended.
    pub fn has(&self, lease: &Lease) -> bool {
        let (page, place) = page_of(lease);
        page == self.page && Ended::has(&self.places, place)
    }

    /// Returns the last winning swap of a lane, if this is a receipt instead of a bitmap.
    pub fn receipt(&self) -> Option<SwapId> {
        SwapId::of_row(&self.page, &self.places)
    }

    /// Returns the number of ended leases on this page.
    pub fn count(&self) -> usize {
        Ended::read(&self.places).unwrap_or_default().count()
    }
}

/// An entry that an acceptor has accepted but does not know to be chosen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undecided {
    /// The register in which it was accepted.
    pub register: Register,
    /// The ballot at which it was accepted.
    pub ballot: Ballot,
    /// The accepted entry.
    pub entry: Entry,
}

wire_struct!(Undecided { register, ballot, entry });

/// The conditions under which a seat considers a session alive. Sent with each heartbeat acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The epoch in which the seat votes.
    pub epoch: Epoch,
    /// The number of that epoch's seats that must acknowledge a heartbeat.
    pub quorum: u64,
    /// The time without such a quorum after which a session is suspended, in milliseconds.
    pub suspend_after: u64,
}

wire_struct!(Terms { epoch, quorum, suspend_after });

/// The quota of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota {
    /// The store and its opening.
    pub claim: Claim,
    /// The quota, in bytes.
    pub bytes: u64,
}

wire_struct!(Quota { claim, bytes });
