//! The WebSocket transport for browsers.
//!
//! A browser can dial but not listen. Socket callbacks only fill an inbox, and all other work happens when the core
//! polls [`WebSockets`], so there are no tasks.
//!
//! | File | Contents |
//! |---|---|
//! | `connection` | Connection state and redial scheduling |
//! | `events` | Handling of socket events and timeouts |
//! | `hiding` | Detection of `pagehide` |
//! | `remote` | Connections and addresses from a host that can listen (feature `listen`) |
//!
//! There are two differences from the native transport. Browser sockets have no receive backpressure, so a flooded node
//! closes the link. Also, the browser does not reveal why a connection failed.

mod connection;
mod events;
mod hiding;
#[cfg(feature = "listen")]
mod remote;

use std::cell::RefCell;
use std::collections::VecDeque;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use paxoskv_core::Timer;
use paxoskv_core::transport::{CloseReason, Event, LinkId, Transport};
use paxoskv_links::dialing::{Overtime, to_evict};
use paxoskv_links::socket::{Inbox, Socket, SocketEvent};
use paxoskv_links::{LinkEnd, LinkSettings, Secret, random};
use paxoskv_sorted::Map;

use crate::address::Address;
use crate::relay::{Name, is_relayed, name_in};

use connection::{Connection, Target, Up};
use hiding::Hiding;
#[cfg(feature = "listen")]
pub use remote::Remote;

/// The interval at which a flush checks the sockets' send buffers.
const FLUSH_CHECK: Duration = Duration::from_millis(5);
/// The maximum number of relays to wait at.
const RELAYS: usize = 8;

type Sleep = Pin<Box<dyn Future<Output = ()>>>;

/// A transport that dials native nodes over WebSocket from a browser window or worker.
///
/// Dropping it closes all links. So does leaving the page, even if the page enters the back/forward cache; the
/// transport does not dial again afterwards.
pub struct WebSockets<C> {
    secret: Option<Secret>,
    settings: LinkSettings,
    timer: C,
    /// This node's name at relays.
    name: Name,
    waits: bool,
    inbox: Rc<RefCell<Inbox>>,
    connections: Map<Target, Connection>,
    /// Closing sockets and their deadlines.
    closing: Map<u64, (Socket, Duration)>,
    overtime: Overtime<Duration>,
    last_socket: u64,
    last_link: u64,
    events: VecDeque<Event>,
    sleeping: Option<(Duration, Sleep)>,
    flush_until: Option<Duration>,
    leaving: bool,
    hiding: Hiding,
    #[cfg(feature = "listen")]
    remote: Remote,
}

impl<C> fmt::Debug for WebSockets<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WebSockets").field("connections", &self.connections.len()).finish_non_exhaustive()
    }
}

impl<C: Timer + Clone + 'static> WebSockets<C> {
    /// Creates a transport with an optional cluster secret.
    pub fn new(secret: Option<Secret>, timer: C) -> Self {
        // The fallback is never used on the wire: without randomness, every handshake fails too.
        let name = Name::new(random().unwrap_or_default(), secret.as_ref());
        let inbox = Rc::default();
        let hiding = Hiding::new(&inbox);
        Self {
            secret,
            settings: LinkSettings::default(),
            timer,
            name,
            waits: false,
            #[cfg(feature = "listen")]
            remote: Remote::new(&inbox),
            inbox,
            connections: Map::new(),
            closing: Map::new(),
            overtime: Overtime::default(),
            last_socket: 0,
            last_link: 0,
            events: VecDeque::new(),
            sleeping: None,
            flush_until: None,
            leaving: false,
            hiding,
        }
    }

    /// Sizes each link's send queue for messages of up to `max_frame` bytes.
    #[must_use]
    pub fn max_frame(mut self, max_frame: usize) -> Self {
        self.settings = self.settings.clone().with_max_frame(max_frame);
        self
    }

    /// Makes this node reachable through the nodes that it dials.
    ///
    /// Enable this for a node that holds a seat, so that other nodes that cannot listen can link to it. See
    /// [`relay`](crate::relay).
    #[must_use]
    pub fn wait_at_relays(mut self) -> Self {
        self.waits = true;
        self
    }

    /// Handles pending socket events and expired timers, then arms the next timer.
    fn work(&mut self, cx: &mut Context<'_>) {
        self.inbox.borrow_mut().waker = Some(cx.waker().clone());
        if self.hiding.is_hidden() && !self.leaving {
            self.leave("the page was unloaded");
        }
        #[cfg(feature = "listen")]
        self.serve_remote();
        loop {
            while let Some((socket, event)) = self.next_event() {
                self.handle(socket, event);
            }
            let now = self.timer.now();
            self.closing.retain(|_, (_, until)| *until > now);
            let due = |connection: &Connection| connection.due().is_some_and(|at| at <= now);
            let due: Vec<Target> = self
                .connections
                .iter()
                .filter(|(_, connection)| due(connection))
                .map(|(target, _)| target.clone())
                .collect();
            due.into_iter().for_each(|target| self.overdue(&target, now));
            let dials = self.connections.values().filter_map(Connection::due);
            let goodbyes = self.closing.values().map(|(_, until)| *until);
            let flush = self.flush_until.filter(|until| *until > now);
            let checks = flush.map(|until| until.min(now + FLUSH_CHECK));
            let Some(next) = dials.chain(goodbyes).chain(checks).min() else {
                self.sleeping = None;
                return;
            };
            if self.sleep(next, cx).is_pending() {
                return;
            }
        }
    }

    fn next_event(&self) -> Option<(u64, SocketEvent)> {
        self.inbox.borrow_mut().pop()
    }

    fn sleep(&mut self, until: Duration, cx: &mut Context<'_>) -> Poll<()> {
        // During a flush the deadline moves on every poll, so keep the earlier timer.
        let set =
            self.sleeping.take().filter(|(at, _)| *at == until || self.flush_until.is_some() && *at < until);
        let (at, mut sleep) = set.unwrap_or_else(|| {
            let timer = self.timer.clone();
            (until, Box::pin(async move { timer.sleep_until(until).await }))
        });
        let woken = sleep.as_mut().poll(cx);
        if woken.is_pending() {
            self.sleeping = Some((at, sleep));
        }
        woken
    }
}

impl<C> WebSockets<C> {
    fn links(&self) -> impl Iterator<Item = &Up> {
        self.connections.values().filter_map(Connection::up)
    }

    fn addresses(&self) -> impl Iterator<Item = (&Address, &Connection)> {
        self.connections.iter().filter_map(|(target, connection)| match target {
            Target::At(address) => Some((address, connection)),
            Target::WaitsAt(_) | Target::Came(_) => None,
        })
    }

    fn target_of(&self, link: LinkId) -> Option<&Target> {
        let has_link = |connection: &Connection| connection.up().is_some_and(|up| up.link == link);
        self.connections.iter().find(|(_, connection)| has_link(connection)).map(|(target, _)| target)
    }

    fn is_own(&self, address: &Address) -> bool {
        name_in(address).is_some_and(|name| name.id() == self.name.id())
    }

    /// Returns whether another address fits, evicting the newest persistently failing one if necessary.
    fn make_room(&mut self) -> bool {
        if self.addresses().count() < self.settings.max_addresses {
            return true;
        }
        let idle = self.addresses().filter(|(_, connection)| connection.up().is_none());
        let known = idle.map(|(address, connection)| (address, connection.failures, connection.since));
        let evicted = to_evict(known).cloned();
        evicted.is_some_and(|address| {
            self.connections.remove(&Target::WaitsAt(address.clone()));
            self.connections.remove(&Target::At(address)).is_some()
        })
    }
}

impl<C: Timer + Clone + 'static> Transport for WebSockets<C> {
    /// A browser is reachable only through relays.
    fn addresses(&self) -> Vec<String> {
        let waits = self.connections.keys().filter_map(|target| match target {
            Target::WaitsAt(node) => Some(self.name.at(node).to_string()),
            Target::At(_) | Target::Came(_) => None,
        });
        #[cfg(feature = "listen")]
        let waits = waits.chain(self.remote.addresses());
        waits.collect()
    }

    fn dial(&mut self, addresses: &[String]) {
        let now = self.timer.now();
        for address in addresses.iter().filter_map(|text| text.parse::<Address>().ok()) {
            let target = Target::At(address.clone());
            if self.leaving
                || self.connections.contains_key(&target)
                || self.is_own(&address)
                || !self.make_room()
            {
                continue;
            }
            self.connections.insert(target, Connection::new(now));
            let waits = self.connections.keys().filter(|target| matches!(target, Target::WaitsAt(_))).count();
            if self.waits && waits < RELAYS && !is_relayed(&address) {
                self.connections.insert(Target::WaitsAt(address), Connection::new(now));
            }
            self.inbox.borrow_mut().wake();
        }
    }

    fn redial(&mut self) {
        for (target, connection) in &mut self.connections {
            // A seat behind a relay has a new address after each start, and the browser logs every failed attempt.
            if !matches!(target, Target::At(address) if is_relayed(address)) {
                connection.redial();
            }
        }
        self.inbox.borrow_mut().wake();
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        let up = self.connections.values_mut().filter_map(Connection::up_mut).find(|up| up.link == link);
        let Some(up) = up else { return };
        let unsent = up.socket.unsent();
        if unsent > 0 && unsent + frame.len() > self.settings.queue_bytes {
            let grown = self.settings.oversized_message(&frame).map_or(0, |length| length.saturating_mul(2));
            self.settings.queue_bytes = self.settings.queue_bytes.max(grown);
            if unsent + frame.len() > self.settings.queue_bytes {
                return; // The other side is too slow.
            }
        }
        let message = match &mut up.keys {
            Some((sealer, _)) => sealer.seal(&frame).ok(),
            None => Some(frame),
        };
        let sent = message.is_some_and(|message| up.socket.send(&message));
        if !sent {
            // Encrypted messages must arrive in sequence, so the link cannot survive a lost one.
            self.close(link, CloseReason::Faulty("the browser failed to send a message".into()));
        }
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        if closing == CloseReason::Leaving {
            self.leaving = true;
        }
        if let Some(target) = self.target_of(link).cloned() {
            self.end(&target, &LinkEnd::ClosedHere(closing));
            self.inbox.borrow_mut().wake();
        }
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        #[cfg(feature = "listen")]
        if matches!(self.target_of(link), Some(Target::Came(_))) {
            return self.waits;
        }
        self.target_of(link).is_none_or(Target::is_relayed)
    }

    fn has_weak_secret(&self) -> bool {
        self.secret.as_ref().is_some_and(Secret::is_weak)
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        if self.events.is_empty() {
            self.work(cx);
        }
        self.events.pop_front().map_or(Poll::Pending, Poll::Ready)
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let until = *self.flush_until.get_or_insert_with(|| self.timer.now() + self.settings.flush_timeout);
        self.work(cx);
        let all_out = self.closing.is_empty() && self.links().all(|up| up.socket.unsent() == 0);
        if all_out || self.timer.now() >= until {
            self.flush_until = None;
            return Poll::Ready(());
        }
        Poll::Pending
    }
}
