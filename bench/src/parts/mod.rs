//! The benchmarks, one per module. `rounds` and `rows` are shared by several.

mod clients;
pub(crate) mod comparison;
mod connected;
mod contention;
mod devices;
mod failover;
mod faults;
mod large;
mod maintenance;
mod names;
mod regions;
mod revisions;
mod rounds;
mod rows;
mod sessions;
mod soak;
mod stall;

pub(crate) use clients::{Errand, Remains, Stage, clients};
pub(crate) use connected::{Upkeep, connected};
pub(crate) use contention::{CONTENDERS, Contender, Contention, Turns, contention};
pub(crate) use devices::{Timing, devices};
#[cfg(feature = "others")]
pub(crate) use failover::hold;
pub(crate) use failover::{Failovers, failover};
pub(crate) use faults::{CLIENT_KINDS, FAULT_OPS, faults};
pub(crate) use large::{Large, large};
pub(crate) use maintenance::{Impact, maintenance};
pub(crate) use names::names;
pub(crate) use regions::{Regions, Sample, regions};
pub(crate) use revisions::{Footprint, check_flat, revisions};
pub(crate) use rounds::Rounds;
pub(crate) use rows::Rows;
pub(crate) use sessions::{Sessions, sessions};
pub(crate) use soak::soak;
pub(crate) use stall::stall;
