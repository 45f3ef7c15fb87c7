//! Whole nodes, with handle and driver, over the ports in memory: natively, and in wasm under Node.
//!
//! They share one binary, so that the core's generic code is compiled once.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

mod support;

mod calls;
mod coordination;
mod expiry;
#[cfg(not(target_family = "wasm"))]
mod instances;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod locks;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod mutations;
mod rivals;
mod seats;
mod values;
mod watches;
