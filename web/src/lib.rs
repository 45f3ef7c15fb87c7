//! WebAssembly bindings for the npm package `paxoskv`.
//!
//! This crate runs the same protocol code as a native node. The browser-facing parts (the public API, links between
//! tabs, IndexedDB and the clock) are JavaScript in `js/lib`, where they take a sixth of the download size that they
//! would in Rust. That code validates all arguments, so these bindings trust them.
//!
//! | Module | Contents |
//! |---|---|
//! | `start`, `setup` | Node construction and options |
//! | `node` | Operations on a node |
//! | `claim` | Requests for locks, leaderships and names |
//! | `owned` | Handles for sessions, holdings and received messages |
//! | `call` | Cancellable futures and streams for JavaScript |
//! | `answer` | CBOR encoding of results and errors |
//! | `ports` | Transport, storage and timer, backed by JavaScript objects |
//! | `native` | Links to native nodes (features `ws` and `libp2p`) |
//! | `entries` | The format of a store's log entries |

#[cfg(target_family = "wasm")]
mod answer;
#[cfg(target_family = "wasm")]
mod call;
#[cfg(target_family = "wasm")]
mod claim;
#[cfg(any(test, target_family = "wasm"))]
mod entries;
#[cfg(all(target_family = "wasm", feature = "ws"))]
mod native;
#[cfg(target_family = "wasm")]
mod node;
#[cfg(target_family = "wasm")]
mod owned;
#[cfg(target_family = "wasm")]
mod ports;
#[cfg(target_family = "wasm")]
mod setup;
#[cfg(target_family = "wasm")]
mod start;

#[cfg(all(target_family = "wasm", feature = "ws"))]
pub use native::has_web_sockets;
#[cfg(all(target_family = "wasm", feature = "libp2p"))]
pub use native::read_ticket;
#[cfg(target_family = "wasm")]
pub use {
    call::{Call, Items},
    claim::Claim,
    node::Node,
    owned::{Holding, Received, Session},
    ports::checksum,
    start::{incarnation, start},
};

/// Compiles to less code than the standard library's allocator.
#[cfg(target_family = "wasm")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();
