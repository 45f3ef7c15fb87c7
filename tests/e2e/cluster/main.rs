//! Real processes on loopback, with real disks and sockets. Each directory groups related subjects.
//!
//! They share one binary, so that their common code is compiled once.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod cli;
mod faults;
mod http;
mod instances;
mod integrations;
mod membership;
mod operations;
mod released;
mod untrusted;
mod upgrade;
