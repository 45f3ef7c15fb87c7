//! Commands that manage their own connections to a cluster.
//!
//! | Module | Purpose |
//! |---|---|
//! | `bench` | Measuring throughput and latency |
//! | `check` | Diagnosing problems on this machine |
//! | `lock` | Running a command while holding a lock |
//! | `ticket` | Printing tickets and passes |

pub(super) mod bench;
pub(super) mod check;
pub(super) mod lock;
pub(super) mod ticket;
