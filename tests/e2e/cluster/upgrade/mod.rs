//! Upgrades from the previous release.

mod seats;
mod skipping;
mod ttl;
