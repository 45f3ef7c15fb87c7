//! The transport. Browser callbacks only fill queues, and all other work happens when the core polls.

mod alarm;
mod channel;
mod connection;
mod direct;
mod peers;
mod relay;
mod shared;

use std::collections::VecDeque;
use std::fmt;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::{Error, Timer, Transport};
use paxoskv_links::random;
use paxoskv_links::room::Role;

use crate::config::{IceServer, WebRtcConfig};
use crate::network::{Network, Peer};
use crate::protocol::wire::MAX_LABEL;
use crate::signalling::{PeerId, Signal, Signalling, SignallingState};

use alarm::Alarm;
use connection::Connection;
use peers::Peers;
use relay::Relay;
use shared::Shared;

/// A [`Transport`] that links to every node with the same secret and signalling. Dropping it closes all connections.
pub struct WebRtc<C> {
    shared: Shared,
    peers: Peers,
    alarm: Alarm<C>,
    network: Network,
    on_change: Box<dyn FnMut(&Network)>,
    /// Cleared once the signalling has accepted this node. A room that is full later may hold its own dead socket.
    is_refusal_fatal: bool,
    flush_until: Option<Duration>,
    waker: Option<Waker>,
}

impl<C> fmt::Debug for WebRtc<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WebRtc").field("network", &self.network).finish_non_exhaustive()
    }
}

impl<C: Timer + Clone + 'static> WebRtc<C> {
    /// Creates a transport that finds its peers at a `paxoskv relay`, such as `wss://example.org:7400`.
    ///
    /// # Errors
    ///
    /// Fails like [`with_signalling`](Self::with_signalling), or if the address is malformed or forbidden to this page.
    pub fn with_relay(address: &str, config: WebRtcConfig, timer: C) -> Result<Self, Error> {
        let role = if config.observer { Role::Observer } else { Role::Seat };
        let relay = Relay::connect(address, &config, Box::new(move || Some(role)), timer.clone())?;
        Self::with_signalling(relay, config, timer)
    }

    /// Like `with_relay`, for a node whose role changes. Refusals are left to the caller, who sees them in `Network`.
    #[doc(hidden)]
    pub fn with_relay_as(
        address: &str,
        role: impl Fn() -> Option<Role> + 'static,
        config: WebRtcConfig,
        timer: C,
    ) -> Result<Self, Error> {
        let relay = Relay::connect(address, &config, Box::new(role), timer.clone())?;
        let mut transport = Self::with_signalling(relay, config, timer)?;
        transport.is_refusal_fatal = false;
        Ok(transport)
    }

    /// Creates a transport that finds its peers through the application's own signalling.
    ///
    /// # Errors
    ///
    /// Fails if the label is too long, there is a second secret, or the browser rejects an ICE server.
    pub fn with_signalling(
        signalling: impl Signalling + 'static,
        config: WebRtcConfig,
        timer: C,
    ) -> Result<Self, Error> {
        if config.label.len() > MAX_LABEL {
            return Err(Error::invalid(format!("the label is longer than {MAX_LABEL} bytes")));
        }
        if config.secret.accepted().count() > 1 {
            return Err(Error::invalid("WebRTC links cannot accept a second secret: pass only one"));
        }
        channel::check(&config)?;
        let id = random().map_err(|error| Error::invalid(error.to_string()))?;
        let id = u64::from_be_bytes(id);
        let id = PeerId(config.group.map_or(id, |group| (u64::from(group) << 32) | (id >> 32)).max(1));
        let mut signalling = Box::new(signalling);
        signalling.start(id);
        let (now, events) = (timer.now(), VecDeque::new());
        Ok(Self {
            shared: Shared {
                id,
                config,
                signalling,
                ice_source: None,
                now,
                events,
                last_link: 0,
                leaving: false,
            },
            peers: Peers::default(),
            alarm: Alarm::new(timer),
            network: Network::default(),
            on_change: Box::new(|_| ()),
            is_refusal_fatal: true,
            flush_until: None,
            waker: None,
        })
    }

    /// Sets the function that receives each new state of the connections. It runs inside the node's driver.
    pub fn on_change(&mut self, function: impl FnMut(&Network) + 'static) {
        self.on_change = Box::new(function);
    }

    /// Sets a function that supplies the ICE servers for each new data channel, so that TURN passwords can be renewed.
    /// It replaces [`WebRtcConfig::ice_servers`]. The link is relayed while its result is pending.
    pub fn ice_servers_from<F: Future<Output = Vec<IceServer>> + 'static>(
        &mut self,
        source: impl Fn() -> F + 'static,
    ) {
        self.shared.ice_source = Some(Box::new(move || Box::pin(source())));
    }

    /// Handles pending events and expired timers, then arms the next timer.
    fn work(&mut self, cx: &mut Context<'_>) {
        self.waker = Some(cx.waker().clone());
        self.shared.now = self.alarm.now();
        while let Poll::Ready(signal) = self.shared.signalling.poll_signal(cx) {
            match signal {
                Signal::Message(message) => self.peers.receive(&message, &mut self.shared),
                Signal::State(state) => self.set_signalling(state),
            }
        }
        while let Some((peer, is_seat)) = self.shared.signalling.take_departed() {
            if let Some(connection) = self.peers.connections.get_mut(&peer) {
                connection.suspect(is_seat, &self.shared);
            }
        }
        let due = self.peers.poll(&mut self.shared, cx);
        self.report_peers();
        let flush_until = self.flush_until.filter(|until| *until > self.shared.now);
        if self.alarm.poll(flush_until.map_or(due, |until| until.min(due)), cx).is_ready() {
            self.wake();
        }
    }

    fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }

    fn set_signalling(&mut self, state: SignallingState) {
        match &state {
            SignallingState::Connected => {
                self.is_refusal_fatal = false;
                self.peers.redial(self.shared.now);
            }
            SignallingState::Refused(reason) if self.is_refusal_fatal => self.shared.refuse(reason),
            _ => {}
        }
        if state != self.network.signalling {
            self.network.signalling = state;
            (self.on_change)(&self.network);
        }
    }

    fn report_peers(&mut self) {
        let current = || self.peers.connections.values().filter_map(Connection::summary);
        let reported = self.network.peers.iter().map(|peer| (peer.id, peer.label.as_str(), peer.direct));
        if !reported.eq(current()) || self.network.refusal.as_deref() != self.peers.refusal {
            self.network.peers =
                current().map(|(id, label, direct)| Peer { id, label: label.into(), direct }).collect();
            self.network.refusal = self.peers.refusal.map(String::from);
            (self.on_change)(&self.network);
        }
    }
}

impl<C: Timer + Clone + 'static> Transport for WebRtc<C> {
    /// Peers find each other through the signalling, so they have no addresses.
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }

    fn dial(&mut self, _: &[String]) {}

    fn redial(&mut self) {
        self.peers.redial(self.alarm.now());
        self.wake();
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.shared.now = self.alarm.now();
        if let Some(connection) = self.peers.with_link(link) {
            connection.send(&frame, &mut self.shared);
            self.wake();
        }
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.shared.now = self.alarm.now();
        self.shared.leaving |= closing == CloseReason::Leaving;
        if let Some(connection) = self.peers.with_link(link) {
            connection.close(closing, &mut self.shared);
            self.wake();
        }
    }

    /// Any link may fall back to the signalling, so none should displace another transport's direct link.
    fn is_relayed(&self, _: LinkId) -> bool {
        true
    }

    fn is_relayed_now(&self, link: LinkId) -> bool {
        let connection = self.peers.connections.values().find(|connection| connection.link() == Some(link));
        connection.and_then(Connection::summary).is_some_and(|(_, _, direct)| !direct)
    }

    fn has_weak_secret(&self) -> bool {
        self.shared.config.secret.is_weak()
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        // Nothing is acknowledged while the core is behind, which stops the senders.
        if self.shared.events.is_empty() {
            self.work(cx);
        }
        self.shared.events.pop_front().map_or(Poll::Pending, Poll::Ready)
    }

    /// Waits for the peers' acknowledgements, because closing a peer connection discards the data in its buffers.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let until = *self.flush_until.get_or_insert(self.alarm.now() + self.shared.config.link.flush_timeout);
        self.work(cx);
        let now = self.shared.now;
        if now < until && !self.peers.connections.values().all(|connection| connection.is_flushed(now)) {
            return Poll::Pending;
        }
        self.flush_until = None;
        Poll::Ready(())
    }
}

impl<C> Drop for WebRtc<C> {
    fn drop(&mut self) {
        for connection in self.peers.connections.values_mut() {
            connection.close(CloseReason::Leaving, &mut self.shared);
        }
    }
}
