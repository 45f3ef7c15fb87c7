//! `paxoskv/lite`.

mod arguments;
pub(crate) mod basics;
mod sessions;
