//! Reads and writes of keys.

pub(super) mod combine;
mod deadline;
pub(super) mod erase;
pub(super) mod erase_prefix;
pub(super) mod expiry;
pub(super) mod get;
pub(super) mod get_or;
pub(super) mod guess;
mod identified;
pub(super) mod known;
pub(super) mod lanes;
pub(super) mod listing;
pub(super) mod put;
mod replace;
mod sliding;
pub(super) mod swap;
pub(super) mod update_if;
pub(super) mod write;
