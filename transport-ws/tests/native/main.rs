//! Links over WebSocket between native nodes: one module per subject, in one binary to save compile time.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used)]

mod addresses;
mod duplicate;
mod frames;
mod goodbye;
mod help;
mod hostile;
mod limits;
mod origin_and_host;
mod reconnect;
mod refusals;
mod relay;
mod tls;
