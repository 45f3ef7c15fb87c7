//! What differs between the supported protocol versions (`docs/operations/upgrades.md`).

use super::{OLDEST_PROTOCOL, PROTOCOL};

/// The first protocol version with today's `Hello`. Peers of version 9 name this one as their oldest.
pub(crate) const HAS_HELLO: u32 = 6;

/// The first protocol version with `Message::Limits`.
pub(crate) const HAS_LIMITS: u32 = 10;

/// The first protocol version with `Message::Paths`.
pub(crate) const HAS_PATHS: u32 = 10;

/// The first protocol version with `Message::Held`.
pub(crate) const HAS_HELD: u32 = 11;

/// The first protocol version with `Message::Runs` and `Message::RelayedWaiting`. Two older copies of a store can pass
/// for one process.
pub(crate) const HAS_RUNS: u32 = 10;

/// The first protocol version with `Message::Challenge` and `Message::Copied`.
pub(crate) const HAS_CONFLICTS: u32 = 11;

/// The first protocol version with `Message::CopyAge`.
#[cfg(feature = "rooms")]
pub(crate) const HAS_COPY_AGE: u32 = 10;

/// The first protocol version with `Message::AskTimers`.
pub(crate) const HAS_TIMERS: u32 = 11;

/// The first protocol version with `Op::List` and `Message::AskReport`.
pub(crate) const HAS_LISTINGS: u32 = 10;

/// The reason for refusing a peer that shares no protocol version with this node. Both sides may log it.
pub(crate) fn versions_differ(theirs: u64) -> String {
    let steps = match theirs < u64::from(OLDEST_PROTOCOL) {
        true => {
            "; upgrade the older node. If it has a seat, first upgrade all seats to release 25931697, or stop them \
             all and upgrade them together"
        }
        false => "",
    };
    format!("protocol versions differ: {theirs} and {PROTOCOL}{steps}")
}
