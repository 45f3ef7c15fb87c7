//! Locks, elections, unique names and barriers, built from keys attached to sessions.
//!
//! | Recipe | Result |
//! |---|---|
//! | [`Cluster::lock`] | A [`LockGuard`], which is exclusive, [shared](Lock::shared) or [counting](Lock::limit) |
//! | [`Cluster::election`] | A [`Leadership`], with a value that every node can read |
//! | [`Cluster::register`] | A [`NameRegistration`], if the name is free |
//! | [`Cluster::barrier`] | Resolves when all parties have arrived |
//!
//! Each acquisition opens its own session, so what a node holds is released if the node fails. With a
//! [TTL](Lock::ttl) that session outlives the node's connection, and [one session](Lock::bound_to) can hold several
//! claims.
//!
//! # Fencing tokens
//!
//! A holder that is paused cannot notice that it has lost its lock, and may write after its successor has started.
//! Every acquisition therefore has a **fencing token**, which is higher than that of the previous holder. Send the
//! token with each request to the protected resource, and have the resource reject any token lower than the highest
//! that it has seen.
//!
//! # Waiting
//!
//! Every wait accepts a timeout, which covers the whole wait. If the node's sessions are suspended during a wait,
//! because it lost contact with a quorum, the wait restarts at the back of the queue.
//!
//! # Shutting down
//!
//! [`Cluster::leave`] releases claims at once, even if their holders are still working. [`Cluster::drain`] first asks
//! the holders to [stop](LockGuard::should_stop), and waits for them.

mod acquiring;
mod barrier;
#[doc(hidden)]
pub mod delegated;
mod draining;
mod election;
mod gate;
mod holders;
mod holding;
mod inbox;
mod intent;
mod line;
mod lock;
mod lock_listing;
mod loss_notice;
mod mailbox;
mod marked;
mod name;
mod release;
mod request;
mod rivals;
mod stealing;
mod taking;
mod tenure;

#[cfg(doc)]
use crate::Cluster;

pub use crate::types::{LockMode, LockStatus};
pub use barrier::{Barrier, BarrierWait};
pub use election::{CallLeader, Campaign, Election, Leadership};
pub use holding::Holding;
pub use lock::{Lock, LockGuard};
pub use name::{NameRegistration, Registering};
