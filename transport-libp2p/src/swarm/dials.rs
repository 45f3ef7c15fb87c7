//! Time limits for dials, which grow for an address that keeps timing out.

use std::collections::HashMap;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use libp2p::core::transport::{Boxed, DialOpts, ListenerId, TransportEvent};
use libp2p::{Multiaddr, Transport, TransportError};
use paxoskv_links::dialing::timeout_factor;
use tokio::time::timeout;

const MAX_ADDRESSES: usize = 1_024;

/// A transport whose dials have such limits.
pub(super) struct Dials<T> {
    inner: Boxed<T>,
    first_limit: Duration,
    /// Each address's consecutive timeouts.
    timeouts: HashMap<Multiaddr, Arc<AtomicU32>>,
}

impl<T> Dials<T> {
    pub(super) fn new(inner: Boxed<T>, first_limit: Duration) -> Self {
        Self { inner, first_limit, timeouts: HashMap::new() }
    }
}

impl<T: 'static> Transport for Dials<T> {
    type Output = T;
    type Error = io::Error;
    type ListenerUpgrade = BoxFuture<'static, io::Result<T>>;
    type Dial = Self::ListenerUpgrade;

    fn listen_on(&mut self, id: ListenerId, address: Multiaddr) -> Result<(), TransportError<io::Error>> {
        self.inner.listen_on(id, address)
    }

    fn remove_listener(&mut self, id: ListenerId) -> bool {
        self.inner.remove_listener(id)
    }

    fn dial(
        &mut self,
        address: Multiaddr,
        options: DialOpts,
    ) -> Result<Self::Dial, TransportError<io::Error>> {
        let dial = self.inner.dial(address.clone(), options)?;
        if self.timeouts.len() >= MAX_ADDRESSES {
            self.timeouts.clear();
        }
        let next = Arc::clone(self.timeouts.entry(address).or_default());
        let timeouts = next.load(Relaxed);
        let limit = self.first_limit.saturating_mul(timeout_factor(timeouts));
        Ok(Box::pin(async move {
            let result = timeout(limit, dial).await;
            next.store(if result.is_err() { timeouts.wrapping_add(1) } else { 0 }, Relaxed);
            result?
        }))
    }

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<TransportEvent<Self::Dial, io::Error>> {
        Pin::new(&mut self.inner).poll(cx)
    }
}

#[cfg(test)]
mod tests {
    use libp2p::core::Endpoint;
    use libp2p::core::transport::{MemoryTransport, PortUse};

    use super::*;

    #[tokio::test]
    async fn a_slow_address_is_reached_by_a_later_dial() {
        let limit = Duration::from_millis(50);
        let slow = MemoryTransport::new().and_then(move |_, _| async move {
            tokio::time::sleep(limit * 3 / 2).await;
            Ok::<_, io::Error>(())
        });
        let (mut dials, address) =
            (Dials::new(slow.boxed(), limit), "/memory/7".parse::<Multiaddr>().unwrap());
        dials.listen_on(ListenerId::next(), address.clone()).unwrap();
        let options = DialOpts { role: Endpoint::Dialer, port_use: PortUse::New };
        for _ in 0..9 {
            if dials.dial(address.clone(), options).unwrap().await.is_ok() {
                return;
            }
        }
        panic!("every dial timed out");
    }
}
