//! Tabs in a cluster with native nodes, and the data that the binary shares with Node.

mod backups;
mod libp2p;
mod spares;
mod two_clusters;
mod websocket;
