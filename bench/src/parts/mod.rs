//! The benchmarks, one per module. `rounds` and `rows` are shared by several.

mod clients;
pub(crate) mod comparison;
mod connected;
mod contention;
mod devices;
mod embedded;
mod failover;
mod faults;
mod idle_tabs;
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

pub(crate) use clients::{Churn, Errand, Stage, clients, new_names};
pub(crate) use connected::{Upkeep, connected};
pub(crate) use contention::{CONTENDERS, Contender, Contention, Turns, contention, hand_overs};
pub(crate) use devices::{Timing, devices};
pub(crate) use embedded::{Embedded, builds, embedded};
#[cfg(feature = "others")]
pub(crate) use failover::hold;
pub(crate) use failover::{Failovers, failover};
pub(crate) use faults::{CLIENT_KINDS, FAULT_OPS, faults};
pub(crate) use idle_tabs::{IdleTabs, idle_tabs};
pub(crate) use large::{Large, large};
pub(crate) use maintenance::{Impact, Longest, STORE_SIZES, maintenance};
pub(crate) use names::names;
pub(crate) use regions::{Regions, Sample, regions};
pub(crate) use revisions::{Footprint, check_flat, revisions};
pub(crate) use rounds::Rounds;
pub(crate) use rows::Rows;
pub(crate) use sessions::{Sessions, sessions};
pub(crate) use soak::soak;
pub(crate) use stall::stall;
