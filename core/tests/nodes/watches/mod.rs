//! Watches, and the maps that follow them.

mod maps;
#[cfg(not(target_family = "wasm"))]
mod shared_watches;
mod with_quorum;
