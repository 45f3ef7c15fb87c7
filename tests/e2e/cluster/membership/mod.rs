//! Bootstrap, joining and reconfiguration.

mod founders;
mod large_transfer;
mod refusals;
mod replacing;
mod resizing;
mod tickets;
