//! Tabs of real headless browsers: one file a subject.
//!
//! They are one program, since each program would compile what they share anew.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod bounded;
mod bundlers;
mod conformance;
mod crash;
mod devices;
mod entries;
mod frozen;
mod guide;
mod hanging;
mod hooks;
mod http_client;
mod https;
mod libp2p;
mod lite;
mod lite_arguments;
mod lite_sessions;
mod many;
mod members;
mod mutable;
mod native;
mod node;
mod node_page;
mod page;
mod queue;
mod quota;
mod react;
mod recipes;
mod refused;
mod released_data;
mod rooms;
mod runtimes;
mod rust_tabs;
mod sleep;
mod spares;
mod stores;
mod tabs;
mod ttl;
mod two_clusters;
mod versions;
mod web_locks;
mod workerd;
mod workers;
