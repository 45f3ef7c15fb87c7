//! Links over libp2p between native nodes: one module per subject, in one binary to save compile time.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used)]

mod application;
mod behaviour;
mod circuits;
mod conventions;
mod help;
mod links;
mod refusals;
mod relay;
#[cfg(feature = "websocket")]
mod relayed;
mod unauthenticated;
