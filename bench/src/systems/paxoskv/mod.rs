//! PaxosKV clusters, and their native, HTTP and CLI clients.

mod client;
mod cluster;
mod credentials;
mod hedges;
mod http;
mod memory;
mod one_shot;
mod recipes;

pub(crate) use client::Node;
pub(crate) use cluster::Cluster;
pub(crate) use hedges::CountHedges;
#[cfg(feature = "others")]
pub(crate) use http::Http;
pub(crate) use memory::three_seats;
