//! Creating a cluster and changing its roster.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `bootstrap` | Deciding the first roster, filling empty seats, and passing rosters on to peers |
//! | `transfer` | The state transfer into a new epoch |
//! | `snapshots` | The sending side of a state transfer |
//! | `spare` | A node that waits for a seat |

pub(crate) mod bootstrap;
mod snapshots;
mod spare;
mod transfer;

pub(crate) use bootstrap::Bootstrapper;
pub(crate) use snapshots::{Part, Snapshots};
pub(crate) use spare::Spare;
pub(crate) use transfer::{Head, StateTransfer, TransferHandler};
