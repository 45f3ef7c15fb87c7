//! Upgrades from the previous release.

mod copies;
mod finishing;
mod seats;
mod skipping;
mod ttl;
