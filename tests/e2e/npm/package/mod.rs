//! The npm package in bundlers, frameworks and other runtimes.

pub(crate) mod bundlers;
mod poker;
mod react;
mod react_rooms;
mod readme;
mod runtimes;
mod workerd;
