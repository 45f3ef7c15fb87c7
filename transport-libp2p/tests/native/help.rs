//! Shared helpers: a transport on real sockets, whose events a test can wait for.

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::LinkId;
use paxoskv_links::LinkSettings;
use paxoskv_links::testing::{Observed, quick_retries};
pub use paxoskv_links::testing::{PATIENCE, assert_says, secret};
use paxoskv_transport_libp2p::{Libp2pConfig, Libp2pTransport};
use tokio::time::timeout;

pub const TCP: &str = "/ip4/127.0.0.1/tcp/0";
#[cfg(feature = "quic")]
pub const QUIC: &str = "/ip4/127.0.0.1/udp/0/quic-v1";
#[cfg(feature = "websocket")]
pub const WS: &str = "/ip4/127.0.0.1/tcp/0/ws";

/// A listen address for each transport of this build.
pub const BUILT: &[&str] = &[
    TCP,
    #[cfg(feature = "quic")]
    QUIC,
    #[cfg(feature = "websocket")]
    WS,
];

/// A configuration with short retry intervals.
pub fn quick() -> Libp2pConfig {
    configured(|_| ())
}

/// Like [`quick`], with fields that the test adjusts.
pub fn configured(set: impl FnOnce(&mut Libp2pConfig)) -> Libp2pConfig {
    let mut config = Libp2pConfig::default();
    config.cluster = Some("test".into());
    config.secret = secret("secret");
    config.mdns = false;
    config.link = quick_retries();
    set(&mut config);
    config
}

/// Like [`quick`], with link settings that the test adjusts.
pub fn limited(set: impl FnOnce(&mut LinkSettings)) -> Libp2pConfig {
    configured(|config| set(&mut config.link))
}

/// A transport whose events a test can wait for.
pub struct Node {
    observed: Observed<Libp2pTransport>,
}

impl Deref for Node {
    type Target = Observed<Libp2pTransport>;

    fn deref(&self) -> &Self::Target {
        &self.observed
    }
}

impl DerefMut for Node {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.observed
    }
}

impl Node {
    /// Listens on the multiaddr `on`, such as [`TCP`].
    pub async fn listening(on: &str, mut config: Libp2pConfig) -> Self {
        config.listen = vec![on.into()];
        Self::dialing(config).await
    }

    /// A node that listens only if `config` has listen addresses.
    pub async fn dialing(config: Libp2pConfig) -> Self {
        Self { observed: Observed { transport: Libp2pTransport::new(config).await.unwrap() } }
    }

    /// Waits for the node's first address, which ends with its peer ID.
    pub async fn address(&self) -> String {
        timeout(PATIENCE, async {
            loop {
                if let Some(address) = self.transport.addresses().into_iter().next() {
                    return address;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        })
        .await
        .expect("the node should have an address")
    }

    /// Like [`address`](Self::address), without the peer ID.
    pub async fn way(&self) -> String {
        let address = self.address().await;
        address.split_once("/p2p/").unwrap().0.to_owned()
    }
}

/// Connects `dialer` to `listener`, and returns the link's ID on each side, in that order.
pub async fn link(dialer: &mut Node, listener: &mut Node) -> (LinkId, LinkId) {
    dialer.transport.dial(&[listener.address().await]);
    (dialer.up().await, listener.up().await)
}
