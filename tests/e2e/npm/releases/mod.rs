//! Tabs of other releases.

mod future;
mod versions;
