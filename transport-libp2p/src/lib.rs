//! The libp2p transport for PaxosKV.
//!
//! A link is one long-lived `/paxoskv/1` stream, opened by the dialer of a libp2p connection. Connections use TCP, QUIC
//! or WebSocket, directly or through a relay, and are always encrypted. A link is established in these steps; if one
//! fails, the connection is closed with a reason:
//!
//! 1. Both sides send a [`Preface`](paxoskv_links::Preface) with their protocol version and whether they have a cluster
//!    secret and a cluster name.
//! 2. With a secret, both prove that they have it, the dialer first.
//! 3. The stream then carries frames; see [`frames`].
//!
//! Until step 3, a node serves no other protocol, so an unauthenticated peer learns nothing beyond the handshake.
//! Authenticated peers can also use identify, ping, relaying, AutoNAT and hole punching.
//!
//! Relayed links use circuit relay v2, and are encrypted end to end. Hole punching (`DCUtR`) then tries to make them
//! direct. `WebTransport` is not supported, because rust-libp2p cannot listen on it.
//!
//! | Module | Contents |
//! |---|---|
//! | [`address`], [`frames`], `proofs` | The protocol, independent of sockets |
//! | `peers` | Authentication state, and limits on unauthenticated peers |
//! | `streams`, `members` | Platform-independent network behaviours |
//! | `swarm` | The native and browser swarms, and the handle that the core polls |
//!
//! [`paxoskv_links`] has the parts shared with other transports: the secret, prefaces, goodbyes and queues.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use paxoskv_core::Transport;
//! use paxoskv_transport_libp2p::{Libp2pConfig, Libp2pTransport, Secret};
//!
//! let mut transport = Libp2pTransport::new(Libp2pConfig {
//!     cluster: Some("demo".into()),
//!     listen: vec!["/ip4/0.0.0.0/tcp/7411".into(), "/ip4/0.0.0.0/udp/7411/quic-v1".into()],
//!     secret: Some(Secret::new(&std::fs::read("secret")?)?),
//!     ..Libp2pConfig::default()
//! })
//! .await?;
//! transport.dial(&["/ip4/10.0.0.2/tcp/7411".into()]);
//! // Pass `transport` to `Cluster::builder(…).transport(transport)`
//! # Ok(()) }
//! ```

pub mod address;
mod deprecated;
pub mod frames;
mod identity;
mod members;
mod peers;
mod proofs;
mod streams;
mod swarm;

pub use deprecated::*;
pub use identity::{BadIdentity, Identity};
pub use libp2p;
pub use paxoskv_links::{BadSecret, LinkSettings, Secret};
pub use swarm::{Libp2pConfig, Libp2pTransport, SetupError};
