//! Nodes in an application's libp2p swarm.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod faults;
mod peer;
#[path = "../../examples/scheduler.rs"]
#[expect(dead_code, reason = "`main` reads the command line")]
mod scheduler;
mod scheduling;
mod seats;
