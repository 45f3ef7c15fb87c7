//! Watches.

pub(super) mod key;
pub(super) mod prefix;
#[cfg(not(target_family = "wasm"))]
pub(super) mod shared;
