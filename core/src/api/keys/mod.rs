//! Reads and writes of keys.

pub(super) mod combine;
pub(super) mod erase;
pub(super) mod get;
mod identified;
pub(super) mod known;
pub(super) mod lanes;
pub(super) mod listing;
pub(super) mod put;
mod replace;
pub(super) mod swap;
