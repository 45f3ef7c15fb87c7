//! Deterministic checks of the core, which need no transport, disk or process.
//!
//! | module | subject |
//! |---|---|
//! | [`sim`] | whole clusters under seeded faults |
//! | [`model`] | every order of events in small worlds of real replicas |
//! | [`spec`] | an abstract model of the protocol |
//! | [`replay`] | simulated runs, checked against that model |
//! | [`support`] | virtual time, scripted replicas and the linearizability checker |

#[cfg(feature = "checks")]
pub mod model;
#[cfg(feature = "checks")]
mod previous;
#[cfg(feature = "checks")]
pub mod replay;
#[cfg(feature = "checks")]
pub mod sim;
#[cfg(feature = "checks")]
pub mod spec;
pub mod support;
