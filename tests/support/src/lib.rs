//! Test code that several crates share. None of it does I/O.
//!
//! | module | subject |
//! |---|---|
//! | [`virtual_time`] | the clock, network and disk of whole nodes |
//! | [`fleet`] | such nodes, with crashes and partitions |
//! | [`stepped`] | replicas whose inputs a test delivers one at a time |
//! | [`linear`] | the linearizability checker |
//! | [`messages`] | generators of wire messages |
//! | [`dice`] | seeded randomness |
#![allow(clippy::unwrap_used, missing_docs)] // test code

pub mod dice;
pub mod fleet;
pub mod linear;
#[cfg(not(target_family = "wasm"))]
pub mod messages;
pub mod stepped;
pub mod virtual_time;
