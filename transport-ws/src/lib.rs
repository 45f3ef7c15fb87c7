//! The WebSocket transport for PaxosKV.
//!
//! Each WebSocket connection is one link. The side that opens it is the *dialer*, and the other is the *listener*. A
//! link is established in these steps; if one fails, the connection is closed with a reason:
//!
//! 1. If the upgrade request has an `Origin` header, the listener checks it and `Host`, because any web page can reach
//!    127.0.0.1.
//! 2. Both sides send a [`Preface`](paxoskv_links::Preface) with their protocol version and whether they have a cluster
//!    secret.
//! 3. With a secret, they run a Noise handshake (`NNpsk0`) with a pre-shared key derived from it; see [`noise`].
//! 4. Each further binary message is one frame, encrypted if there is a secret.
//!
//! | Module | Contents |
//! |---|---|
//! | [`noise`], [`handshake`], [`address`], [`relay`] | The protocol, without I/O, for native and wasm32 targets |
//! | `peers` | The list of addresses that identical instances share |
//! | `native` | An axum route that accepts links, and Tokio tasks that dial |
//! | `browser` | Browser sockets, which dial and accept relayed connections |
//!
//! [`paxoskv_links`] has the parts shared with other transports: the secret, prefaces, goodbyes and queues.
//!
//! On native targets, the route can share a port with the application's own routes:
//!
//! ```no_run
//! # #[cfg(not(target_family = "wasm"))]
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use paxoskv_core::Transport;
//! use paxoskv_transport_ws::{Secret, WsConfig, WsTransport, serve};
//!
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:7401").await?;
//! let mut config = WsConfig::default();
//! config.listen = Some(listener.local_addr()?);
//! config.secret = Some(Secret::new(&std::fs::read("secret")?)?);
//! let (mut transport, route) = WsTransport::new(config)?;
//! tokio::spawn(serve(listener, route)); // or merge `route` into a router of your own first
//! transport.dial(&["127.0.0.1:7402".into()]);
//! // Pass `transport` to `Cluster::builder(…).transport(transport)`
//! # Ok(()) }
//! ```

pub mod address;
#[doc(hidden)]
pub mod peers;
pub mod relay;

#[cfg(target_family = "wasm")]
mod browser;
#[cfg(not(target_family = "wasm"))]
mod native;

#[cfg(all(target_family = "wasm", feature = "listen"))]
#[doc(hidden)]
pub use browser::Remote;
#[cfg(target_family = "wasm")]
pub use browser::WebSockets;
#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub use native::CertificateStatus;
#[cfg(not(target_family = "wasm"))]
pub use native::{Connection, Guard, Server, SetupError, Tls, TlsError, WsConfig, WsTransport, serve};
#[cfg(not(target_family = "wasm"))]
#[doc(hidden)]
pub use native::{Fetcher, Slot, capacity, rooms};
pub use paxoskv_links::{BadSecret, LinkSettings, Secret, noise, proving as handshake};
