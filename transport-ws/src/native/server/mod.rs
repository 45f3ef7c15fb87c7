//! An HTTP server with TLS, connection limits and timeouts.
//!
//! `axum::serve` is not used because it waits indefinitely for a request and does not expose the local address.

mod bodies;
mod client;
mod probes;
mod slots;
mod stall;

use std::net::SocketAddr;
use std::time::Duration;

use axum::Router;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tracing::Instrument;

use super::capacity::ThrottledLog;
use super::tls::Tls;
use client::Client;
pub use slots::Slot;
use slots::Slots;

/// The delay after `accept` fails, for example because file descriptors have run out.
const PAUSE: Duration = Duration::from_millis(10);

/// The socket addresses of a request's connection. [`serve`] adds this to each request's extensions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Connection {
    /// The local address.
    pub local: SocketAddr,
    /// The remote address.
    pub peer: SocketAddr,
}

/// Marks a 101 response whose connection stays idle until its handler calls [`Slot::keep`].
#[derive(Clone, Copy)]
pub(super) struct Unauthenticated;

/// Serves `router` over HTTP/1.1 with the default [`Server`], until the future is dropped.
pub async fn serve(listener: TcpListener, router: Router) {
    Server::default().serve(listener, router).await;
}

/// The configuration of an HTTP server.
///
/// At either connection limit, a new connection replaces one of those that have kept the server waiting. Running
/// handlers, streaming responses and WebSockets never give way to it, so the routes should limit those.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Server {
    /// If this has a certificate, the server requires TLS and also offers HTTP/2. Default: no certificate.
    pub tls: Tls,
    /// The maximum number of connections, including WebSockets. Default: 65,536.
    pub max_connections: usize,
    /// The maximum number of connections on which the server waits for the client. Default: 512.
    pub max_idle: usize,
    /// The maximum bytes of responses that clients have yet to read. Default: 512 MiB.
    pub max_unread: usize,
}

impl Default for Server {
    fn default() -> Self {
        Self { tls: Tls::default(), max_connections: 1 << 16, max_idle: 512, max_unread: 512 << 20 }
    }
}

impl Server {
    /// Serves `router` until the future is dropped.
    ///
    /// Dropping the future closes the listener and its HTTP connections, but established links stay up.
    ///
    /// HTTP/1.1 connections are kept alive while the server is well within its limits. Handlers can extract axum's
    /// [`ConnectInfo<SocketAddr>`](axum::extract::ConnectInfo).
    pub async fn serve(self, listener: TcpListener, router: Router) {
        let slots = Slots::new(self.max_connections, self.max_idle, self.max_unread);
        let (mut connections, failures) = (JoinSet::new(), ThrottledLog::default());
        connections.spawn(self.tls.clone().monitor().in_current_span());
        loop {
            // Reap finished connection tasks.
            while connections.try_join_next().is_some() {}
            let (tcp, peer) = match listener.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    failures.warn(format_args!("cannot accept a connection: {error}"));
                    slots.evict_idle();
                    tokio::time::sleep(PAUSE).await;
                    continue;
                }
            };
            // These fail only if the client has already disconnected.
            let Ok(local) = tcp.set_nodelay(true).and_then(|()| tcp.local_addr()) else { continue };
            let Some(slot) = slots.admit().await else { continue };
            let client = Client::new(Connection { local, peer }, router.clone(), slot);
            connections.spawn(client.run(tcp, self.tls.clone()).in_current_span());
        }
    }
}
