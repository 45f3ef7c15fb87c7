//! Tests that cross crates share this: the simulation of whole clusters, clusters of real processes, and the checker that judges
//! histories.
//!
//! The tests themselves are in `tests/tests`.

pub mod epochs;
#[cfg(unix)]
pub mod guide;
#[cfg(unix)]
pub mod history;
pub mod http;
pub mod linear;
pub mod messages;
pub mod model;
#[cfg(target_os = "linux")]
pub mod network;
#[cfg(unix)]
pub mod processes;
pub mod sim;
pub mod three;
