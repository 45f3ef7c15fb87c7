//! Pages that use a node's HTTP API.

mod client;
pub(crate) mod cross_origin;
mod https;
