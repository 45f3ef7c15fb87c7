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
//! | Operate the cluster | [`Cluster::status`], [`Cluster::resize`], [`Cluster::backup`], [`Cluster::upgrade`] |
//! | Let lock holders finish on shutdown | [`NativeNode::drain`] |
//! | Get a lost quorum back | [`NativeNode::recover`] |
//! | Test failover | [`testing::TestCluster`] |
//!
//! Most programs need only these ten types. The others are builders that the calls return, or are for operators and
//! for custom stores and transports.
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
//! transports, and builds the `paxoskv` binary.
//!
//! | Feature | Enables | Default |
//! |---|---|---|
//! | `ws` | The WebSocket transport and [`native`], with ring for TLS | yes |
//! | `libp2p` | The libp2p transport | yes |
//! | `libp2p-behaviour` | Only [`start_in_swarm`](NativeBuilder::start_in_swarm), for your own swarm | with `libp2p` |
//! | `quic` | QUIC for the libp2p transport | yes |
//! | `disk` | Durable storage in a directory | yes |
//! | `redb` | Conversion of the redb stores of earlier releases | yes |
//! | `http` | The [HTTP API](NativeBuilder::http) | yes |
//! | `ws-aws-lc-rs`, `http-aws-lc-rs` | `ws` and `http` with aws-lc-rs for TLS, as in reqwest | no |
//! | `cli` | Dependencies of the `paxoskv` binary; applications should disable it | yes |

#[cfg(feature = "disk")]
pub mod backup;
mod deprecated;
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

pub use deprecated::root::*;
#[cfg(feature = "libp2p")]
pub use native::FIRST_LIBP2P_PORT;
#[cfg(feature = "_ws")]
pub use native::{FIRST_PORT, Recovery, loopback_seats};
#[cfg(feature = "_native")]
pub use native::{NativeBuilder, NativeNode, StartError, data_folder, native};
pub use paxoskv_core::recipes::{Leadership, LockGuard};
pub use paxoskv_core::{
    Backup, Bucket, BucketKind, Builder, CallMember, ChangeSeats, Chosen, Cluster, ClusterId, Counters,
    CreateBucket, DropBucket, Effect, Entry, Epoch, Erase, ErasePrefix, EraseReport, Erasure, Error, Expiry,
    Found, Generation, Get, GetOr, Incarnation, IntoKey, IntoValue, Key, KeyId, KeyVersion, Keys, Lease,
    Listed, Loss, Malformed, Messages, Monitor, NoTimer, NodeId, OpenSession, Opening, Owner, PrefixEvent,
    PrefixMap, Put, Received, RegisterKey, Registration, RequestId, Roster, SavedKey, Seat, SeatRelease,
    SeatState, SeatStatus, SendMessage, Session, SessionCall, SessionId, SessionInfo, SessionState, Settings,
    Stamp, State, Status, StatusCall, Statuses, Storage, StoreId, Swap, SwapId, Timer, Transport, Update,
    UpdateIf, Upgrade, UpgradeCall, Usage, Value, WallClock, Watch, WatchMap, WatchPrefix, Watched,
    WithQuorum, codec, memory, recipes, replica::Contents, transport,
};
#[cfg(feature = "_native")]
pub use paxoskv_links::{BadSecret, LinkSettings, Secret, ticket};
#[cfg(feature = "libp2p-behaviour")]
pub use paxoskv_transport_libp2p as libp2p;
#[cfg(feature = "_ws")]
pub use paxoskv_transport_ws as ws;
pub use timer::TokioTimer;
// For the binary; not a stable API.
#[cfg(feature = "_ws")]
#[doc(hidden)]
pub use native::{bind_public, open_file_limit};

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
