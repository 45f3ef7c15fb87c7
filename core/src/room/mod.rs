//! Which devices of a room hold its seats. This is not a stable API.
//!
//! A device has one store, on which its *host* runs at most one node. The host is `paxoskv/webrtc`, or the
//! simulation. It calls [`Seating::step`] in a loop, and performs each [`Action`] before the next step. That node
//! needs [`Manager::Room`](crate::Manager::Room).
//!
//! | Module | Contents |
//! |---|---|
//! | `seating` | Sends the machine's requests to nodes, and feeds it the replies |
//! | `machine` | The decisions, as a state machine without I/O or a clock |
//! | `absence` | For how long a seat's device has been away |
//! | `company` | Which other stores may still return |
//! | `seats` | Questions about a status |
// See `docs/internals/protocol.md#seats-in-a-room`.

mod absence;
mod company;
mod machine;
mod seating;
mod seats;

pub use crate::types::Gathered;
pub use machine::{Action, Host, Policy, Summary};
pub use seating::Seating;

/// A duration, or a reading of the host's steady clock.
pub type Millis = u64;
