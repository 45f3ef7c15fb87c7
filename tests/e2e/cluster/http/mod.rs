//! The HTTP API.

mod access;
mod basics;
mod check;
mod conditions;
mod holders;
mod input;
mod keep_alive;
mod model;
mod mutable;
mod named_requests;
pub(crate) mod sessions;
