//! In-memory storage and transport, and a system timer: for examples, tests and nodes that need no durability.

mod network;
mod storage;
#[cfg(not(target_family = "wasm"))]
mod timer;

pub use network::{MemoryTransport, Network};
pub use storage::MemoryStorage;
#[cfg(not(target_family = "wasm"))]
pub use timer::SystemTimer;
