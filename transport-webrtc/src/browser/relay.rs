//! Signalling through `paxoskv relay`.

use std::cell::RefCell;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use paxoskv_core::{Error, Timer};
use paxoskv_links::LinkSettings;
use paxoskv_links::dialing::jittered;
use paxoskv_links::room::{self, FromRelay, Refusal, Role, RoomId, ToRelay};
use paxoskv_links::socket::{Forbidden, Inbox, Socket, SocketEvent};
use paxoskv_sorted::Map;

use super::alarm::Alarm;
use crate::config::WebRtcConfig;
use crate::protocol::wire::{Body, Envelope, room_id};
use crate::signalling::{PeerId, Signal, Signalling, SignallingState};

/// The silence after which the socket is replaced. After a change of network, it may never report an error.
const TIMEOUT: Duration = Duration::from_secs(2 * room::PING_INTERVAL.as_secs() + 1);

/// The size of a full room. `max_links` would be too few, since dead sockets and other observers are members too.
const MAX_MEMBERS: usize = 1024 + Role::Spare.reserve() + Role::Seat.reserve();

/// Returns this node's current role, or `None` while that is not known.
pub(super) type RoleSource = Box<dyn Fn() -> Option<Role>>;

pub(super) struct Relay<C> {
    address: String,
    room: RoomId,
    role: RoleSource,
    /// The role in the socket's URL. It is stated only once the room has been full, since a proxy may check the query.
    stated: Role,
    settings: LinkSettings,
    alarm: Alarm<C>,
    inbox: Rc<RefCell<Inbox>>,
    socket: Option<Socket>,
    /// When the socket times out or, if there is none, when to dial.
    due: Duration,
    /// Consecutive failed attempts.
    failures: u32,
    /// The room's other connections, each with the sender named in its last message.
    members: Map<room::PeerId, Option<PeerId>>,
    /// Those of them that are no observers.
    seats: Map<room::PeerId, PeerId>,
    /// The nodes whose connections have closed during this poll, and whether each is a seat.
    departed: Vec<(PeerId, bool)>,
    /// The last broadcast. Each newcomer gets it, to learn this node's ID.
    greeting: Vec<u8>,
}

impl<C: Timer + Clone + 'static> Relay<C> {
    pub(super) fn connect(
        address: &str,
        config: &WebRtcConfig,
        role: RoleSource,
        timer: C,
    ) -> Result<Self, Error> {
        let invalid = |why: &str| Error::invalid(format!("cannot use the relay \"{address}\": {why}"));
        let host = address.strip_prefix("ws://").or_else(|| address.strip_prefix("wss://"));
        if host.is_none_or(|host| host.is_empty() || host.starts_with(['/', '?'])) {
            return Err(invalid("the address must start with ws:// or wss:// and a host"));
        }
        let mut relay = Self {
            address: address.to_owned(),
            room: room_id(&config.secret),
            role,
            stated: Role::Observer,
            settings: config.link.clone(),
            alarm: Alarm::new(timer),
            inbox: Rc::default(),
            socket: None,
            due: Duration::ZERO,
            failures: 0,
            members: Map::new(),
            seats: Map::new(),
            departed: Vec::new(),
            greeting: Vec::new(),
        };
        relay.dial().map_err(|Forbidden(why)| invalid(&why))?;
        Ok(relay)
    }

    fn dial(&mut self) -> Result<(), Forbidden> {
        self.socket = Some(Socket::dial(&self.stated.url(&self.address), 0, &self.inbox)?);
        // Opening takes several round trips, so every other attempt gets more time.
        self.due = self.alarm.now() + TIMEOUT * (1 + self.failures % 2);
        Ok(())
    }

    fn post(&self, message: ToRelay<'_>) {
        if let Some(socket) =
            self.socket.as_ref().filter(|socket| socket.unsent() < self.settings.queue_bytes)
        {
            socket.send(&message.encode());
        }
    }

    fn disconnect(&mut self, pause: Duration) {
        (self.socket, self.inbox) = (None, Rc::default());
        self.stated = Role::Observer;
        self.members.clear();
        self.seats.clear();
        self.due = self.alarm.now() + pause;
    }

    fn unreachable(&mut self, why: &str) -> Signal {
        self.disconnect(self.settings.backoff(self.failures));
        self.failures = self.failures.saturating_add(1);
        Signal::State(SignallingState::Unreachable(format!(
            "cannot reach the relay at {}: {why}",
            self.address
        )))
    }

    /// Tries a full room again if this node may have a claim to its reserve.
    fn room_is_full(&mut self, reason: &str) -> Option<Signal> {
        let role = (self.role)();
        if role.is_some_and(|role| role.reserve() <= self.stated.reserve()) {
            return Some(self.closed(Refusal::RoomFull.code(), reason));
        }
        self.disconnect(if role.is_some() { Duration::ZERO } else { self.settings.backoff(self.failures) });
        self.failures = self.failures.saturating_add(1);
        self.stated = role.unwrap_or(Role::Observer);
        None
    }

    fn closed(&mut self, code: u16, reason: &str) -> Signal {
        // These follow a frozen page or a burst, and the next attempt will probably succeed.
        let is_transient =
            [Refusal::Silent, Refusal::TooSlow, Refusal::TooFast].map(Refusal::code).contains(&code);
        if matches!(code, 1009 | 4100..=4199) && !is_transient {
            self.disconnect(jittered(self.settings.refused_pause));
            return Signal::State(SignallingState::Refused(format!(
                "the relay at {}: {reason}",
                self.address
            )));
        }
        let advice = "check that it is running and, for wss://, that this browser trusts its certificate";
        self.unreachable(if reason.is_empty() { advice } else { reason })
    }

    fn add(&mut self, member: room::PeerId) {
        if self.members.len() < MAX_MEMBERS {
            self.members.insert(member, None);
            if !self.greeting.is_empty() {
                self.post(ToRelay::Send(member, &self.greeting));
            }
        }
    }

    fn receive(&mut self, message: &[u8]) -> Option<Signal> {
        self.due = self.alarm.now() + TIMEOUT;
        match FromRelay::decode(message) {
            Some(FromRelay::Welcome { peers, .. }) => {
                peers.into_iter().for_each(|member| self.add(member));
                return Some(Signal::State(SignallingState::Connected));
            }
            Some(FromRelay::Received(member, payload)) => {
                let Envelope { from, body, .. } = Envelope::decode(payload)?;
                *self.members.get_mut(&member)? = Some(from);
                if matches!(body, Body::Hello { observer: false }) {
                    self.seats.insert(member, from);
                }
                return Some(Signal::Message(payload.to_vec()));
            }
            Some(FromRelay::Ping) => {
                // Only a socket that has lasted ends the backoff. Each new one gets a fresh burst from the relay.
                self.failures = 0;
                self.post(ToRelay::Pong);
            }
            Some(FromRelay::Joined(member)) => self.add(member),
            Some(FromRelay::Left(member)) => {
                let is_seat = self.seats.remove(&member).is_some();
                self.departed.extend(self.members.remove(&member).flatten().map(|peer| (peer, is_seat)));
            }
            None => return Some(self.unreachable("the server is not a PaxosKV relay")),
        }
        None
    }
}

impl<C: Timer + Clone + 'static> Signalling for Relay<C> {
    fn send(&mut self, to: Option<PeerId>, message: Vec<u8>) {
        // A node that has reconnected has two connections until the relay notices that one is dead.
        for (member, _) in self.members.iter().filter(|(_, id)| to.is_none() || **id == to) {
            self.post(ToRelay::Send(*member, &message));
        }
        if to.is_none() {
            self.greeting = message;
        }
    }

    fn take_departed(&mut self) -> Option<(PeerId, bool)> {
        let is_back = |peer: &PeerId| self.members.values().any(|id| *id == Some(*peer));
        std::iter::from_fn(|| self.departed.pop()).find(|(peer, _)| !is_back(peer))
    }

    fn poll_signal(&mut self, cx: &mut Context<'_>) -> Poll<Signal> {
        loop {
            let event = self.inbox.borrow_mut().pop();
            let signal = match event.map(|(_, event)| event) {
                Some(SocketEvent::Opened) => {
                    self.post(ToRelay::Join(self.room));
                    None
                }
                Some(SocketEvent::Message(message)) => self.receive(&message),
                Some(SocketEvent::Invalid(why)) => Some(self.unreachable(why)),
                Some(SocketEvent::Closed { code, reason }) if code == Refusal::RoomFull.code() => {
                    self.room_is_full(&reason)
                }
                Some(SocketEvent::Closed { code, reason }) => Some(self.closed(code, &reason)),
                None if self.alarm.now() < self.due => {
                    self.inbox.borrow_mut().waker = Some(cx.waker().clone());
                    ready!(self.alarm.poll(self.due, cx));
                    None
                }
                None if self.socket.is_some() => Some(self.unreachable("it does not answer")),
                None => self.dial().err().map(|Forbidden(why)| self.unreachable(&why)),
            };
            if let Some(signal) = signal {
                return Poll::Ready(signal);
            }
        }
    }
}
