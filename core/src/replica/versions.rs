//! Which peers speak version 2 of the protocol, which knows no rosters.

use crate::paxos::AcceptorState;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{ENDS, Entry, KeyId};

/// A frame without messages, which peers of all versions ignore.
pub(super) const SILENCE: [u8; 1] = [0x80];

/// The versions of a seat's links, while it is being upgraded.
///
/// A node of version 2 says Hello at once, and refuses any other version. So this seat says Hello only after its peer. Until then it sends
/// [`SILENCE`], or two such seats would wait for each other.
#[derive(Clone, Default)]
pub(super) struct Versions {
    is_upgrading: bool,
    /// Whether a peer speaks version 2, for those of which that is known.
    is_older: Map<LinkId, bool>,
}

impl Versions {
    pub(super) fn new(is_upgrading: bool) -> Self {
        Self { is_upgrading, is_older: Map::new() }
    }

    pub(super) fn is_upgrading(&self) -> bool {
        self.is_upgrading
    }

    /// Whether a peer speaks version 2.
    pub(super) fn is_older(&self, link: LinkId) -> bool {
        self.is_upgrading() && self.is_older.get(&link) == Some(&true)
    }

    /// Whether the peer has yet to show which version it speaks.
    pub(super) fn is_unknown(&self, link: LinkId) -> bool {
        self.is_upgrading() && !self.is_older.contains_key(&link)
    }

    /// Whether any peer speaks version 2.
    pub(super) fn has_older(&self) -> bool {
        self.is_upgrading() && self.is_older.values().any(|is_older| *is_older)
    }

    /// A peer has shown which version it speaks.
    pub(super) fn record(&mut self, link: LinkId, is_older: bool) {
        self.is_older.insert(link, is_older);
    }

    /// A link is down.
    pub(super) fn forget(&mut self, link: LinkId) {
        if self.is_upgrading() {
            self.is_older.remove(&link);
        }
    }
}

/// An acceptor's state as today's programs would have it. Each proposer of version 2 had a request id of its own in the entry of an end.
pub(super) fn unify_end(id: &KeyId, state: &mut AcceptorState) {
    if let AcceptorState::Accepted { entry, .. } | AcceptorState::Learned { entry } = state
        && id.is_in(ENDS)
    {
        *entry = Entry::of_end();
    }
}
