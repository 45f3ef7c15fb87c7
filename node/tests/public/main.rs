//! The crate and its binary, as users see them. The tests share one binary to save compile time.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

#[cfg(feature = "cli")]
mod embedding;
mod json_text;
#[cfg(feature = "cli")]
mod program;
#[cfg(feature = "disk")]
mod storage;
