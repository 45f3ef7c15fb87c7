//! Membership and the stores of seats.

mod compaction;
mod disks;
mod membership;
mod quota;
pub(crate) mod restore;
mod survey;
