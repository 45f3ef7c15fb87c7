//! When, in which order and by which route requests are proposed.
//!
//! Agreement holds whatever this directory returns, so a review of safety can skip it. It has no access to the
//! acceptor, and can neither send messages nor emit events. In return, `registers` reads no timeout and no measurement
//! of the network.
//!
//! | Module | Question |
//! |---|---|
//! | [`queue`] | Which request gets a busy key or a lock next? |
//! | [`routes`] | Which seat proposes an entry, and who is sent votes and decisions early? |
//! | [`timeouts`] | How long does a seat wait before it tries again, or finishes another's ballot? |
//! | [`quota`], [`size`] | Does a write fit into the store? |
// `cargo xtask structure` enforces these limits.

pub(crate) mod queue;
pub(crate) mod quota;
pub(crate) mod routes;
pub(crate) mod size;
pub(crate) mod timeouts;
