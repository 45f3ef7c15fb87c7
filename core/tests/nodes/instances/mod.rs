//! Instances with identical settings, on simulated machines.

mod creation;
mod deployment;
mod host;
mod replacement;
mod schedules;
