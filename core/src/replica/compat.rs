//! Everything that exists only for older protocol versions and store formats (`docs/reference/compatibility.md`).

use crate::paxos::AcceptorState;
use crate::types::{ENDS, Entry, KeyId};
use crate::wire::PROTOCOL;

/// The first protocol version with `Message::Removed`. Older peers refuse a removed store with `Message::Refuse`.
pub(crate) const HAS_REMOVED: u32 = 7;

/// The first protocol version with `Message::Copying`. Older peers time out waiting for a seat that is catching up.
pub(crate) const HAS_COPYING: u32 = 7;

/// The first protocol version that can read a roster with a floor. An older node would take a seat and never vote.
pub(crate) const HAS_FLOORS: u32 = 7;

/// The first protocol version in which the receiver of a state transfer requests it part by part.
pub(crate) const HAS_PAGED_STATE: u32 = 8;

/// The first protocol version with `Message::Voting`.
pub(crate) const HAS_VOTING: u32 = 8;

/// The reason for refusing a peer that shares no protocol version with this node.
pub(crate) fn versions_differ(theirs: u64) -> String {
    format!("protocol versions differ: {theirs} and {PROTOCOL}")
}

/// Converts a stored end of a lease to the one entry that end registers hold. Up to record format 2, each proposer put
/// its own request id there.
pub(crate) fn normalise_end(id: &KeyId, state: &mut AcceptorState) {
    if let AcceptorState::Accepted { entry, .. } | AcceptorState::Learned { entry } = state
        && id.is_in(ENDS)
    {
        *entry = Entry::of_end();
    }
}
