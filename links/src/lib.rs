//! Building blocks shared by the PaxosKV transports: authentication, link lifecycle and frame queues.
//!
//! A *link* is a connection between two nodes that has completed the handshake. The core polls a transport and never
//! blocks on it; background tasks do the I/O and communicate with the core through bounded queues. The browser's
//! WebSocket transport has no tasks and handles its events when polled. The following modules therefore do no network
//! I/O and serve both designs:
//!
//! | Module | Contents |
//! |---|---|
//! | [`secret`] | The cluster secret, key derivation and constant-time proofs |
//! | [`preface`], [`handshake`] | The messages that establish a link |
//! | [`goodbye`] | A connection's final message, with the reason for closing |
//! | [`end`] | How a link ended, and when to redial |
//! | [`dialing`] | Backoff and address eviction |
//! | [`settings`] | Limits and timeouts |
//! | [`Multiaddr`] | The host and port of a libp2p address |
//! | [`ticket`] | Join tokens |
//! | [`room`] | The wire protocol of the room relay |
//! | [`random`](random()) | Secure random bytes |
//!
//! The `noise` feature adds encryption with the secret (`noise`) and the handshake that uses it (`proving`). On wasm32,
//! the `socket` feature adds a wrapper for the browser's WebSocket (`socket`). On native targets, the features `ring`
//! and `aws-lc-rs` replace the pure Rust cipher with that library's, which is faster and produces the same bytes.
//!
//! The `tasks` feature adds support for tasks, on Tokio or on a browser's event loop:
//!
//! | Module | Contents |
//! |---|---|
//! | `inbox` | The event queue to the core; reading pauses while it is full |
//! | `outbox` | A link's send queue; frames are dropped when it is full |
//! | `outstanding` | Accounting of unsent data, for [`poll_flush`](paxoskv_core::Transport::poll_flush) |
//! | `frames` | Traits for reading and writing frames |
//! | `hub` | The link table shared by a transport's tasks |
//! | `link` | The task that runs one link |
//! | `port` | The handle that the core polls |
//! | `runtime` | Task spawning and timers |

#[cfg(feature = "noise")]
mod cipher;
pub mod dialing;
pub mod end;
#[cfg(feature = "tasks")]
pub mod frames;
pub mod goodbye;
pub mod handshake;
#[cfg(feature = "tasks")]
pub mod hub;
#[cfg(feature = "tasks")]
pub mod inbox;
#[cfg(feature = "tasks")]
pub mod link;
mod multiaddr;
#[cfg(feature = "noise")]
pub mod noise;
#[cfg(feature = "tasks")]
pub mod outbox;
#[cfg(feature = "tasks")]
pub mod outstanding;
#[cfg(feature = "tasks")]
pub mod port;
pub mod preface;
#[cfg(feature = "noise")]
pub mod proving;
mod random;
pub mod room;
#[cfg(feature = "tasks")]
pub mod runtime;
pub mod secret;
pub mod settings;
#[cfg(all(target_family = "wasm", feature = "socket"))]
pub mod socket;
#[cfg(feature = "testing")]
pub mod testing;
pub mod ticket;
#[cfg(feature = "tasks")]
mod woken;

pub use end::{LinkEnd, Redial};
pub use goodbye::{CloseCode, Goodbye};
pub use handshake::{Failure, Handshake};
pub use multiaddr::Multiaddr;
pub use preface::Preface;
pub use random::{NONCE_LEN, NoRandomness, Nonce, random};
pub use secret::{BadSecret, Secret};
pub use settings::LinkSettings;
#[cfg(feature = "tasks")]
pub use {hub::Hub, port::Port};
