//! Bootstrap, joining and reconfiguration.

mod founders;
mod large_transfer;
pub(crate) mod refusals;
mod replacing;
mod resizing;
mod tickets;
