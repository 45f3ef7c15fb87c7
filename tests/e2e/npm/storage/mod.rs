//! IndexedDB when it is full, closed or deleted.

pub(crate) mod quota;
mod stores;
