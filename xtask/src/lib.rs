//! What the project's own commands are made of. The tests of browsers share its tools, and its server for the page.

pub mod before;
pub mod bench;
pub mod binaries;
pub mod certificate;
pub mod checks;
mod consumer;
pub mod demo;
pub mod etcd;
mod files;
pub mod fuzz;
mod integrations;
pub mod later;
pub mod needs;
mod npm;
pub mod package;
pub mod parts;
pub mod releases;
pub mod run;
pub mod rust_tabs;
pub mod serve;
pub mod setup;
pub mod structure;
pub mod summary;
pub mod tools;
