//! Operations that briefly pause the cluster.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `pause` | A seat's part in a pause |
//! | `coordinator` | Requesting the steps of a pause, and counting acknowledgements |
//! | `backup` | Coordinating a pause to fix a view of all keys |
//! | `readers` | Serving the pages of backups |
//! | `compaction` | Coordinating a pause to agree on a floor, so that vacant keys can be deleted |

mod backup;
mod compaction;
mod coordinator;
mod pause;
mod readers;

pub(crate) use backup::Backups;
pub(crate) use compaction::Compaction;
pub(crate) use coordinator::{Ack, View};
pub(crate) use pause::{Deferred, Pause, Step};
