//! The transport with real data channels, between nodes in one page.
//!
//! ```sh
//! wasm-pack test --headless --chrome --firefox transport-webrtc
//! ```
//!
//! `cargo xtask test long/wasm` also starts a relay, for the ignored tests. `webdriver.json` lets
//! the browsers connect over the loopback interface, so the machine needs no other. For that they need permission
//! to use a camera, which is a fake one and stays off.
#![cfg(target_family = "wasm")]
#![allow(clippy::unwrap_used, reason = "a test that cannot continue has failed")]

mod example;
mod harness;
mod links;
mod relay;

wasm_bindgen_test::wasm_bindgen_test_configure!(run_in_browser);
