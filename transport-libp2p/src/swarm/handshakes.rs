//! Limits incoming handshakes, so that idle connections cannot keep members out.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{self, BoxFuture, Either};
use libp2p::core::transport::{Boxed, DialOpts, ListenerId, TransportEvent};
use libp2p::{Multiaddr, Transport, TransportError};
use paxoskv_links::dialing::spared;

/// How long a handshake is safe from being replaced. Without it, a burst of members would abort each other.
const PROTECTED: Duration = Duration::from_millis(500);

type Upgrade<T> = BoxFuture<'static, io::Result<T>>;

/// A transport on which a new connection replaces an old handshake once the limit is reached.
pub(super) struct Handshakes<T> {
    inner: Boxed<T>,
    limit: usize,
    /// When each handshake started, oldest first. Dropping its sender aborts it.
    running: VecDeque<(Instant, oneshot::Sender<()>)>,
}

impl<T: Send + 'static> Handshakes<T> {
    pub(super) fn new(inner: Boxed<T>, limit: usize) -> Self {
        Self { inner, limit, running: VecDeque::new() }
    }

    fn admit(&mut self, upgrade: Upgrade<T>) -> Upgrade<T> {
        let refused = || Err(io::Error::other("too many handshakes"));
        self.running.retain(|(_, abort)| !abort.is_canceled());
        if self.running.len() >= self.limit {
            let oldest = spared(self.running.len());
            if self.running.get(oldest).is_none_or(|(since, _)| since.elapsed() < PROTECTED) {
                return future::ready(refused()).boxed();
            }
            self.running.remove(oldest);
        }
        let (abort, aborted) = oneshot::channel();
        self.running.push_back((Instant::now(), abort));
        Box::pin(async move {
            match future::select(upgrade, aborted).await {
                Either::Left((result, _)) => result,
                Either::Right(_) => refused(),
            }
        })
    }
}

impl<T: Send + 'static> Transport for Handshakes<T> {
    type Output = T;
    type Error = io::Error;
    type ListenerUpgrade = Upgrade<T>;
    type Dial = Upgrade<T>;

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
    ) -> Result<Upgrade<T>, TransportError<io::Error>> {
        self.inner.dial(address, options)
    }

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<TransportEvent<Upgrade<T>, io::Error>> {
        let event = Pin::new(&mut self.inner).poll(cx);
        event.map(|event| event.map_upgrade(|upgrade| self.admit(upgrade)))
    }
}
