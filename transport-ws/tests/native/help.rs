//! Shared helpers: a transport on a real socket, whose events a test can wait for.

use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::LinkId;
use paxoskv_links::LinkSettings;
use paxoskv_links::testing::{Observed, quick_retries};
pub use paxoskv_links::testing::{PATIENCE, assert_says, secret};
use paxoskv_transport_ws::{Secret, WsConfig, WsTransport, serve};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_tungstenite::{WebSocketStream, client_async, tungstenite};

/// The maximum backoff with [`quick`].
pub const LONGEST_PAUSE: Duration = Duration::from_millis(100);

/// A configuration with short retry intervals.
pub fn quick() -> WsConfig {
    configured(|_| ())
}

/// Like [`quick`], with fields that the test adjusts.
pub fn configured(set: impl FnOnce(&mut WsConfig)) -> WsConfig {
    let mut config = WsConfig::default();
    config.link = quick_retries();
    set(&mut config);
    config
}

pub fn quick_with(secret: Option<Secret>) -> WsConfig {
    configured(|config| config.secret = secret)
}

/// Like [`quick`], with link settings that the test adjusts.
pub fn limited(set: impl FnOnce(&mut LinkSettings)) -> WsConfig {
    configured(|config| set(&mut config.link))
}

/// A transport, and its server if it listens.
pub struct Node {
    observed: Observed<WsTransport>,
    pub at: SocketAddr,
    server: Option<JoinHandle<()>>,
}

impl Deref for Node {
    type Target = Observed<WsTransport>;

    fn deref(&self) -> &Self::Target {
        &self.observed
    }
}

impl DerefMut for Node {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.observed
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(server) = &self.server {
            server.abort();
        }
    }
}

impl Node {
    /// Listens on a free port of 127.0.0.1.
    pub async fn listening(config: WsConfig) -> Self {
        Self::listening_at("127.0.0.1:0".parse().unwrap(), config).await
    }

    pub async fn listening_at(at: SocketAddr, mut config: WsConfig) -> Self {
        let listener = TcpListener::bind(at).await.unwrap();
        let at = listener.local_addr().unwrap();
        config.listen = Some(at);
        let (transport, route) = WsTransport::new(config).unwrap();
        Self { observed: Observed { transport }, at, server: Some(tokio::spawn(serve(listener, route))) }
    }

    /// A node that does not listen.
    pub fn dialing(config: WsConfig) -> Self {
        let (transport, _) = WsTransport::new(config).unwrap();
        Self { observed: Observed { transport }, at: "0.0.0.0:0".parse().unwrap(), server: None }
    }

    pub fn address(&self) -> String {
        format!("ws://{}", self.at)
    }

    /// Closes the listener and all links, and returns the address once its port is free.
    pub async fn stop(mut self) -> SocketAddr {
        if let Some(server) = self.server.take() {
            server.abort();
            let _ = server.await;
        }
        self.at
    }
}

/// Connects `dialer` to `listener`, and returns the link's ID on each side, in that order.
pub async fn link(dialer: &mut Node, listener: &mut Node) -> (LinkId, LinkId) {
    dialer.transport.dial(&[listener.address()]);
    (dialer.up().await, listener.up().await)
}

/// Opens a WebSocket to a node, without starting the link's handshake.
pub async fn upgraded(at: SocketAddr) -> tungstenite::Result<WebSocketStream<TcpStream>> {
    let upgrade = client_async("ws://127.0.0.1/ws", raw(at).await);
    Ok(timeout(PATIENCE, upgrade).await.expect("an answer")?.0)
}

pub async fn raw(at: SocketAddr) -> TcpStream {
    TcpSocket::new_v4().unwrap().connect(at).await.unwrap()
}
