//! Upgrades from the previous release.

mod seats;
mod ttl;
