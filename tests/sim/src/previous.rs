//! Lets today's code stand in for an earlier release in the simulation.
//!
//! Both ends of a link to such a node take the other for older. The process tests run the real binary.

use paxoskv_core::Entry;
use paxoskv_core::wire::{Message, OLDEST_PROTOCOL};

/// Adapts a message to a link of the previous protocol version. Fails if that cannot decode it.
pub(crate) fn translate(message: &mut Message) -> Result<(), String> {
    let version = OLDEST_PROTOCOL;
    if let Message::Hello { hello } = message {
        (hello.protocol, hello.newest) = (version - 1, version);
    }
    if first_version(message) > version {
        return Err(format!("a node of version {version} receives {message:?}"));
    }
    Ok(())
}

pub(crate) fn is_combined(entry: &Entry) -> bool {
    entry.first_revision() < entry.revision()
}

fn first_version(message: &Message) -> u32 {
    match message {
        Message::AskTimers { .. } | Message::Timers { .. } => 11,
        Message::Challenge { .. } | Message::Copied { .. } | Message::Held { .. } => 11,
        _ => OLDEST_PROTOCOL,
    }
}
