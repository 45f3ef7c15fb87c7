//! The messages that nodes send to one another.
//!
//! A frame is one CBOR array of messages; a message is an array of its number and its fields.
// See `docs/internals/formats.md`.

mod announcement;
mod beat;
mod failure;
mod flags;
mod frame;
mod hello;
mod items;
mod kinds;
mod listing_token;
mod message;
mod op;
mod position;
mod report;
mod reservation;
mod signal;
mod swap_request;
mod table;
pub(crate) mod versions;

pub(crate) use announcement::Announcement;
pub(crate) use beat::{Beat, EchoId};
pub(crate) use flags::{Asked, Asking, Flags, Horizons, Subject};
pub(crate) use frame::{Messages, protocol_of, request_number};
pub use frame::{read_frame, write_frame};
pub use hello::{Claim, Conflict, Hello, Run};
pub use items::{
    Arrival, Decision, Digest, DigestPage, EndedLeases, Quota, Reported, Terms, TtlTimer, Undecided,
};
pub(crate) use listing_token::{Cutoff, ListingToken};
pub use message::Message;
pub use op::{Change, Cursor, Listed, Mail, Op, Outcome, Turn, Version};
pub(crate) use position::Position;
pub use report::Report;
pub use reservation::Reservation;
pub(crate) use signal::Signal;
pub(crate) use swap_request::{SwapKind, SwapRequest};
pub(crate) use table::{Departure, Source, group, outside};

pub use crate::types::Limits;

/// The newest protocol version that this release supports. A link uses the newest that both sides support.
pub const PROTOCOL: u32 = 11;

/// The oldest protocol version that this release supports. Nodes with no version in common refuse each other.
pub const OLDEST_PROTOCOL: u32 = 11;
