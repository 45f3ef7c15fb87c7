//! The WebAssembly of the npm package `paxoskv`: a node, as JavaScript starts it and calls it.
//!
//! Everything that decides is here, and is the same code as in a server. Everything that talks to the browser is JavaScript, in
//! `js/lib`, where it takes a sixth of the download: the API, links between tabs, IndexedDB, the clock. These bindings trust their
//! arguments, which that code has checked.
//!
//! | module | what |
//! |---|---|
//! | `start`, `setup` | how a node is put together |
//! | `node` | the calls of a node |
//! | `owned` | sessions, what is held by them, and messages to them |
//! | `call` | futures and streams, as JavaScript awaits and cancels them |
//! | `answer` | results and errors, as CBOR |
//! | `ports` | the core's transport, storage and timer, made of objects of JavaScript |
//! | `native` | links to native nodes, in the builds that have them |
//! | `entries` | the format of a store's log |

#[cfg(target_family = "wasm")]
mod answer;
#[cfg(target_family = "wasm")]
mod call;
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
    node::Node,
    owned::{Holding, Received, Session},
    ports::checksum,
    start::{incarnation, start},
};

/// Smaller than the standard library's.
#[cfg(target_family = "wasm")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();
