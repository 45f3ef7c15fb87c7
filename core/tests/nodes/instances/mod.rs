//! Instances with identical settings, on simulated machines.

mod creation;
mod deployment;
mod elastic;
mod events;
mod host;
mod oracle;
mod pacing;
mod recovery;
mod replacement;
mod restoring;
mod schedules;
mod warnings;
