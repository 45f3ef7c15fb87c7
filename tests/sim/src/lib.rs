//! Deterministic checks of the core, which need no transport, disk or process.
//!
//! | module | subject |
//! |---|---|
//! | [`sim`] | whole clusters under seeded faults |
//! | [`model`] | every order of events in small worlds of real replicas |
//! | [`spec`] | an abstract model of the protocol |

pub mod model;
mod previous;
pub mod sim;
pub mod spec;

/// The size of a search: `usual`, or `long` in the long tier, which sets `PAXOSKV_TEST_LONG`.
pub fn by_tier<T>(usual: T, long: T) -> T {
    if std::env::var_os("PAXOSKV_TEST_LONG").is_some() { long } else { usual }
}
