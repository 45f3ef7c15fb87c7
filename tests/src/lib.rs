//! Tests that cross crates share this: the simulation of whole clusters, clusters of real processes, and the checker that judges
//! histories.
//!
//! The tests themselves are in `tests/tests`.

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
mod previous;
#[cfg(unix)]
pub mod processes;
pub mod sim;
pub mod spec;
pub mod tls;

/// The size of a search: `usual`, or `long` in the long tier, which sets `PAXOSKV_TEST_LONG`.
pub fn by_tier<T>(usual: T, long: T) -> T {
    if std::env::var_os("PAXOSKV_TEST_LONG").is_some() { long } else { usual }
}
