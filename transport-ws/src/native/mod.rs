//! The native WebSocket transport, on Tokio.
//!
//! The core polls [`WsTransport`]. Background tasks do the I/O and communicate with it through bounded queues.
//!
//! | File | Contents |
//! |---|---|
//! | `transport` | The handle that the core polls |
//! | `config`, `guard` | Configuration; `Host` and `Origin` checks |
//! | `server`, `capacity`, `route`, `upgrade` | Incoming connections |
//! | `dial`, `connect`, `fetch` | Outgoing connections |
//! | `tls` | Certificates, for both directions |
//! | `link`, `steps`, `socket` | The handshake, its time limits, and frame transfer |
//! | `relay`, `waiting` | Relaying between nodes that cannot reach each other |
//! | `wait` | Accepting connections through a relay |
//! | `hub` | Shared state |
//! | `rooms` | The room relay, which shares the server but is not part of a node |

pub mod capacity;
mod config;
mod connect;
mod dial;
mod fetch;
mod guard;
mod hub;
mod link;
mod own_ips;
mod relay;
pub mod rooms;
mod route;
mod server;
mod socket;
mod steps;
mod tls;
mod transport;
mod upgrade;
mod wait;
mod waiting;

pub use config::{SetupError, WsConfig};
pub use fetch::Fetcher;
pub use guard::Guard;
pub use server::{Connection, Server, Slot, serve};
pub use tls::{CertificateStatus, Tls, TlsError};
pub use transport::WsTransport;
