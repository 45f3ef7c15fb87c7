//! The tests across crates that plain `cargo test` runs.
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod schedules;
#[cfg(unix)]
mod three_nodes;
