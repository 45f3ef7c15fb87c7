//! A few replicas, whose inputs a test hands them one by one.
//!
//! They share one binary, so that the core's generic code is compiled once.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

mod addresses;
mod asking;
mod backup;
mod bootstraps;
mod caches;
mod catch_up;
mod clocks;
mod copies;
mod copy_schedules;
mod distance;
mod duplicate_links;
mod extensions;
mod forgetting;
mod founders;
mod full;
mod health;
mod hedging;
mod hostile;
mod large_transfers;
mod late_events;
mod learning;
mod listings;
mod node;
mod overlaps;
mod pauses;
mod progress;
mod quota;
mod replacing;
mod resizing;
mod retiring;
mod rules;
mod scans;
mod slow_links;
mod status;
mod suspicion;
mod swaps;
mod traces;
mod upgrade;
mod watches;
