//! The protocol versions that have introduced a format, and the refusal of other versions.
// See `docs/operations/upgrades.md`.

use super::{OLDEST_PROTOCOL, PROTOCOL};

/// The first protocol version with today's `Hello`.
pub(crate) const HAS_HELLO: u32 = 6;

/// The first protocol version in which a shared or counting lock is a line of tickets. Clients of 0.1.2 use lines
/// only if the upgrade key has exactly this number.
pub(crate) const HAS_LINES: u32 = 11;

/// The reason for refusing a peer that shares no protocol version with this node. Both sides may log it.
pub(crate) fn versions_differ(theirs: u64) -> String {
    let steps = match theirs < u64::from(OLDEST_PROTOCOL) {
        true => "; upgrade the older node to 0.1.2 first, or stop all nodes and upgrade them together",
        false => "",
    };
    format!("protocol versions differ: {theirs} and {PROTOCOL}{steps}")
}
