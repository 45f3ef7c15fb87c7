//! The code behind `cargo xtask`. The end-to-end tests and the benchmarks share its tools and its file server.

pub mod bench;
pub mod certificate;
pub mod checks;
pub mod consumer;
pub mod demo;
mod files;
pub mod fuzz;
pub mod history;
mod integrations;
pub mod markdown;
pub mod package;
pub mod parts;
pub mod published;
pub mod reference;
pub mod releases;
pub mod run;
pub mod rust_tabs;
pub mod serve;
pub mod site;
pub mod structure;
pub mod tools;
