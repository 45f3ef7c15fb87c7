//! The transport handle that the core polls.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};

use libp2p::{Multiaddr, PeerId};
use paxoskv_core::transport::{CloseReason, Event, LinkId, Overview, Transport};
use paxoskv_links::inbox::Events;
use paxoskv_links::outstanding::Outstanding;
use paxoskv_links::runtime::Runtime;
use paxoskv_links::{Port, Secret};
use tokio::sync::mpsc;

use super::hub::{About, Hub};
use super::review::Review;
use crate::address::Address;
use crate::schedule::Path;

/// The capacity of the queue to the behaviour.
const REQUESTS: usize = 4096;

/// A request to the behaviour.
pub(super) enum Request {
    Dial(Vec<Address>),
    /// End the backoff of the known addresses.
    Redial,
    Review(Review),
}

/// A transport that dials and accepts libp2p links, in a swarm of its own or through a [`Behaviour`](super::Behaviour).
///
/// Dropping it closes all links, and peers may not receive a goodbye. For a graceful shutdown,
/// [`close`](Transport::close) the links and flush first.
pub struct Libp2pTransport {
    hub: Arc<Hub>,
    port: Port<About>,
    requests: mpsc::Sender<Request>,
}

impl fmt::Debug for Libp2pTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Libp2pTransport").field("peer", &self.peer_id()).finish_non_exhaustive()
    }
}

impl Libp2pTransport {
    pub(super) fn of(hub: Arc<Hub>, events: Events, runtime: Runtime) -> (Self, mpsc::Receiver<Request>) {
        let (requests, requested) = mpsc::channel(REQUESTS);
        let port = Port::new(Arc::clone(&hub.links), events, runtime);
        (Self { hub, port, requests }, requested)
    }

    /// Returns the local addresses on which the swarm listens, without the peer ID.
    #[must_use]
    pub fn listeners(&self) -> Vec<Multiaddr> {
        self.hub.advertised().listening().cloned().collect()
    }

    /// Returns this node's peer ID.
    #[must_use]
    pub fn peer_id(&self) -> PeerId {
        self.hub.me
    }

    /// Returns a handle to the counters of unsent and dropped frames. It stays valid after the transport is moved into
    /// the core.
    #[must_use]
    pub fn outstanding(&self) -> Arc<Outstanding> {
        self.port.outstanding()
    }

    /// Stops the warnings about failed dials, for an instance, which dials itself and explains its own waits. This is
    /// not a stable API.
    #[doc(hidden)]
    pub fn mute_dial_warnings(&self) {
        self.hub.is_muted.store(true, Relaxed);
    }

    fn texts(&self, ways: Vec<Multiaddr>) -> Vec<String> {
        ways.into_iter().map(|way| Address { peer: Some(self.hub.me), way }.to_string()).collect()
    }
}

impl Transport for Libp2pTransport {
    fn addresses(&self) -> Vec<String> {
        self.texts(self.hub.advertised().all())
    }

    fn dial(&mut self, addresses: &[String]) {
        let addresses = addresses.iter().filter_map(|text| text.parse().ok()).collect();
        // The behaviour drains the queue promptly. If it is full, the core dials again when it gets its next link.
        let _ = self.requests.try_send(Request::Dial(addresses));
    }

    fn redial(&mut self) {
        let _ = self.requests.try_send(Request::Redial);
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.port.send(link, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.port.close(link, closing);
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        !self.hub.links.find(|about| about.path == Path::Direct).contains(&link)
    }

    fn review(&mut self, node: &mut dyn Overview) {
        node.withdraw(&self.texts(self.hub.advertised().take_expired()));
        // If the queue is full, the next review makes up for this one.
        let _ = self.requests.try_send(Request::Review(Review::of(node, &self.hub.links)));
    }

    fn has_weak_secret(&self) -> bool {
        self.hub.role.secret.as_ref().is_some_and(Secret::is_weak)
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.port.poll_event(cx)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.port.poll_flush(cx)
    }
}
