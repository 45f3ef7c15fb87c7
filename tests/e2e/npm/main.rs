//! The npm package in real browsers, Node and workerd. Each directory groups related subjects.
//!
//! They share one binary, so that their common code is compiled once.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)] // a test that cannot go on has failed

mod api;
mod conformance;
mod demo;
mod devices;
mod entries;
mod http;
mod lite;
mod manual;
mod native;
mod package;
mod released_data;
mod releases;
mod storage;
mod support;
mod tabs;
