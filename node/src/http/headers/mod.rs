//! Headers that several routes read or write.

pub(super) mod accept;
pub(super) mod cluster_id;
pub(super) mod condition;
pub(super) mod cors;
pub(super) mod expiry;
