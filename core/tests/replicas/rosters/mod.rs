//! Bootstrap and reconfiguration.

mod bootstraps;
mod duplicates;
mod founders;
mod large_transfers;
mod replacing;
mod resizing;
mod upgrade;
