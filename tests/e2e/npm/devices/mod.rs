//! `paxoskv/webrtc` between Chromium and Firefox on separate hosts. These tests need root.
//!
//! Each device is a Chromium or Firefox process in its own network namespace, on a bridge without an uplink. Another
//! namespace runs `paxoskv relay`, an https server and, for one test, coturn. The tests kill browsers and the relay,
//! reload pages, and drop packets on the bridge.
//!
//! * A test proves which path carries the traffic by removing the others.
//! * The https server can record what the relay sees. That must contain no key, value, session description or secret.
//! * It also records each operation before it starts, so the linearizability checker sees the calls of killed browsers.
//! * `bare.rs` uses a data channel without PaxosKV. If it fails, check the machine and the browsers first.
//!
//! The lab has no NAT, delay or random packet loss, and no Safari or phones.
#![cfg(target_os = "linux")]

mod bare;
mod conformance;
mod guide;
mod history;
pub(crate) mod lab;
mod nat;
mod page;
mod paths;
mod room;
mod seats;
mod sleep;
mod timings;
mod turnover;
