//! An embeddable, replicated key-value store for leader election, locks and configuration.
//!
//! Each instance of your program runs a node. The nodes in *seats* (voting members' slots) store the data, and the
//! cluster works while a majority of them is up. Start a node with [`native`], and make calls through its [`Cluster`].
//!
//! | Task | Start with |
//! |---|---|
//! | Write and read | [`Cluster::put`], [`Cluster::get`], [`Cluster::erase`], [`Cluster::keys`] |
//! | Change a value | [`Cluster::set`], [`Cluster::swap`], [`Cluster::update`] |
//! | Follow changes | [`Cluster::watch`], [`Cluster::watch_prefix`] |
//! | Take a lock | [`Cluster::lock`], which gives a [`LockGuard`] |
//! | Elect a leader, or register a unique name | [`Cluster::election`], [`Cluster::register`] |
//! | Tie keys to a node's lifetime, or to a TTL | [`Cluster::session`], [`Cluster::open_session`] |
//! | Operate the cluster | [`Cluster::status`], [`Cluster::resize`], [`Cluster::backup`], [`Cluster::releases`] |
//! | Let lock holders finish on shutdown | [`NativeNode::drain`] |
//! | Get a lost quorum back | [`NativeNode::recover`] |
//! | Test failover | [`testing::TestCluster`] |
//!
//! Most programs need only these ten types. Most others are in [`calls`], [`types`], [`admin`] and [`host`].
//!
//! | Type | Purpose |
//! |---|---|
//! | [`NativeBuilder`] | The options of a node, such as its [`peers`](NativeBuilder::peers) |
//! | [`Secret`] | The secret that the nodes of a cluster share |
//! | [`NativeNode`] | A running node, which you wait for and shut down |
//! | [`Cluster`] | The handle for all calls, which is cheap to clone |
//! | [`Found`] | A value that was read, with its version |
//! | [`Chosen`] | The result of a write: the key's value, and whether the write won |
//! | [`LockGuard`] | A held lock, with its fencing token |
//! | [`Leadership`] | A won election, with its fencing token |
//! | [`Session`] | A lifetime that keys and locks can be attached to |
//! | [`Error`] | Why a call failed |
//!
//! # Write keys and take a lock
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // A private cluster of one, in memory, on any free port. In production, give every instance the same `peers`.
//! let node = paxoskv::native("demo").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").start().await?;
//! let cluster = node.cluster();
//!
//! // Keys are write-once by default: a later put returns the first value.
//! assert!(cluster.put("users/anna", "id-1").await?.won());
//! assert_eq!(cluster.put("users/anna", "id-2").await?.value::<String>()?, "id-1");
//!
//! // A key that is created by `set` can change.
//! cluster.set("limit", &10).await?;
//! let raised = cluster.update("limit", |limit: Option<u32>| limit.unwrap_or(0) + 1).await?;
//! assert_eq!(raised.value::<u32>()?, 11);
//!
//! // A lock passes on when its holder releases it or fails.
//! let guard = cluster.lock("printer").await?;
//! println!("locked with fencing token {}", guard.token());
//! guard.release().await?;
//!
//! node.leave().await;
//! # Ok(()) }
//! ```
//!
//! A paused holder cannot notice that it has lost its lock. See [`recipes`] for how fencing tokens protect a resource,
//! and [`Cluster`] for timeouts, cancellation and errors.
//!
//! # Test failover
//!
//! A [`TestCluster`](testing::TestCluster) runs real nodes in one process. With Tokio's clock paused, nothing waits in
//! real time:
//!
//! ```
//! # #[tokio::main(flavor = "current_thread", start_paused = true)]
//! # async fn main() -> Result<(), paxoskv::Error> {
//! let cluster = paxoskv::testing::TestCluster::new(3).await;
//! let first = cluster.node(1).lock("printer").await?;
//!
//! cluster.partition(&[1]);
//! let second = cluster.node(2).lock("printer").await?;
//! assert!(!first.is_held() && second.token() > first.token());
//! # Ok(()) }
//! ```
//!
//! # Features
//!
//! This crate re-exports the API of `paxoskv-core`, which performs no I/O. It adds Tokio, durable storage and the
//! transports. The `paxoskv` binary is in the crate `paxoskv-cli`.
//!
//! | Feature | Enables | Default |
//! |---|---|---|
//! | `ws-aws-lc-rs` | The WebSocket transport and [`native`], with aws-lc-rs for TLS, as in reqwest | yes |
//! | `http-aws-lc-rs` | That, and the [HTTP API](NativeBuilder::http) | yes |
//! | `disk` | Durable storage in a directory | yes |
//! | `ws`, `http` | The first two with ring for TLS; turn the default features off | no |
//! | `libp2p` | The libp2p transport over TCP | no |
//! | `quic` | That, also over QUIC | no |
//! | `libp2p-websocket` | That, also over WebSocket, for browsers; libp2p then enables ring | no |
//! | `libp2p-behaviour` | Only `NativeBuilder::start_in_swarm`, for your own swarm | no |
//! | `redb` | Conversion of redb stores | no |

#[cfg(feature = "disk")]
pub mod backup;
#[cfg(feature = "_http")]
mod http;
pub mod json;
#[cfg(any(feature = "_native", feature = "disk"))]
mod limits;
#[cfg(feature = "_native")]
mod native;
#[cfg(feature = "_http")]
pub mod pass;
#[cfg(feature = "disk")]
pub mod storage;
#[cfg(not(feature = "disk"))]
pub use paxoskv_core::storage;
pub mod testing;
mod timer;

#[cfg(feature = "_native")]
pub use native::{NativeBuilder, NativeNode, StartError, native};
pub use paxoskv_core::recipes::{Leadership, LockGuard};
pub use paxoskv_core::{
    Chosen, Cluster, Effect, Erase, Error, Found, Generation, Key, KeyVersion, Listed, PrefixEvent,
    PrefixMap, Put, Received, Registration, Session, Settings, State, Storage, Swap, Timer, Transport, Value,
    codec, memory, recipes, transport,
};
#[cfg(feature = "_native")]
pub use paxoskv_links::{LinkSettings, Secret, ticket};
#[cfg(feature = "libp2p-behaviour")]
pub use paxoskv_transport_libp2p as libp2p;
#[cfg(feature = "_ws")]
pub use paxoskv_transport_ws as ws;

/// The builders and streams that the methods of [`Cluster`] return, and the traits of their arguments.
pub mod calls {
    pub use paxoskv_core::{
        Backup, CallMember, ChangeSeats, CreateBucket, DropBucket, ErasePrefix, Get, GetOr, IntoKey,
        IntoValue, Keys, Messages, Monitor, OpenSession, Owner, RegisterKey, Releases, SendMessage,
        SessionCall, StatusCall, Statuses, Update, UpdateIf, Watch, WatchMap, WatchPrefix, WithQuorum,
    };
}

/// Identifiers, and the details of results and errors.
pub mod types {
    pub use paxoskv_core::{
        Bucket, BucketKind, Entry, EraseReport, Erasure, Expiry, Incarnation, KeyId, Lease, Loss, Malformed,
        NodeId, Opening, RequestId, SessionId, SessionInfo, SessionState, Stamp, Subject, SwapId, Watched,
    };
    #[cfg(feature = "_native")]
    pub use paxoskv_links::BadSecret;
}

/// The state of a cluster and its seats, for operators.
pub mod admin {
    pub use paxoskv_core::replica::Contents;
    pub use paxoskv_core::{
        ClusterId, Counters, Epoch, Roster, SavedKey, Seat, SeatRelease, SeatState, SeatStatus, Status,
        StoreId, Usage,
    };

    #[cfg(feature = "_ws")]
    pub use crate::native::Recovery;
}

/// For programs that assemble a node themselves: the core's builder, timers, and the default ports and directories.
pub mod host {
    pub use paxoskv_core::{Builder, Moment, NoTimer, WallClock};

    #[cfg(feature = "libp2p")]
    pub use crate::native::FIRST_LIBP2P_PORT;
    #[cfg(feature = "_native")]
    pub use crate::native::data_folder;
    #[cfg(feature = "_ws")]
    pub use crate::native::{FIRST_PORT, loopback_seats};
    // For the binary; not a stable API.
    #[cfg(feature = "_ws")]
    #[doc(hidden)]
    pub use crate::native::{bind_public, open_file_limit};
    pub use crate::timer::TokioTimer;
}

/// The crates whose types appear in this crate's signatures, in the versions that it uses.
pub mod reexports {
    #[cfg(feature = "_ws")]
    pub use axum;
    #[cfg(feature = "_native")]
    pub use paxoskv_links;
    #[cfg(feature = "libp2p-behaviour")]
    pub use paxoskv_transport_libp2p::libp2p;
    pub use {futures, paxoskv_core, serde, serde_json, tokio};
}

/// Runs the examples of the crate's README as doc tests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;
