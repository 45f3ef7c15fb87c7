//! Deterministic checks of the core, which need no transport, disk or process.
//!
//! | module | subject |
//! |---|---|
//! | [`sim`] | whole clusters under seeded faults |
//! | [`model`] | every order of events in small worlds of real replicas |
//! | [`spec`] | an abstract model of the protocol |
//! | [`replay`] | simulated runs, checked against that model |

pub mod model;
pub mod replay;
pub mod sim;
pub mod spec;
