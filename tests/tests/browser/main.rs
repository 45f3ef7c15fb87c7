//! Tabs of real headless browsers: one file a subject.
//!
//! They are one program, since each program would compile what they share anew.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod bundlers;
mod crash;
mod entries;
mod frozen;
mod guide;
mod hanging;
mod libp2p;
mod lite;
mod many;
mod mutable;
mod native;
mod node;
mod node_swaps;
mod page;
mod queue;
mod react;
mod recipes;
mod refused;
mod released_data;
mod runtimes;
mod sleep;
mod spares;
mod stores;
mod tabs;
mod ttl;
mod versions;
mod web_locks;
mod workers;
