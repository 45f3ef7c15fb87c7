//! The released example and names of `paxoskv-web`. `cargo xtask check` compiles them.
#![cfg(target_family = "wasm")]
#![allow(deprecated, dead_code, unused_imports, clippy::all)]

#[rustfmt::skip]
#[path = "../../compat/frozen/ebff1d1/rust_tabs.rs"]
mod example_ebff1d1;
#[rustfmt::skip]
#[path = "../../compat/frozen/ebff1d1/web_exports.rs"]
mod exports_ebff1d1;
#[rustfmt::skip]
#[path = "../../compat/frozen/25931697/web_exports.rs"]
mod exports_25931697;
