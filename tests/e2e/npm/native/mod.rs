//! Tabs in a cluster with native nodes.

mod libp2p;
mod spares;
mod two_clusters;
mod websocket;
