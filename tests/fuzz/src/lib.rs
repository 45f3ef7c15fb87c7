//! Shared code of the fuzz targets in `targets/`.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`bytes`] | Decodes the fuzzer's input into choices |
//! | [`cbor`] | An independent CBOR implementation, as a reference for the core's |
//! | [`handshake`] | Runs a handshake with an attacker in the middle |
//! | [`heap`] | Measures heap usage |
//! | [`records`] | Generates store records |
//! | [`wire`] | Generates messages from other nodes |
//! | [`node`] | Drives one real replica step by step, and checks it after each |
//! | [`peers`] | Models the other seats as honest acceptors |
//! | [`rules`] | Safety invariants on a node's writes and messages |

#[cfg(not(debug_assertions))]
compile_error!("the fuzz targets need debug assertions: they check the invariants of the core");

pub mod bytes;
pub mod cbor;
pub mod handshake;
pub mod heap;
pub mod node;
pub mod peers;
pub mod records;
pub mod rules;
pub mod wire;
