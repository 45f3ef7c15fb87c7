//! The benchmarked systems, and the machine's baselines (`floors`). Other projects and browser tabs need the feature
//! `others`, because their clients have many dependencies.

mod floors;
mod name;
#[cfg(feature = "others")]
pub(crate) mod others;
pub(crate) mod paxoskv;
mod start;
mod system;
#[cfg(feature = "others")]
mod tabs;

pub(crate) use floors::serve_echo;
pub(crate) use name::Name;
pub(crate) use start::{SEPARATE_CLIENTS, start};
pub(crate) use system::{Served, System, on_thread};
