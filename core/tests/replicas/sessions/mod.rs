//! The failure detector, clocks and the keys of sessions.

mod clocks;
mod disks;
mod extensions;
mod overlaps;
mod owners;
mod scans;
mod suspicion;
