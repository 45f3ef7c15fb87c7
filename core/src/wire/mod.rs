//! The messages that nodes send to one another (`docs/internals/formats.md`).
//!
//! A frame is one CBOR array of messages; a message is an array of its number and its fields.

mod failure;
mod frame;
mod hello;
mod message;
mod op;

pub(crate) use frame::{Messages, protocol_of};
pub use frame::{read_frame, write_frame};
pub use hello::{Claim, Hello};
pub use message::{Decision, EndedLeases, Message, Terms, Undecided};
pub use op::{Change, Cursor, Listed, Mail, Op, Outcome, Turn, Version};

/// The newest version of the protocol that this release speaks. A link speaks the newest that both sides do.
pub const PROTOCOL: u32 = 8;

/// The oldest version that this release speaks. Nodes that have no version in common refuse each other.
pub const OLDEST_PROTOCOL: u32 = 6;

/// The newest version of the previous release. Every node speaks it, so that a cluster can be upgraded node by node.
pub(crate) const PREVIOUS_PROTOCOL: u32 = PROTOCOL - 1;
