//! Real processes on loopback, with real disks and sockets. Each directory groups related subjects.
//!
//! They are one program, since each program would compile what they share anew.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod before_swaps;
mod cli;
mod faults;
mod http;
mod integrations;
mod membership;
mod operations;
mod released;
mod untrusted;
mod upgrade;
