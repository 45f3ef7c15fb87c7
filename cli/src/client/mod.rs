//! Requests to a cluster, from one-shot commands and from the shell.
//!
//! | Module | Purpose |
//! |---|---|
//! | `oneshot` | Connecting as an observer for one operation |
//! | `addresses` | Choosing where to look for the cluster |
//! | `identity` | Finding out which cluster is at an address |
//! | `operation` | Dispatch, and `get` and the other small operations |
//! | `write` | `put`, `set`, `swap` and `erase` |
//! | `erase_prefix` | `erase --prefix` |
//! | `update` | `update` and its command |
//! | `value` | Reading the value of a write |
//! | `watch` | `watch` and its quorum notices |
//! | `listings` | `keys`, `locks` and `sessions` |
//! | `backup` | `backup`, and its offline counterparts `restore` and `inspect` |
//! | `js_store` | Reading the stores of the npm package, for those two |
//! | `recover` | `recover` and its confirmation |
//! | `aftermath` | Warnings after a backup or a change of the seats |
//! | `deadline` | A command's time limit |
//! | `unreachable` | Diagnosing addresses at which no node answered |

pub(super) mod addresses;
mod aftermath;
pub(super) mod backup;
pub(super) mod deadline;
mod erase_prefix;
pub(super) mod identity;
mod js_store;
mod listings;
pub(super) mod observer;
pub(super) mod oneshot;
pub(super) mod operation;
pub(super) mod recover;
pub(super) mod unreachable;
mod update;
pub(super) mod value;
mod watch;
mod write;
