//! The transport handle that the core polls.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::Router;
use paxoskv_core::transport::{CloseReason, Event, LinkId, Transport};
use paxoskv_links::dialing::to_evict;
use paxoskv_links::outstanding::Outstanding;
use paxoskv_links::runtime::Runtime;
use paxoskv_links::{Port, Secret};

use super::config::{SetupError, WsConfig};
use super::dial::Dialed;
use super::fetch::Fetcher;
use super::guard::Guard;
use super::hub::{Hub, Path};
use super::route::route;
use super::tls::Tls;
use crate::address::Address;
use crate::relay::is_relayed;

/// The maximum number of relay addresses to advertise.
const MAX_RELAYED: usize = 8;

/// A transport that dials and accepts WebSocket links.
///
/// Dropping it closes all links and discards queued frames. For a graceful shutdown, [`close`](Transport::close) the
/// links and flush first.
pub struct WsTransport {
    hub: Arc<Hub>,
    port: Port<Path>,
    dialed: HashMap<Address, Dialed>,
}

impl fmt::Debug for WsTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WsTransport").field("listen", &self.hub.config.listen).finish_non_exhaustive()
    }
}

impl WsTransport {
    /// Creates a transport and the router for incoming connections (`GET /ws` and the relay routes).
    ///
    /// Serve the router on the listener at [`WsConfig::listen`], using [`serve`](super::serve) or `axum::serve`.
    ///
    /// # Errors
    ///
    /// Returns an error if called outside a Tokio runtime, if an allowed origin or host is invalid, or if the system's
    /// random number generator fails.
    pub fn new(config: WsConfig) -> Result<(Self, Router), SetupError> {
        Self::with_tls(config, Tls::default())
    }

    /// Like [`new`](Self::new), but also trusts the certificates of `tls`.
    ///
    /// If `tls` has a certificate, the transport advertises `wss://`, so give it to the [`Server`](super::Server) too.
    ///
    /// # Errors
    ///
    /// As for [`new`](Self::new).
    pub fn with_tls(config: WsConfig, tls: Tls) -> Result<(Self, Router), SetupError> {
        let runtime = Runtime::current().ok_or(SetupError::NoRuntime)?;
        let (hub, events) = Hub::new(config, tls)?;
        let route = route(Arc::clone(&hub));
        let port = Port::new(Arc::clone(&hub.links), events, runtime);
        Ok((Self { hub, port, dialed: HashMap::new() }, route))
    }

    /// Returns this transport's `Host` and `Origin` guard, for use on the application's own routes.
    #[must_use]
    pub fn guard(&self) -> Guard {
        self.hub.guard.clone()
    }

    /// Returns a handle to the counters of unsent and dropped frames. It stays valid after the transport is moved into
    /// the core.
    #[must_use]
    pub fn outstanding(&self) -> Arc<Outstanding> {
        self.port.outstanding()
    }

    /// Returns a client with this transport's secret and certificates. This is not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn fetcher(&self) -> Fetcher {
        Fetcher::new(Arc::clone(&self.hub))
    }

    /// Returns whether another address fits, evicting the newest persistently failing one if necessary.
    fn make_room(&mut self) -> bool {
        if self.dialed.len() < self.hub.settings().max_addresses {
            return true;
        }
        let known = self.dialed.iter().map(|(address, dialed)| (address, dialed.failures(), dialed.since));
        let evicted = to_evict(known).cloned();
        evicted.is_some_and(|address| self.dialed.remove(&address).is_some())
    }
}

impl Transport for WsTransport {
    fn addresses(&self) -> Vec<String> {
        let mut all = self.hub.addresses();
        if self.hub.config.wait_at_relays {
            let nodes =
                self.dialed.keys().filter(|address| !is_relayed(address) && !self.hub.is_own(address));
            all.extend(nodes.take(MAX_RELAYED).map(|node| self.hub.name.at(node)));
        }
        all.iter().map(ToString::to_string).collect()
    }

    fn dial(&mut self, addresses: &[String]) {
        for address in addresses.iter().filter_map(|text| text.parse::<Address>().ok()) {
            if self.dialed.contains_key(&address)
                || self.hub.is_always_own(&address)
                || self.hub.links.is_leaving()
            {
                continue;
            }
            if !self.make_room() {
                tracing::debug!(%address, "not dialling: address limit reached");
                continue;
            }
            let dialed = Dialed::start(&self.hub, self.port.runtime(), address.clone());
            self.dialed.insert(address, dialed);
        }
    }

    fn redial(&mut self) {
        self.dialed.values().for_each(Dialed::redial);
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.port.send(link, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.port.close(link, closing);
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        !self.hub.links.find(|path| *path == Path::Direct).contains(&link)
    }

    fn has_weak_secret(&self) -> bool {
        self.hub.config.secret.as_ref().is_some_and(Secret::is_weak)
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.port.poll_event(cx)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.port.poll_flush(cx)
    }
}
