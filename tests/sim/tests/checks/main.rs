//! The simulation, the model checks and the mutation tests. They share one binary to save compile time.
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod broken_rules;
mod codec;
mod model;
mod replay;
mod simulation;

use paxoskv_sim::sim::Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator::new(mimalloc::MiMalloc);
