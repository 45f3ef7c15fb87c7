//! The core of PaxosKV, a replicated key-value store for locks, leader election and configuration.
//!
//! This crate performs no network or disk I/O, and runs on any executor, natively or on wasm32. Most programs use the
//! `paxoskv` crate, whose `paxoskv::native` starts a node with storage and networking, and whose `TestCluster` tests
//! failover. Either way, you make calls through a [`Cluster`], whose documentation has a complete example.
//!
//! | Task | Start with |
//! |---|---|
//! | Write and read | [`Cluster::put`], [`Cluster::get`], [`Cluster::erase`], [`Cluster::keys`] |
//! | Change a value | [`Cluster::set`], [`Cluster::swap`], [`Cluster::update`], [`Cluster::update_if`] |
//! | Follow changes | [`Cluster::watch`], [`Cluster::watch_prefix`], [`Cluster::watch_map`] |
//! | Take a lock | [`Cluster::lock`], which gives a [`LockGuard`](recipes::LockGuard) |
//! | Elect a leader, or register a unique name | [`Cluster::election`], [`Cluster::register`] |
//! | Tie keys to a node's lifetime, or to a TTL | [`Cluster::register_key`], [`Cluster::open_session`] |
//! | Operate the cluster | [`Cluster::status`], [`Cluster::resize`], [`Cluster::backup`] |
//! | Run a node with your own I/O | [`Cluster::builder`], with a [`Storage`], a [`Transport`] and a [`Timer`] |
//!
//! Keys are write-once by default: the first put wins, and later puts return the winner's value until that entry ends.
//! A [mutable](Put::mutable) key changes by [compare-and-swap](Cluster::swap). Each version of a key is a register,
//! decided by one instance of single-decree Paxos. A cluster makes progress while a majority of its *seats* (voting
//! members' slots) are up. Crashes, restarts, partitions and duplicated messages can delay a call, but do not affect
//! safety.
//!
//! # Guarantees
//!
//! * **Agreement.** All calls that return the same version of a key return the same value.
//! * **Linearizability.** Puts, swaps, gets and erases form one linearizable history (Herlihy and Wing, 1990).
//! * **Durability.** No reply is sent until the state behind it is durable.
//! * **Consistency under partition.** A put waits for a quorum, indefinitely unless it has a timeout. A put that times
//!   out may still take effect.
//!
//! Members are trusted to follow the protocol, but their input is validated: a malformed message closes the sender's
//! connection.
//!
//! # Layers
//!
//! A module depends only on modules below it. Modules on the same line do not depend on each other.
//!
//! ```text
//! instance, metrics, recipes, room
//! api
//! driver
//! replica
//! memory
//! transport, storage, timer
//! settings
//! wire
//! paxos
//! types, rules
//! codec
//! random
//! ```
//!
//! | Layer | Contents |
//! |---|---|
//! | `instance` | How instances with identical settings create a cluster, and share its seats |
//! | `metrics` | The names under which nodes export their [`Counters`] |
//! | [`recipes`] | Locks, elections, barriers and unique names |
//! | `room` | Which devices of a room hold its seats |
//! | `api` | The [`Cluster`] handle and its calls |
//! | `driver` | The future that connects the replica to I/O and performs group commit |
//! | [`replica`] | One node's state machine, without I/O |
//! | [`transport`], [`storage`], [`Timer`] | The I/O traits; [`memory`] has simple implementations of all three |
//! | [`wire`] | The messages that nodes exchange |
//! | [`paxos`] | The algorithm, in the terms of the paper |
//! | `types`: [`Key`], [`Value`], [`Lease`], [`Ballot`], [`Roster`] | Shared data types |
//! | [`codec`] | The CBOR encoding of each type |
//!
//! To read the implementation, start with [`paxos`]. Continue with [`replica`], which documents how it is driven, its
//! invariant and its components.
// The safety argument is in `docs/internals/protocol.md`, and its terms are in `docs/internals/glossary.md`.

mod api;
pub mod codec;
mod driver;
#[doc(hidden)]
pub mod instance;
pub mod memory;
#[doc(hidden)]
pub mod metrics;
pub mod paxos;
mod random;
pub mod recipes;
pub mod replica;
#[doc(hidden)]
pub mod room;
mod rules;
mod settings;
pub mod storage;
mod timer;
pub mod transport;
mod types;
pub mod wire;

use paxoskv_sorted as sorted;

#[cfg(feature = "admission")]
pub use api::PendingWrite;
pub use api::{
    Backup, BucketKind, Builder, CallMember, ChangeSeats, Chosen, Cluster, CreateBucket, DropBucket, Erase,
    ErasePrefix, EraseReport, Erasure, Expiry, Found, Get, GetOr, IntoKey, IntoValue, Keys, Listed, Messages,
    Monitor, NoTimer, OpenSession, Owner, PrefixEvent, PrefixMap, Put, Received, RegisterKey, Registration,
    Releases, SendMessage, Session, SessionCall, State, StatusCall, Statuses, Swap, Update, UpdateIf, Watch,
    WatchMap, WatchPrefix, Watched, WithQuorum,
};
pub use codec::Malformed;
#[cfg(feature = "broken-rules")]
pub use rules::{Rule, Rules};
pub use settings::Settings;
pub use storage::Storage;
pub use timer::{Moment, Timer, WallClock};
pub use transport::Transport;
pub use types::{
    Ballot, Bootstrap, Bucket, CallId, ClusterId, Counters, Effect, Entry, Epoch, Error, Generation, Grant,
    Incarnation, Key, KeyId, KeyVersion, Lease, Loss, NextRoster, NodeId, Opening, Register, RequestId,
    Roster, Round, SavedKey, Seat, SeatRelease, SeatState, SeatStatus, Seated, Seats, SessionId, SessionInfo,
    SessionState, Stamp, Status, StoreId, Subject, SwapId, Usage, Value, quorum,
};
#[doc(hidden)]
pub use types::{Comparison, Finding, Health, Manager, Severity};
