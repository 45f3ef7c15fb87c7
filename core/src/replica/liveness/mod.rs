//! Sessions: keeping this node's alive, expiring those of failed nodes, and messages between them.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `sessions` | This node's sessions and their heartbeats |
//! | `failure_detector` | Ending the sessions of nodes that a quorum suspects, and expired deadlines |
//! | `extension` | Longer session times for a node whose quorum is slow |
//! | `expiry` | Ending TTL sessions that are not renewed |
//! | `mailboxes` | Messages to sessions |
//! | `pacing` | Flow control for those messages |

pub(crate) mod expiry;
pub(crate) mod extension;
pub(crate) mod failure_detector;
mod mailboxes;
mod pacing;
mod sessions;

pub(crate) use expiry::Expiry;
pub(crate) use failure_detector::FailureDetector;
pub(crate) use mailboxes::{Mailboxes, Outgoing};
pub(crate) use sessions::Sessions;
