//! Shares one libp2p transport between an instance's responder and its successive nodes with a store.
//!
//! The transport outlasts those nodes, because it must answer while none runs, and a QUIC port takes seconds to come
//! free. An incoming link goes to the responder if its first frame is [`ASKING`]. A node starts with a Hello instead.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::{CloseReason, Event, LinkId, Overview};
use paxoskv_links::outstanding::Outstanding;
use paxoskv_transport_libp2p::Libp2pTransport;
use tokio::time::Instant;

/// A frame without messages, which a node with a fixed seat ignores.
pub(super) const ASKING: &[u8] = &[0x80];

/// After this long without a first frame, a link is closed when the next one comes up.
const SILENCE: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq)]
enum User {
    Responder,
    Node,
}

struct Switch {
    transport: Libp2pTransport,
    /// The events of a link that is in neither map are dropped.
    users: HashMap<LinkId, User>,
    /// The incoming links without a frame yet, and when they came up.
    undecided: HashMap<LinkId, Instant>,
    /// Whether a node polls the transport. The responder does so otherwise, so a node's frames cross no other task.
    has_node: bool,
    for_node: VecDeque<Event>,
    for_responder: VecDeque<Event>,
    responder: Option<Waker>,
}

impl Switch {
    fn wake_responder(&mut self) {
        if let Some(waker) = self.responder.take() {
            waker.wake();
        }
    }

    fn deliver(&mut self, user: User, event: Event) {
        match user {
            User::Node if self.has_node => self.for_node.push_back(event),
            User::Node => {}
            User::Responder => {
                self.for_responder.push_back(event);
                self.wake_responder();
            }
        }
    }

    fn assign(&mut self, link: LinkId, user: User, dialed: bool) {
        if user == User::Node && !self.has_node {
            return self.close(link, "this instance waits for its cluster");
        }
        self.users.insert(link, user);
        self.deliver(user, Event::Up { link, dialed, attested: false });
    }

    fn close(&mut self, link: LinkId, why: &str) {
        self.transport.close(link, CloseReason::Faulty(why.into()));
    }

    fn route(&mut self, event: Event) {
        let user = match &event {
            Event::Up { link, dialed: true, .. } => return self.assign(*link, User::Node, true),
            Event::Up { link, .. } => {
                let silent = Vec::from_iter(self.undecided.extract_if(|_, since| since.elapsed() > SILENCE));
                silent.into_iter().for_each(|(link, _)| self.close(link, "it has sent nothing"));
                self.undecided.insert(*link, Instant::now());
                return;
            }
            Event::Frame { link, bytes } => {
                if self.undecided.remove(link).is_some() {
                    if bytes == ASKING {
                        return self.assign(*link, User::Responder, false);
                    }
                    self.assign(*link, User::Node, false);
                }
                self.users.get(link).copied()
            }
            Event::Down { link, .. } => {
                self.undecided.remove(link);
                self.users.remove(link)
            }
            Event::Left { .. } | Event::Unreachable { .. } => Some(User::Node),
        };
        if let Some(user) = user {
            self.deliver(user, event);
        }
    }

    fn poll(&mut self, user: User, cx: &mut Context<'_>) -> Poll<Event> {
        loop {
            let queue = if user == User::Node { &mut self.for_node } else { &mut self.for_responder };
            if let Some(event) = queue.pop_front() {
                return Poll::Ready(event);
            }
            let is_turn = user == User::Node || !self.has_node;
            match is_turn.then(|| self.transport.poll_event(cx)) {
                Some(Poll::Ready(event)) => self.route(event),
                _ => return Poll::Pending,
            }
        }
    }

    fn detach_node(&mut self) {
        let links = Vec::from_iter(self.users.extract_if(|_, user| *user == User::Node));
        links.into_iter().for_each(|(link, _)| self.close(link, "the node has stopped"));
        self.for_node.clear();
        self.has_node = false;
        self.wake_responder();
    }
}

/// One user's view of the shared transport, which is dropped with the last handle.
pub(crate) struct Handle {
    switch: Arc<Mutex<Switch>>,
    user: User,
    /// Whether this node has begun to poll. It gets no links while it loads its store.
    is_attached: bool,
}

impl Handle {
    /// Returns the responder's handle. It must be polled for as long as the transport runs.
    pub(super) fn new(transport: Libp2pTransport) -> Self {
        let switch = Switch {
            transport,
            users: HashMap::new(),
            undecided: HashMap::new(),
            has_node: false,
            for_node: VecDeque::new(),
            for_responder: VecDeque::new(),
            responder: None,
        };
        Self { switch: Arc::new(Mutex::new(switch)), user: User::Responder, is_attached: false }
    }

    /// Returns a handle for a node. Only one node may run at a time.
    pub(super) fn for_node(&self) -> Self {
        Self { switch: Arc::clone(&self.switch), user: User::Node, is_attached: false }
    }

    pub(crate) fn outstanding(&self) -> Arc<Outstanding> {
        self.switch().transport.outstanding()
    }

    fn switch(&self) -> MutexGuard<'_, Switch> {
        self.switch.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.is_attached {
            self.switch().detach_node();
        }
    }
}

impl Transport for Handle {
    fn addresses(&self) -> Vec<String> {
        self.switch().transport.addresses()
    }

    fn dial(&mut self, addresses: &[String]) {
        self.switch().transport.dial(addresses);
    }

    fn redial(&mut self) {
        self.switch().transport.redial();
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.switch().transport.send(link, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        match closing {
            // The transport would never link again.
            CloseReason::Leaving => self.switch().close(link, "the node is leaving"),
            closing => self.switch().transport.close(link, closing),
        }
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        self.switch().transport.is_relayed(link)
    }

    fn review(&mut self, node: &mut dyn Overview) {
        self.switch().transport.review(node);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let is_new = self.user == User::Node && !std::mem::replace(&mut self.is_attached, true);
        let mut switch = self.switch();
        if is_new {
            switch.has_node = true;
            switch.transport.redial();
        }
        let event = switch.poll(self.user, cx);
        if self.user == User::Responder && event.is_pending() {
            switch.responder = Some(cx.waker().clone());
        }
        event
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        match self.user {
            User::Node => self.switch().transport.poll_flush(cx),
            // The transport can wake only one task, and the responder's frames are sent anyway.
            User::Responder => Poll::Ready(()),
        }
    }
}
