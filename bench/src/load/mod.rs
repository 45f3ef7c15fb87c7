//! Load generation: clients that wait for each response before their next request, and their statistics.

mod callers;
mod client;
mod contend;
mod coordinator;
mod figures;
mod keys;
mod latencies;
mod timeline;
mod workload;

pub(crate) use callers::{fill, measure};
pub(crate) use client::{Client, RENEWALS_PER_TTL, TTL, Version};
pub(crate) use contend::{Contended, Contest, Work, contend, new_key};
pub(crate) use coordinator::{Coordinator, Values};
pub(crate) use figures::{Cpu, Figures, Tally};
pub(crate) use keys::{Keys, name};
pub(crate) use latencies::Latencies;
pub(crate) use timeline::{Timeline, Trial};
pub(crate) use workload::{Op, Turn, Workload};
