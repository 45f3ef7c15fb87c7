//! Basic Paxos for a single register.
//!
//! There are the three roles of Lamport's *Paxos Made Simple* (2001), §2, and a fourth for reads:
//!
//! * an [`Acceptor`] votes (§2.2, phases 1b and 2b),
//! * a [`Proposer`] drives a proposal through both phases (1a and 2a),
//! * a [`Learner`] counts votes (§2.3),
//! * a [`Reader`] collects a quorum's accepted states, and determines whether they prove a result.
//!
//! All four are state machines without I/O or clocks. The replica makes an acceptor's state durable before it sends the
//! acceptor's reply.
//!
//! There are two differences from the paper. A key's **home** seat owns round 0 and starts it at phase 2, which amounts
//! to running phase 1 in advance for all registers, as §3 does for a leader. And an acceptor keeps only a key's newest
//! **generation**, and of a mutable entry only the newest learned **revision** and the register of the next one.
// See `docs/internals/protocol.md#generations` and `docs/internals/protocol.md#swaps`.

mod acceptor;
mod learner;
mod proposer;
mod reader;
mod state;

pub use acceptor::{Acceptor, Answer};
pub use learner::{Learner, Tally};
pub use proposer::{Proposer, Step};
pub use reader::{LeaseCheck, Reader, Verdict};
pub use state::{AcceptorState, QueryId};
