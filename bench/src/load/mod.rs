//! Load on a system: callers that each wait for an answer before they ask again, and what is measured of them.
//!
//! | file | what |
//! |---|---|
//! | `client` | what a system has to offer so that it can be called |
//! | `workload` | what callers do, how many there are, and for how long |
//! | `keys` | the keys that they do it with |
//! | `callers` | the callers |
//! | `figures` | what is measured |

mod callers;
mod client;
mod figures;
mod keys;
mod workload;

pub(crate) use callers::{fill, measure};
pub(crate) use client::{Client, Version};
pub(crate) use figures::{Cpu, Figures, Tally};
pub(crate) use keys::{Keys, name};
pub(crate) use workload::{Op, Turn, Workload};
