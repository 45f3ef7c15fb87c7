//! The calls of an operator.

pub(super) mod backup;
mod findings;
pub(super) mod instance;
pub(super) mod releases;
pub(super) mod roster;
pub(super) mod status;
