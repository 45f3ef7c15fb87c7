//! Upgrades from earlier releases.

mod copies;
mod finishing;
pub(crate) mod instances;
mod seats;
mod skipping;
mod ttl;
