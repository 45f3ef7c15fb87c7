//! Name resolution with the system's current settings. libp2p's own reads them and the hosts file only once.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use libp2p::core::transport::{Boxed, DialOpts, ListenerId, TransportEvent};
use libp2p::multiaddr::Protocol;
use libp2p::{Multiaddr, Transport, TransportError, dns};

/// A transport that resolves the names in the addresses that it dials.
pub(super) struct Resolving<T> {
    inner: Arc<Mutex<Boxed<T>>>,
    /// Unset in the handle through which a resolver dials its results.
    resolves: bool,
}

impl<T> Resolving<T> {
    pub(super) fn new(inner: Boxed<T>) -> Self {
        Self { inner: Arc::new(Mutex::new(inner)), resolves: true }
    }

    fn inner(&self) -> MutexGuard<'_, Boxed<T>> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T: Send + 'static> Transport for Resolving<T> {
    type Output = T;
    type Error = io::Error;
    type ListenerUpgrade = BoxFuture<'static, io::Result<T>>;
    type Dial = Self::ListenerUpgrade;

    fn listen_on(&mut self, id: ListenerId, address: Multiaddr) -> Result<(), TransportError<io::Error>> {
        self.inner().listen_on(id, address)
    }

    fn remove_listener(&mut self, id: ListenerId) -> bool {
        self.inner().remove_listener(id)
    }

    fn dial(
        &mut self,
        address: Multiaddr,
        options: DialOpts,
    ) -> Result<Self::Dial, TransportError<io::Error>> {
        if !self.resolves || matches!(address.iter().next(), Some(Protocol::Ip4(_) | Protocol::Ip6(_))) {
            return self.inner().dial(address, options);
        }
        let inner = || Self { inner: Arc::clone(&self.inner), resolves: false };
        // Without name servers, the hosts file still works.
        let resolver = dns::tokio::Transport::system(inner()).unwrap_or_else(|error| {
            tracing::debug!(%error, "resolving a name without DNS");
            let no_servers = dns::ResolverConfig::from_parts(None, Vec::new(), Vec::new());
            dns::tokio::Transport::custom(inner(), no_servers, dns::ResolverOpts::default())
        });
        resolver.boxed().dial(address, options)
    }

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<TransportEvent<Self::Dial, io::Error>> {
        Pin::new(&mut *self.inner()).poll(cx)
    }
}
