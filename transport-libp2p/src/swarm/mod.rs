//! The swarm and its links, on Tokio or in a browser.
//!
//! The core polls [`Libp2pTransport`]. Background tasks do the I/O and communicate with it through bounded queues.
//!
//! | File | Contents |
//! |---|---|
//! | `transport` | The handle that the core polls |
//! | `config` | Configuration |
//! | `driver` | The task that runs the swarm |
//! | `native`, `browser` | Each platform's behaviours and transports |
//! | `dials`, `handshakes`, `timeouts` | Limits on the number and duration of handshakes |
//! | `events` | Behaviour events for the driver |
//! | `socket` | A libp2p transport over browser WebSockets |
//! | `targets` | Dial targets and their schedule |
//! | `relays` | Relay reservations |
//! | `link`, `report` | A link's task and its reports to the driver |
//! | `hub` | Shared state |

mod config;
#[cfg(not(target_family = "wasm"))]
mod dials;
mod driver;
mod events;
#[cfg(not(target_family = "wasm"))]
mod handshakes;
mod hub;
mod link;
#[cfg(target_family = "wasm")]
#[path = "browser.rs"]
mod platform;
#[cfg(not(target_family = "wasm"))]
#[path = "native.rs"]
mod platform;
mod relays;
mod report;
#[cfg(target_family = "wasm")]
mod socket;
mod targets;
mod timeouts;
mod transport;

pub use config::{Libp2pConfig, SetupError};
pub use transport::Libp2pTransport;
