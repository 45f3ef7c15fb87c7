//! Watches, and the maps that follow them.

mod maps;
mod shared_watches;
mod with_quorum;
