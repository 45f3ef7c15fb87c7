//! PaxosKV in browser tabs: an API for Rust applications, and the bindings of the npm package `paxoskv`.
//!
//! # Rust applications
//!
//! Enable the feature `library`, and build with `wasm-pack build --target web`. It needs no npm package. The API exists
//! only on `wasm32-unknown-unknown`, so pass that `--target` to `cargo doc` and `cargo check` too.
//!
//! `paxoskv_web::tabs(name).start().await?` joins the cluster of this origin's tabs. The node's `cluster()` is the same
//! [`paxoskv_core::Cluster`] as in a native program. To build a node from other parts, use `BrowserTimer` and
//! `entropy`.
//!
//! The feature leaves out the npm package's exports and its global allocator. The other features affect only the npm
//! package, so disable the default ones to compile less.
//!
//! # Internals
//!
//! This crate runs the same protocol code as a native node. The browser-facing parts (the public API, links between
//! tabs, IndexedDB and the clock) are JavaScript, in which they take a sixth of the download size that they
//! would in Rust. That code validates all arguments, so these bindings trust them.
//!
//! | Module | Contents |
//! |---|---|
//! | `library` | The API for Rust applications |
//! | `start`, `setup` | Node construction and options |
//! | `node` | Operations on a node |
//! | `backup` | Backups of Durable Objects and instances (the `ws` and `node` builds) |
//! | `restore` | Checking what an instance restores (feature `node`) |
//! | `claim` | Requests for locks, leaderships and names |
//! | `listing` | Listings of keys and locks |
//! | `owned` | Handles for sessions, holdings and received messages |
//! | `call` | Cancellable futures and streams for JavaScript |
//! | `answer` | CBOR encoding of results and errors |
//! | `ports` | Transport, storage and timer, backed by JavaScript objects |
//! | `native` | Links to native nodes (features `ws` and `libp2p`) |
//! | `instance` | Instances with a list of peers (feature `node`) |
//! | `webrtc` | Links to other browsers (feature `webrtc`) |
//! | `room` | The seating and recovery of a room (feature `webrtc`) |
//! | `entries` | The format of a store's log entries |
#![cfg_attr(feature = "library", allow(unreachable_pub, reason = "wasm-bindgen binds only public items"))]

#[cfg(target_family = "wasm")]
mod answer;
#[cfg(all(
    target_family = "wasm",
    any(feature = "node", all(feature = "ws", not(feature = "libp2p"))),
    not(feature = "library")
))]
mod backup;
#[cfg(target_family = "wasm")]
mod call;
#[cfg(all(target_family = "wasm", not(feature = "library")))]
mod claim;
#[cfg(any(test, target_family = "wasm"))]
mod entries;
#[cfg(all(target_family = "wasm", feature = "node", not(feature = "library")))]
mod instance;
#[cfg(all(target_family = "wasm", feature = "library"))]
mod library;
#[cfg(all(target_family = "wasm", not(feature = "library")))]
#[cfg(all(target_family = "wasm", feature = "ws", not(feature = "library")))]
mod native;
#[cfg(all(target_family = "wasm", not(feature = "library")))]
mod node;
#[cfg(all(target_family = "wasm", not(feature = "library")))]
mod owned;
#[cfg(target_family = "wasm")]
mod ports;
#[cfg(all(target_family = "wasm", feature = "node", not(feature = "library")))]
mod restore;
#[cfg(all(target_family = "wasm", feature = "webrtc", not(feature = "library")))]
mod room;
#[cfg(target_family = "wasm")]
mod setup;
#[cfg(all(target_family = "wasm", not(feature = "library")))]
mod start;
#[cfg(all(target_family = "wasm", feature = "webrtc", not(feature = "library")))]
mod webrtc;

#[cfg(all(target_family = "wasm", feature = "node", not(feature = "library")))]
pub use instance::{Handle, Instance, Recovery, new_record, read_record};
#[cfg(all(target_family = "wasm", feature = "ws", not(feature = "library")))]
pub use native::has_web_sockets;
#[cfg(all(target_family = "wasm", feature = "libp2p", not(feature = "library")))]
pub use native::read_ticket;
#[cfg(all(target_family = "wasm", feature = "node", not(feature = "library")))]
pub use restore::{adopt_store, read_backup_frame};
#[cfg(all(target_family = "wasm", feature = "webrtc", not(feature = "library")))]
pub use room::{Seating, restore};
#[cfg(all(target_family = "wasm", not(feature = "library")))]
pub use {
    call::{Call, Items},
    claim::Claim,
    node::Node,
    owned::{Holding, Received, Session},
    ports::checksum,
    start::{incarnation, start},
};
#[cfg(all(target_family = "wasm", feature = "library"))]
pub use {
    library::{BrowserTimer, TabNode, TabsBuilder, entropy, tabs},
    paxoskv_core::{
        self, BucketKind, Chosen, Cluster, Effect, Error, Found, Generation, Key, KeyVersion, Listed, Loss,
        PrefixEvent, Seat, SeatState, Session, SessionId, SessionState, Settings, State, Status, Timer,
        Value, Watched, recipes,
    },
};

/// Compiles to less code than the standard library's allocator.
#[cfg(all(target_family = "wasm", not(feature = "library")))]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();
