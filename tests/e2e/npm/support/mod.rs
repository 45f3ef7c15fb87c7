//! Helpers that the groups share.

pub(crate) mod bounded;
pub(crate) mod entries;
