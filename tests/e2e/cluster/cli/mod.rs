//! The commands, their input and their output.

mod input;
mod keys;
mod leases;
mod limits;
pub(crate) mod lock_ttl;
mod locks;
mod options;
mod settings;
mod shell;
mod streams;
pub(crate) mod swaps;
mod watch;
