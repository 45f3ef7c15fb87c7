//! At-most-once messages to sessions.
//!
//! A message travels to the session's node over a direct link, or else through a seat that has one. A seat that cannot
//! forward it replies `Unreachable`, and the sender tries another. A message that may have arrived is never resent.
//!
//! The message then waits in the session's mailbox until it is received. A request that is still in the mailbox when
//! the session ends has certainly not been processed.
// See `docs/internals/protocol.md#messages-between-members`.

use std::collections::VecDeque;
use std::time::Duration;

use super::pacing::Pacing;
use super::sessions::Sessions;
use crate::replica::client::{respond, timer_of};
use crate::replica::peers::Peers;
use crate::replica::registers::Records;
use crate::replica::runtime::{Context, Origin, Timer, Timers};
use crate::sorted::{Gather, Map};
use crate::transport::LinkId;
use crate::types::{CallId, Effect, Error, SessionId, Value};
use crate::wire::{Mail, Message, Op, Outcome};

/// The capacity of one mailbox, in messages.
const MAILBOX_CAPACITY: usize = 1_000;

/// The combined capacity of a node's mailboxes, in bytes.
const MAX_TOTAL_BYTES: usize = 16 << 20;

/// The limit on answers queued for one link, in bytes. Further requests fail with an unknown effect.
const MAX_QUEUED_ANSWER_BYTES: usize = 64 << 20;

/// An upper bound on a message's size without its value, in bytes.
const OVERHEAD: usize = 128;

/// This node's mailboxes, and the messages that it is sending or forwarding.
#[derive(Clone, Default)]
pub(crate) struct Mailboxes {
    /// The mailboxes that have messages or waiting receivers, by session number.
    open: Map<u64, Mailbox>,
    /// The total size of the messages in `open`.
    bytes: usize,
    /// Messages whose outcome is pending, by sender.
    sent: Map<Origin, Sent>,
    /// The keys of `sent`, by the number under which each message was forwarded or delivered.
    by_number: Map<u64, Origin>,
    pub(crate) pacing: Pacing,
}

/// A request to send a message.
pub(crate) struct Outgoing {
    pub(crate) origin: Origin,
    pub(crate) mail: Mail,
    pub(crate) timeout: Option<Duration>,
}

#[derive(Clone, Default)]
struct Mailbox {
    messages: VecDeque<Received>,
    /// Calls waiting for a message, oldest first.
    receivers: VecDeque<Origin>,
}

#[derive(Clone)]
struct Received {
    /// The number with which to answer, or `None` if no answer is expected.
    number: Option<u64>,
    from: SessionId,
    value: Value,
}

#[derive(Clone)]
struct Sent {
    mail: Mail,
    number: u64,
    /// The link on which it was forwarded. `None` if it was delivered locally, or if there is currently no route.
    link: Option<LinkId>,
    tried: Vec<LinkId>,
    /// The local call that received it.
    receiver: Option<Origin>,
}

impl Received {
    fn bytes(&self) -> usize {
        self.value.cbor().len() + OVERHEAD
    }
}

fn failed(error: Error) -> Outcome {
    Outcome::Failed { error }
}

fn unanswered() -> Outcome {
    failed(Error::Refused { why: "the member received the request but did not answer it".into() })
}

impl Mailboxes {
    /// Validates a message, then delivers it locally or forwards it.
    pub(crate) fn send(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        sessions: &Sessions,
        records: &Records,
        Outgoing { origin, mail, timeout }: Outgoing,
    ) {
        if self.sent.contains_key(&origin) {
            return; // A duplicate.
        }
        let (size, limit) = (mail.value.cbor().len(), cx.settings.max_value);
        if records.has_ended(&mail.to.lease()) {
            return respond(&mut cx.outbox, origin, failed(Error::LeaseEnded));
        } else if mail.to.has_ttl() {
            let why = "a TTL session belongs to no node, so it cannot receive messages".into();
            return respond(&mut cx.outbox, origin, failed(Error::Refused { why }));
        } else if size > limit {
            let (size, limit) = (size as u64, limit as u64);
            return respond(
                &mut cx.outbox,
                origin,
                failed(Error::TooLarge { what: "message".into(), size, limit }),
            );
        } else if self.sent.len() >= cx.settings.max_requests {
            let limit = cx.settings.max_requests as u64;
            return respond(&mut cx.outbox, origin, failed(Error::Overloaded { limit }));
        }
        if let (Some(timeout), Some(timer)) = (timeout, timer_of(origin)) {
            cx.timers.set(cx.after(timeout), timer);
        }
        let is_own = mail.to.incarnation == cx.me.incarnation();
        self.sent.insert(origin, Sent { mail, number: 0, link: None, tried: Vec::new(), receiver: None });
        if is_own { self.deliver(cx, sessions, origin) } else { self.forward(cx, peers, origin) }
    }

    /// Puts a message into the mailbox of a session of this node.
    fn deliver(&mut self, cx: &mut Context, sessions: &Sessions, origin: Origin) {
        let Some(sent) = self.sent.get_mut(&origin) else { return };
        let Mail { to, from, value, asks, .. } = sent.mail.clone();
        if !sessions.is_open(to.n) {
            return self.finish(cx, origin, failed(Error::LeaseEnded));
        }
        let mailbox = self.open.entry(to.n).or_default();
        if mailbox.messages.len() >= MAILBOX_CAPACITY || self.bytes >= MAX_TOTAL_BYTES {
            return self.finish(cx, origin, failed(Error::Overloaded { limit: MAILBOX_CAPACITY as u64 }));
        }
        let number = asks.then(|| cx.next_query().number);
        let received = Received { number, from, value };
        self.bytes += received.bytes();
        mailbox.messages.push_back(received);
        match number {
            Some(number) => {
                sent.number = number;
                self.by_number.insert(number, origin);
            }
            None => self.finish(cx, origin, Outcome::Answered { value: None }),
        }
        self.hand_out(cx, to.n);
    }

    /// Forwards a message on the next untried link: to its node, or else to a seat that may be linked to that node.
    fn forward(&mut self, cx: &mut Context, peers: &Peers, origin: Origin) {
        let Some(sent) = self.sent.get_mut(&origin) else { return };
        let direct = peers.link_of(sent.mail.to.incarnation);
        let seats = if sent.mail.relay { peers.electorate().claimant_links() } else { &[] };
        let next = direct.iter().chain(seats).find(|link| !sent.tried.contains(link)).copied();
        sent.link = next;
        match (next, origin) {
            (Some(link), _) => {
                sent.tried.push(link);
                sent.number = cx.next_query().number;
                self.by_number.insert(sent.number, origin);
                // Only a seat that relays for an observer may relay through further seats.
                let relay = direct != Some(link) && sent.mail.relay && cx.me.seat.is_none();
                let op = Op::Send { mail: Mail { relay, ..sent.mail.clone() } };
                let request = Message::Request { number: sent.number, op, patience: None };
                self.pacing.send(cx, link, sent.mail.value.cbor().len() + OVERHEAD, request);
            }
            // Retry later: the node may reconnect, or the cluster may end the session.
            (None, Origin::Own(call)) => {
                sent.tried.clear();
                cx.timers.set(cx.after(cx.settings.retry_after), Timer::TryAnotherSeat(call));
            }
            (None, _) => self.finish(cx, origin, Outcome::Unreachable {}),
        }
    }

    /// Retries a message for which there was no route.
    pub(crate) fn try_again(&mut self, cx: &mut Context, peers: &Peers, call: CallId) {
        self.forward(cx, peers, Origin::Own(call));
    }

    /// Handles the outcome of a forwarded message.
    pub(crate) fn handle_response(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        link: LinkId,
        number: u64,
        outcome: &Outcome,
    ) {
        let Some(origin) = self.by_number.get(&number).copied() else { return };
        if self.sent.get(&origin).is_none_or(|sent| sent.link != Some(link)) {
            return;
        }
        match outcome {
            Outcome::Unreachable {} => {
                self.by_number.remove(&number);
                self.forward(cx, peers, origin);
            }
            outcome => self.finish(cx, origin, outcome.clone()),
        }
    }

    /// Hands a mailbox's messages to its waiting receivers.
    fn hand_out(&mut self, cx: &mut Context, n: u64) {
        let Some(mailbox) = self.open.get_mut(&n) else { return };
        while !mailbox.receivers.is_empty()
            && let Some(received) = mailbox.messages.pop_front()
        {
            self.bytes -= received.bytes();
            let Received { number, from, value } = received;
            let receiver = mailbox.receivers.pop_front();
            let origin = number.and_then(|number| self.by_number.get(&number));
            if let Some(sent) = origin.and_then(|origin| self.sent.get_mut(origin)) {
                sent.receiver = receiver;
            }
            if let Some(receiver) = receiver {
                respond(&mut cx.outbox, receiver, Outcome::Received { number, from, value });
            }
        }
        if mailbox.receivers.is_empty() && mailbox.messages.is_empty() {
            self.open.remove(&n);
        }
    }

    /// Registers a call that waits for the next message to the local session `n`.
    pub(crate) fn receive(&mut self, cx: &mut Context, sessions: &Sessions, receiver: Origin, n: u64) {
        if !sessions.is_open(n) {
            return respond(&mut cx.outbox, receiver, failed(Error::LeaseEnded));
        }
        self.open.entry(n).or_default().receivers.push_back(receiver);
        self.hand_out(cx, n);
    }

    /// Answers a received request, or declines to if `value` is `None`.
    pub(crate) fn answer(&mut self, cx: &mut Context, receiver: Origin, number: u64, value: Option<Value>) {
        let origin = self.by_number.get(&number).copied();
        if let Some(origin) =
            origin.filter(|origin| self.sent.get(origin).is_some_and(|sent| sent.link.is_none()))
        {
            let answer = value.map(|value| Outcome::Answered { value: Some(value) });
            self.finish(cx, origin, answer.unwrap_or_else(unanswered));
        }
        respond(&mut cx.outbox, receiver, Outcome::Answered { value: None });
    }

    /// Reports a message's outcome to its sender.
    fn finish(&mut self, cx: &mut Context, origin: Origin, outcome: Outcome) {
        if self.forget(&mut cx.timers, origin).is_none() {
            return;
        }
        match (origin, &outcome) {
            (Origin::Observer(link, _), Outcome::Answered { value: Some(_) })
                if self.pacing.held(link) >= MAX_QUEUED_ANSWER_BYTES =>
            {
                respond(&mut cx.outbox, origin, failed(Error::timeout(Effect::Unknown)));
            }
            (Origin::Observer(link, number), Outcome::Answered { value: Some(value) }) => {
                let bytes = value.cbor().len() + OVERHEAD;
                self.pacing.send(cx, link, bytes, Message::Response { number, outcome });
            }
            _ => respond(&mut cx.outbox, origin, outcome),
        }
    }

    fn forget(&mut self, timers: &mut Timers, origin: Origin) -> Option<Sent> {
        let sent = self.sent.remove(&origin)?;
        self.by_number.remove(&sent.number);
        if let Some(timer) = timer_of(origin) {
            timers.cancel(timer);
        }
        if let Origin::Own(call) = origin {
            timers.cancel(Timer::TryAnotherSeat(call));
        }
        Some(sent)
    }

    /// Cancels a send or a receive. Returns whether it was a send.
    pub(crate) fn cancel(&mut self, cx: &mut Context, origin: Origin) -> bool {
        for mailbox in self.open.values_mut() {
            mailbox.receivers.retain(|receiver| *receiver != origin);
        }
        // A receiver that is cancelled after being handed a request has not read it, and will never answer.
        let unread =
            self.sent.iter().find(|(_, sent)| sent.receiver == Some(origin)).map(|(sender, _)| *sender);
        if let Some(sender) = unread {
            self.finish(cx, sender, unanswered());
        }
        let Some(sent) = self.forget(&mut cx.timers, origin) else { return false };
        if let Some(link) = sent.link {
            self.pacing.cancel(link, sent.number);
            cx.outbox.send(&[link], &Message::Cancel { number: sent.number });
        } else if let Some(mailbox) = self.open.get_mut(&sent.mail.to.n) {
            // Withdraw the request, because nobody waits for its answer.
            let is_cancelled = |received: &Received| received.number == Some(sent.number);
            let index = mailbox.messages.iter().position(is_cancelled);
            let received = index.and_then(|index| mailbox.messages.remove(index));
            self.bytes -= received.map_or(0, |received| received.bytes());
        }
        true
    }

    pub(crate) fn time_out(&mut self, cx: &mut Context, origin: Origin) {
        if self.cancel(cx, origin) {
            respond(&mut cx.outbox, origin, failed(Error::timeout(Effect::Unknown)));
        }
    }

    /// Cancels the messages that came from a lost link, and fails those forwarded on it, which may have been delivered.
    pub(crate) fn link_lost(&mut self, cx: &mut Context, link: LinkId) {
        self.pacing.link_lost(link);
        let origins: Vec<Origin> = self.sent.keys().copied().gather();
        for origin in origins {
            if matches!(origin, Origin::Observer(from, _) if from == link) {
                self.cancel(cx, origin);
            } else if self.sent.get(&origin).is_some_and(|sent| sent.link == Some(link)) {
                self.finish(cx, origin, failed(Error::timeout(Effect::Unknown)));
            }
        }
    }

    /// Closes the mailboxes of ended sessions, failing their receivers and unread requests.
    pub(crate) fn close_ended(&mut self, cx: &mut Context, sessions: &mut Sessions) {
        for n in std::mem::take(&mut sessions.closed) {
            let Some(mailbox) = self.open.remove(&n) else { continue };
            for receiver in mailbox.receivers {
                respond(&mut cx.outbox, receiver, failed(Error::LeaseEnded));
            }
            for received in mailbox.messages {
                self.bytes -= received.bytes();
                let origin = received.number.and_then(|number| self.by_number.get(&number).copied());
                if let Some(origin) = origin {
                    self.finish(cx, origin, failed(Error::LeaseEnded));
                }
            }
        }
    }

    /// Fails the pending sends of local callers when the node stops.
    pub(crate) fn fail_all(&mut self, cx: &mut Context, error: &Error) {
        let origins: Vec<Origin> = self.sent.keys().copied().gather();
        for origin in origins.into_iter().filter(|origin| matches!(origin, Origin::Own(_))) {
            self.finish(cx, origin, failed(error.clone()));
        }
    }
}
