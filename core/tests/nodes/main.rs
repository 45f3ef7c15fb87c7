//! Whole nodes, with handle and driver, over the ports in memory: natively, and in wasm under Node.
//!
//! They share one binary, so that the core's generic code is compiled once.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

mod support;

mod aftermath;
mod arguments;
mod busy_keys;
mod cancellation;
mod cluster;
mod compaction;
mod contention;
mod disks;
mod fairness;
#[cfg(not(target_family = "wasm"))]
mod handles;
#[cfg(not(target_family = "wasm"))]
mod instances;
#[cfg(not(target_family = "wasm"))]
mod keys;
mod leases;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod locks;
#[cfg(not(target_family = "wasm"))]
mod logs;
mod maps;
mod membership;
mod messages;
#[cfg(not(target_family = "wasm"))]
mod missed_erases;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod mutations;
mod numbers;
mod prefix_erase;
mod quota;
mod recipes;
mod registrations;
mod restarts;
mod restore;
#[cfg(not(target_family = "wasm"))]
mod shared_watches;
mod shares;
mod sleep;
mod sliding;
mod sliding_quota;
#[cfg(not(target_family = "wasm"))]
mod sliding_rivals;
mod slow_writers;
mod survey;
mod swaps;
mod text_updates;
mod timeouts;
mod ttl;
mod update_if;
mod with_quorum;
