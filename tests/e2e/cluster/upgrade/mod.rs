//! Upgrades from the previous release.

mod copies;
mod seats;
mod skipping;
mod ttl;
