//! Leases, sessions and keys with a TTL.

pub(crate) mod deadlines;
mod leases;
mod registrations;
mod restarts;
mod sleep;
mod sliding;
mod sliding_quota;
#[cfg(not(target_family = "wasm"))]
mod sliding_rivals;
pub(crate) mod ttl;
