//! Load generation: clients that wait for each response before their next request, and their statistics.

mod callers;
mod client;
mod figures;
mod keys;
mod timeline;
mod workload;

pub(crate) use callers::{fill, measure};
pub(crate) use client::{Client, Version};
pub(crate) use figures::{Cpu, Figures, Tally};
pub(crate) use keys::{Keys, name};
pub(crate) use timeline::{Timeline, Trial};
pub(crate) use workload::{Op, Turn, Workload};
