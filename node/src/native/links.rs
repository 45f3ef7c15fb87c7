//! Combines a native node's transports into one.

#[cfg(feature = "_ws")]
use std::collections::BTreeMap;
use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use paxoskv_core::Transport;
use paxoskv_core::transport::{CloseReason, Event, Joined, LinkId, Overview};
#[cfg(feature = "libp2p-behaviour")]
pub(crate) use paxoskv_transport_libp2p::{Behaviour, Libp2pTransport};
#[cfg(feature = "_ws")]
use paxoskv_transport_ws::capacity::ThrottledLog;
#[cfg(feature = "_ws")]
use paxoskv_transport_ws::{Tls, WsTransport};
use tokio::sync::mpsc;

#[cfg(not(feature = "_ws"))]
type WsTransport = paxoskv_core::transport::NoTransport;
#[cfg(not(feature = "libp2p-behaviour"))]
pub(crate) type Libp2pTransport = paxoskv_core::transport::NoTransport;
#[cfg(not(feature = "libp2p-behaviour"))]
pub(crate) type Behaviour = std::convert::Infallible;

/// The maximum number of remembered addresses. The oldest is evicted first.
const MAX_KNOWN: usize = 256;

/// The known addresses of the cluster's members, shared with the node's handle.
#[derive(Clone, Debug, Default)]
pub(crate) struct Known(Arc<Mutex<VecDeque<String>>>);

impl Known {
    pub(crate) fn all(&self) -> Vec<String> {
        let mut all = Vec::from(self.0.lock().unwrap_or_else(PoisonError::into_inner).clone());
        all.sort_unstable();
        all
    }

    fn add(&self, addresses: &[String]) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for address in addresses {
            if !known.contains(address) {
                known.push_back(address.clone());
            }
        }
        let too_many = known.len().saturating_sub(MAX_KNOWN);
        known.drain(..too_many);
    }

    /// Drops the multiaddrs that no member announces any more. Their peer IDs may be gone for good.
    fn review(&self, node: &dyn Overview) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_multiaddr = |address: &String| address.starts_with('/');
        if known.iter().any(is_multiaddr) {
            let members = node.members();
            known.retain(|address| {
                !is_multiaddr(address) || members.iter().any(|member| member.addresses.contains(address))
            });
        }
    }
}

/// The TLS errors of the latest failed connection attempts, by address. Shared with the node's handle.
#[cfg(feature = "_ws")]
#[derive(Clone, Debug, Default)]
pub(crate) struct TlsFailures(Arc<Mutex<BTreeMap<String, String>>>);

#[cfg(feature = "_ws")]
impl TlsFailures {
    pub(crate) fn first(&self) -> Option<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).values().next().cloned()
    }

    /// Logs an error once, although every redial repeats it.
    fn record(&self, address: &str, reason: &str) {
        let mut failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let previous = failures.remove(address);
        if reason.starts_with(Tls::FAILURE) && failures.len() < MAX_KNOWN {
            if previous.as_deref() != Some(reason) {
                tracing::warn!("{}", paxoskv_core::codec::Escaped(reason));
            }
            failures.insert(address.to_owned(), reason.to_owned());
        }
    }
}

/// Without WebSocket, only members can get as far as a warning. It is logged ever more rarely.
#[cfg(not(feature = "_ws"))]
#[derive(Default)]
struct ThrottledLog(u64);

#[cfg(not(feature = "_ws"))]
impl ThrottledLog {
    fn warn(&mut self, message: impl std::fmt::Display) {
        self.0 += 1;
        if self.0.is_power_of_two() {
            tracing::warn!(count = self.0, "{message}");
        }
    }
}

/// Both transports. A peer connected over both is recognised by its `Hello`, and only one link is kept.
pub(crate) struct Links {
    joined: Joined<Optional, Optional>,
    /// Configured addresses that have not been dialled yet.
    given: BTreeSet<String>,
    known: Known,
    #[cfg(feature = "_ws")]
    pub(crate) tls_failures: TlsFailures,
    refusals: ThrottledLog,
    further: mpsc::UnboundedReceiver<Vec<String>>,
}

impl Links {
    /// Seats connect over WebSocket if `by_ws` is set. Otherwise that transport only accepts observers.
    ///
    /// Also returns a sender for further addresses to dial.
    pub(crate) fn new(
        ws: WsTransport,
        by_ws: bool,
        libp2p: Option<Boxed>,
        given: BTreeSet<String>,
        known: Known,
    ) -> (Self, mpsc::UnboundedSender<Vec<String>>) {
        let ws = Optional { transport: Some(boxed(ws)), dials: by_ws };
        let (dialler, further) = mpsc::unbounded_channel();
        let links = Self {
            joined: Joined::new(ws, Optional { transport: libp2p, dials: true }),
            given,
            known,
            #[cfg(feature = "_ws")]
            tls_failures: TlsFailures::default(),
            refusals: ThrottledLog::default(),
            further,
        };
        (links, dialler)
    }
}

impl Transport for Links {
    fn addresses(&self) -> Vec<String> {
        self.joined.addresses()
    }

    fn dial(&mut self, addresses: &[String]) {
        // The configured addresses may be guesses. The core learns all other addresses from members.
        let announced: Vec<String> =
            addresses.iter().filter(|address| !self.given.remove(*address)).cloned().collect();
        self.known.add(&announced);
        self.joined.dial(addresses);
    }

    fn redial(&mut self) {
        self.joined.redial();
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.joined.send(link, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        // The core tells only the peer that its link limit is reached.
        if let CloseReason::Refused(reason) = &closing
            && reason.contains("reached its limit")
        {
            self.refusals.warn(format_args!("overloaded: refused a link: {reason}"));
        }
        self.joined.close(link, closing);
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        self.joined.is_relayed(link)
    }

    fn has_weak_secret(&self) -> bool {
        self.joined.has_weak_secret()
    }

    fn review(&mut self, node: &mut dyn Overview) {
        self.known.review(node);
        self.joined.review(node);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        while let Poll::Ready(Some(addresses)) = self.further.poll_recv(cx) {
            self.joined.dial(&addresses);
        }
        let event = ready!(self.joined.poll_event(cx));
        #[cfg(feature = "_ws")]
        if let Event::Unreachable { address, reason, .. } = &event {
            self.tls_failures.record(address, reason);
        }
        Poll::Ready(event)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.joined.poll_flush(cx)
    }
}

type Boxed = Box<dyn Transport + Send>;

pub(crate) fn boxed(transport: impl Transport + Send + 'static) -> Boxed {
    Box::new(transport)
}

/// A transport that may be missing, or may only listen.
struct Optional {
    transport: Option<Boxed>,
    dials: bool,
}

impl Transport for Optional {
    fn addresses(&self) -> Vec<String> {
        self.transport
            .as_ref()
            .filter(|_| self.dials)
            .map_or_else(Vec::new, |transport| transport.addresses())
    }

    fn dial(&mut self, addresses: &[String]) {
        if let Some(transport) = self.transport.as_mut().filter(|_| self.dials) {
            transport.dial(addresses);
        }
    }

    fn redial(&mut self) {
        if let Some(transport) = &mut self.transport {
            transport.redial();
        }
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        if let Some(transport) = &mut self.transport {
            transport.send(link, frame);
        }
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        if let Some(transport) = &mut self.transport {
            transport.close(link, closing);
        }
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        self.transport.as_ref().is_some_and(|transport| transport.is_relayed(link))
    }

    fn has_weak_secret(&self) -> bool {
        self.transport.as_ref().is_some_and(|transport| transport.has_weak_secret())
    }

    fn review(&mut self, node: &mut dyn Overview) {
        if let Some(transport) = &mut self.transport {
            transport.review(node);
        }
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.transport.as_mut().map_or(Poll::Pending, |transport| transport.poll_event(cx))
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.transport.as_mut().map_or(Poll::Ready(()), |transport| transport.poll_flush(cx))
    }
}
