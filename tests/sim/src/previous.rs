//! Lets today's code stand in for the previous release in the simulation.
//!
//! Both ends of a link to such a node take the other for older. The process tests run the real binary.

use paxoskv_core::Entry;
use paxoskv_core::wire::{Message, OLDEST_PROTOCOL};

/// The version that the previous release names as its oldest.
const HELLO_VERSION: u32 = 6;

/// Adapts a message to a link of the previous release. Fails if that cannot decode it.
pub(crate) fn translate(message: &mut Message) -> Result<(), String> {
    if let Message::Hello { hello } = message {
        (hello.protocol, hello.newest) = (HELLO_VERSION, OLDEST_PROTOCOL);
    }
    if is_newer(message) { Err(format!("the previous release receives {message:?}")) } else { Ok(()) }
}

pub(crate) fn is_combined(entry: &Entry) -> bool {
    entry.first_revision() < entry.revision()
}

fn is_newer(message: &Message) -> bool {
    matches!(
        message,
        Message::AskReport { .. }
            | Message::Report { .. }
            | Message::Limits { .. }
            | Message::Paths { .. }
            | Message::CopyAge { .. }
            | Message::Runs { .. }
            | Message::RelayedWaiting { .. }
    )
}
