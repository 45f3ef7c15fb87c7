//! Limits on the concurrency, memory and CPU time that HTTP clients get.

pub(super) mod offload;
pub(super) mod pacer;
pub(super) mod permits;
pub(super) mod quota;
pub(super) mod upload;
