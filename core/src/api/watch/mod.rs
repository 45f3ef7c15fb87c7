//! Watches.

mod feed;
pub(super) mod key;
pub(super) mod map;
pub(super) mod prefix;
pub(super) mod shared;
