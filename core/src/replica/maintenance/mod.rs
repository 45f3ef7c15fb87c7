//! Operations that briefly pause the cluster.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `pause` | A seat's part in a pause |
//! | `coordinator` | Requesting the steps of a pause, and counting acknowledgements |
//! | `backup` | Coordinating a pause to copy all keys |
//! | `compaction` | Coordinating a pause to agree on a floor, so that vacant keys can be deleted |

mod backup;
mod compaction;
mod coordinator;
mod pause;

pub(crate) use backup::Backups;
pub(crate) use compaction::Compaction;
pub(crate) use coordinator::Ack;
pub(crate) use pause::{Deferred, Pause, Step};
