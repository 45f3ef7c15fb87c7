//! Membership and the stores of seats.

mod compaction;
mod disks;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod frequent_compactions;
mod membership;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod openings;
mod quota;
pub(crate) mod restore;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod rooms;
mod survey;
mod weak_secret;
