//! Watches.

mod feed;
pub(super) mod key;
pub(super) mod map;
pub(super) mod prefix;
#[cfg(not(target_family = "wasm"))]
pub(super) mod shared;
