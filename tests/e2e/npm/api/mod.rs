//! Behaviour that several entry points share.

mod hooks;
mod members;
mod mutable;
mod refused;
mod sleep;
mod ttl;
