//! The examples in the manual.

mod chat;
mod guide;
pub(crate) mod recipes;
