//! The crate as its users see it. The tests share one binary to save compile time.
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

#[cfg(all(feature = "_http", feature = "disk"))]
mod embedding;
mod json_text;
#[cfg(feature = "disk")]
mod storage;
