//! A few replicas, whose inputs a test hands them one by one.
//!
//! They share one binary, so that the core's generic code is compiled once.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

mod coverage;
mod links;
mod maintenance;
mod node;
mod prefixes;
mod progress;
mod requests;
mod rosters;
mod rules;
mod sessions;
mod stores;
mod swaps;
