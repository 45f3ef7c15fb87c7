//! The transport handle that the core polls.

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use libp2p::PeerId;
use libp2p::core::transport::ListenerId;
use paxoskv_core::transport::{CloseReason, Event, LinkId, Transport};
use paxoskv_links::Port;
use paxoskv_links::outstanding::Outstanding;
use paxoskv_links::runtime::{Runtime, timeout};
use tokio::sync::mpsc;

use super::config::{Libp2pConfig, SetupError};
use super::driver::{Dial, Driver, describe};
use super::hub::{About, Hub};
use super::platform::swarm;
use crate::address::Address;
use crate::peers::Peers;

/// The capacity of the address queue to the driver.
const DIALS: usize = 4096;

/// How long start-up waits for the listeners to report their addresses.
const LISTENING: Duration = Duration::from_secs(1);

/// A transport that dials and accepts libp2p links.
///
/// Dropping it closes all links, and peers may not receive a goodbye. For a graceful shutdown,
/// [`close`](Transport::close) the links and flush first.
pub struct Libp2pTransport {
    hub: Arc<Hub>,
    port: Port<About>,
    dial: mpsc::Sender<Dial>,
}

impl fmt::Debug for Libp2pTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Libp2pTransport").field("peer", &self.peer_id()).finish_non_exhaustive()
    }
}

impl Libp2pTransport {
    /// Creates a transport and starts listening on [`Libp2pConfig::listen`].
    ///
    /// # Errors
    ///
    /// Returns an error if called outside a Tokio runtime, if a listen address is invalid, not allowed or unavailable,
    /// or if libp2p fails to initialise.
    pub async fn new(config: Libp2pConfig) -> Result<Self, SetupError> {
        Self::boxed(config).await
    }

    /// Boxing makes the swarm compile once, in this crate, instead of in every crate that awaits it.
    fn boxed(config: Libp2pConfig) -> BoxFuture<'static, Result<Self, SetupError>> {
        Box::pin(Self::start(config))
    }

    async fn start(config: Libp2pConfig) -> Result<Self, SetupError> {
        let runtime = Runtime::current().ok_or(SetupError::NoRuntime)?;
        let listen = config.listeners()?;
        let peers = Peers::default();
        let mut swarm = swarm(&config, &peers)?;
        let mut waiting: HashSet<ListenerId> = HashSet::new();
        for address in listen {
            Libp2pConfig::check_free(&address)?;
            let listener = swarm.listen_on(address.clone());
            waiting
                .insert(listener.map_err(|error| SetupError::Listen { address, reason: describe(&error) })?);
        }
        let (hub, events, reports) = Hub::new(config, peers);
        let (dial, dialed) = mpsc::channel(DIALS);
        let mut driver = Driver::new(Arc::clone(&hub), swarm);
        // If the network is not up yet, addresses are reported later.
        let _ = timeout(LISTENING, driver.listening(waiting)).await;
        runtime.spawn(driver.run(dialed, reports));
        let port = Port::new(Arc::clone(&hub.links), events, runtime);
        Ok(Self { hub, port, dial })
    }

    /// Returns this node's peer ID.
    #[must_use]
    pub fn peer_id(&self) -> PeerId {
        self.hub.config.identity.peer_id()
    }

    /// Returns a handle to the counters of unsent and dropped frames. It stays valid after the transport is moved into
    /// the core.
    #[must_use]
    pub fn outstanding(&self) -> Arc<Outstanding> {
        self.port.outstanding()
    }
}

impl Transport for Libp2pTransport {
    fn addresses(&self) -> Vec<String> {
        self.hub.addresses()
    }

    fn dial(&mut self, addresses: &[String]) {
        for address in addresses.iter().filter_map(|text| text.parse::<Address>().ok()) {
            // The driver drains the queue promptly. If it is full, the core dials again when it gets its next link.
            let _ = self.dial.try_send(Dial::Address(address));
        }
    }

    fn redial(&mut self) {
        let _ = self.dial.try_send(Dial::Again);
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.port.send(link, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.port.close(link, closing);
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        !self.hub.links.find(|about| !about.relayed).contains(&link)
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.port.poll_event(cx)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.port.poll_flush(cx)
    }
}
