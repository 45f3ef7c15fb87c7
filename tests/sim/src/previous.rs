//! Lets today's code stand in for an earlier release in the simulation.
//!
//! Both ends of a link to such a node take the other for older. The process tests run the real binary.

use paxoskv_core::Entry;
use paxoskv_core::wire::{Message, OLDEST_PROTOCOL, PROTOCOL};
use paxoskv_support::dice::Dice;

/// The protocol version from which a schedule upgrades.
pub(crate) fn version(seed: u64) -> u32 {
    Dice::new(seed.rotate_left(40)).one_of([OLDEST_PROTOCOL, PROTOCOL - 1])
}

/// Adapts a message to a link of an earlier protocol version. Fails if that cannot decode it.
pub(crate) fn translate(message: &mut Message, version: u32) -> Result<(), String> {
    if let Message::Hello { hello } = message {
        (hello.protocol, hello.newest) = (oldest_beside(version), version);
    }
    if first_version(message) > version {
        return Err(format!("a node of version {version} receives {message:?}"));
    }
    Ok(())
}

pub(crate) fn is_combined(entry: &Entry) -> bool {
    entry.first_revision() < entry.revision()
}

/// The oldest version that the release of `newest` supports.
fn oldest_beside(newest: u32) -> u32 {
    if newest == 9 { 6 } else { newest - 1 }
}

fn first_version(message: &Message) -> u32 {
    match message {
        Message::AskTimers { .. } | Message::Timers { .. } => 11,
        Message::AskReport { .. }
        | Message::Report { .. }
        | Message::Limits { .. }
        | Message::Paths { .. }
        | Message::CopyAge { .. }
        | Message::Runs { .. }
        | Message::RelayedWaiting { .. } => 10,
        Message::Challenge { .. } | Message::Copied { .. } | Message::Held { .. } => 11,
        _ => OLDEST_PROTOCOL,
    }
}
