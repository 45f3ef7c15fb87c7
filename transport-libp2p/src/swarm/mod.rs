//! The transport's own swarm, on Tokio or in a browser.
//!
//! It runs the same [`Behaviour`](crate::Behaviour) as an application would, and does what is otherwise left to the
//! application: it listens, finds peers, uses relays and closes connections.
//!
//! | File | Contents |
//! |---|---|
//! | `start` | Creates the swarm and its task |
//! | `driver` | That task |
//! | `native`, `browser` | Each platform's behaviours and transports |
//! | `events` | Their events for the driver |
//! | `relays` | Relay reservations |
//! | `punching` | Hole punching in one direction at a time |
//! | `dials`, `handshakes` | Limits on the number and duration of handshakes |
//! | `resolver` | Host names |
//! | `socket` | A libp2p transport over browser WebSockets |

#[cfg(not(target_family = "wasm"))]
mod dials;
mod driver;
mod events;
#[cfg(not(target_family = "wasm"))]
mod handshakes;
#[cfg(target_family = "wasm")]
#[path = "browser.rs"]
mod platform;
#[cfg(not(target_family = "wasm"))]
#[path = "native.rs"]
mod platform;
#[cfg(not(target_family = "wasm"))]
mod punching;
mod relays;
#[cfg(not(target_family = "wasm"))]
mod resolver;
#[cfg(target_family = "wasm")]
mod socket;
mod start;
