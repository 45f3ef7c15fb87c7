//! The libp2p transport for PaxosKV.
//!
//! A link is one long-lived `/paxoskv/1` stream, opened by the dialer of a libp2p connection. Connections use TCP, QUIC
//! or WebSocket, directly or through a relay, and are always encrypted. A link is established in these steps; if one
//! fails, the stream is closed with a reason:
//!
//! 1. Both sides send a [`Preface`](paxoskv_links::Preface) with their protocol version and whether they have a cluster
//!    secret and a cluster name.
//! 2. With a secret, both prove that they have it, the dialer first.
//! 3. The stream then carries frames; see [`frames`].
//!
//! There are two ways to run it:
//!
//! * [`Behaviour`] goes into an application's swarm, and uses its connections and peer ID.
//! * [`Libp2pTransport::new`] runs that behaviour in a swarm of its own, with the default feature `swarm`. Members can
//!   also use identify, ping, relaying and hole punching. These streams get no answer before step 3, so an
//!   unauthenticated peer learns only the protocols' names. On native targets, WebSocket needs the default feature
//!   `websocket`, and QUIC needs `quic`.
//!
//! Relayed links use circuit relay v2, and are encrypted end to end. Hole punching (`DCUtR`) then tries to make them
//! direct. `WebTransport` is not supported, because rust-libp2p cannot listen on it.
//!
//! | Module | Contents |
//! |---|---|
//! | [`address`], [`frames`], `proofs` | The protocol, independent of sockets |
//! | `schedule` | Which addresses to dial and when, as a state machine |
//! | `behaviour` | The links in any swarm, and the handle that the core polls |
//! | `peers`, `allowance`, `members` | Authentication state, and limits on unauthenticated peers |
//! | `swarm` | The transport's own swarm, natively and in a browser |
//!
//! [`paxoskv_links`] has the parts shared with other transports: the secret, prefaces, goodbyes and queues.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use paxoskv_core::Transport;
//! use paxoskv_transport_libp2p::{Libp2pConfig, Libp2pTransport, Secret};
//!
//! let mut config = Libp2pConfig::default();
//! config.cluster = Some("demo".into());
//! config.listen = vec!["/ip4/0.0.0.0/tcp/7411".into(), "/ip4/0.0.0.0/udp/7411/quic-v1".into()];
//! config.secret = Some(Secret::new(&std::fs::read("secret")?)?);
//! let mut transport = Libp2pTransport::new(config).await?;
//! transport.dial(&["/ip4/10.0.0.2/tcp/7411".into()]);
//! // Pass `transport` to `Cluster::builder(…).transport(transport)`
//! # Ok(()) }
//! ```

// Only the transport's own swarm uses some inputs of the schedule and the behaviour.
#![cfg_attr(not(feature = "swarm"), allow(dead_code))]

pub mod address;
#[cfg(feature = "swarm")]
mod allowance;
mod behaviour;
#[cfg(feature = "swarm")]
mod config;
mod error;
pub mod frames;
#[cfg(feature = "swarm")]
mod identity;
#[cfg(feature = "swarm")]
mod members;
mod peers;
mod proofs;
mod schedule;
#[cfg(feature = "swarm")]
mod swarm;
mod timeouts;

// For `paxoskv`; not a stable API.
#[doc(hidden)]
pub use behaviour::Fault;
pub use behaviour::{Behaviour, BehaviourConfig, Event, Libp2pTransport};
#[cfg(feature = "swarm")]
pub use config::{BadRelay, Libp2pConfig, Reachability, Relay};
pub use error::SetupError;
#[cfg(feature = "swarm")]
pub use identity::{BadIdentity, Identity};
pub use libp2p;
pub use paxoskv_links::{BadSecret, LinkSettings, Secret};
