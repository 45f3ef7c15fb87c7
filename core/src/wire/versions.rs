//! What differs between the supported protocol versions.
// See `docs/operations/upgrades.md`.

use super::{OLDEST_PROTOCOL, PROTOCOL};

/// The first protocol version with today's `Hello`.
pub(crate) const HAS_HELLO: u32 = 6;

/// The first protocol version with `Message::Held`.
pub(crate) const HAS_HELD: u32 = 11;

/// The first protocol version with `Message::Challenge` and `Message::Copied`.
pub(crate) const HAS_CONFLICTS: u32 = 11;

/// The first protocol version with `Message::AskTimers`.
pub(crate) const HAS_TIMERS: u32 = 11;

/// The first protocol version in which a shared or counting lock is a line of tickets. Clients of 0.1.2 use lines
/// only if the upgrade key has exactly this number.
pub(crate) const HAS_LINES: u32 = 11;

/// The reason for refusing a peer that shares no protocol version with this node. Both sides may log it.
pub(crate) fn versions_differ(theirs: u64) -> String {
    let steps = match theirs < u64::from(OLDEST_PROTOCOL) {
        true => {
            "; upgrade the older node. If it has a seat, take all seats through each release up to 50c40b7e, or stop \
             them all and upgrade them together"
        }
        false => "",
    };
    format!("protocol versions differ: {theirs} and {PROTOCOL}{steps}")
}
