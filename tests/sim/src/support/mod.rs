//! Test code that the checks share with other crates' tests.
//!
//! | module | subject |
//! |---|---|
//! | [`virtual_time`] | the clock, network and disk of whole nodes |
//! | [`fleet`] | such nodes, with crashes and partitions |
//! | [`stepped`] | replicas whose inputs a test delivers one at a time |
//! | [`linear`] | the linearizability checker |
//! | [`history`] | histories of real processes, for that checker |
//! | [`messages`] | generators of wire messages |
//! | [`dice`] | seeded randomness |
#![allow(clippy::unwrap_used, missing_docs)] // test code

pub mod dice;
pub mod fleet;
#[cfg(unix)]
pub mod history;
pub mod linear;
#[cfg(not(target_family = "wasm"))]
pub mod messages;
pub mod stepped;
pub mod virtual_time;
