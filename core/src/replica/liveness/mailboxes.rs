//! Messages from member to member: to one session, at most once
//! (`docs/internals/protocol.md#messages-between-members`).
//!
//! A message goes to the node whose session it is for: over the link there, or else by way of a seat that has one. Whoever cannot
//! pass it on says so, and another is tried. What may have got there is never sent again.
//!
//! There it waits in the session's mailbox until somebody receives it. A request that nobody has received when the session ends
//! was not taken, for certain.

use std::collections::VecDeque;
use std::time::Duration;

use super::pacing::Pacing;
use super::sessions::Sessions;
use crate::replica::client::{respond, timer_of};
use crate::replica::peers::Peers;
use crate::replica::registers::Records;
use crate::replica::runtime::{Context, Origin, Timer};
use crate::sorted::{Gather, Map};
use crate::transport::LinkId;
use crate::types::{CallId, Effect, Error, SessionId, Value};
use crate::wire::{Mail, Message, Op, Outcome};

/// A mailbox is full with so many messages.
const MESSAGES: usize = 1_000;

/// All mailboxes of a node together are full with so many bytes.
const BYTES: usize = 16 << 20;

/// The most bytes of answers that wait for room on one link. The sender of a further one is told that its outcome is unknown.
const HELD_ANSWERS: usize = 64 << 20;

/// The most bytes that a message takes beside its value.
const OVERHEAD: usize = 128;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Mailboxes {
    /// Those of this node's sessions that have messages, or are asked for some.
    open: Map<u64, Mailbox>,
    /// How many bytes the messages in them take.
    bytes: usize,
    /// Messages whose senders wait to hear of them.
    sent: Map<Origin, Sent>,
    /// The senders, by the number that their messages were passed on or received with.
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
    /// Calls that wait for a message.
    receivers: VecDeque<Origin>,
}

#[derive(Clone)]
struct Received {
    /// A request's.
    number: Option<u64>,
    from: SessionId,
    value: Value,
}

#[derive(Clone)]
struct Sent {
    mail: Mail,
    number: u64,
    /// Where it was passed on to; none where it is in a mailbox here, or where nobody has a link to its node.
    link: Option<LinkId>,
    tried: Vec<LinkId>,
    /// The call that it was given to.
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
    failed(Error::Refused { why: "the member has received this, and does not answer".into() })
}

impl Mailboxes {
    /// Validates a message, and delivers it here or passes it on.
    pub(crate) fn send(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        sessions: &Sessions,
        records: &Records,
        Outgoing { origin, mail, timeout }: Outgoing,
    ) {
        if self.sent.contains_key(&origin) {
            return; // a repetition
        }
        let (size, limit) = (mail.value.cbor().len(), cx.settings.max_value);
        if records.has_ended(&mail.to.lease()) {
            return respond(cx, origin, failed(Error::LeaseEnded));
        } else if size > limit {
            let (size, limit) = (size as u64, limit as u64);
            return respond(cx, origin, failed(Error::TooLarge { what: "message".into(), size, limit }));
        } else if self.sent.len() >= cx.settings.max_requests {
            let limit = cx.settings.max_requests as u64;
            return respond(cx, origin, failed(Error::Overloaded { limit }));
        }
        if let (Some(timeout), Some(timer)) = (timeout, timer_of(origin)) {
            cx.timers.set(cx.after(timeout), timer);
        }
        let is_own = mail.to.incarnation == cx.me.incarnation();
        self.sent.insert(origin, Sent { mail, number: 0, link: None, tried: Vec::new(), receiver: None });
        if is_own { self.deliver(cx, sessions, origin) } else { self.pass_on(cx, peers, origin) }
    }

    /// Puts a message into the mailbox of a session of this node.
    fn deliver(&mut self, cx: &mut Context, sessions: &Sessions, origin: Origin) {
        let Some(sent) = self.sent.get_mut(&origin) else { return };
        let Mail { to, from, value, asks, .. } = sent.mail.clone();
        if !sessions.is_open(to.n) {
            return self.finish(cx, origin, failed(Error::LeaseEnded));
        }
        let mailbox = self.open.entry(to.n).or_default();
        if mailbox.messages.len() >= MESSAGES || self.bytes >= BYTES {
            return self.finish(cx, origin, failed(Error::Overloaded { limit: MESSAGES as u64 }));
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

    /// Passes a message on to its node, or to a seat that may have a link there.
    fn pass_on(&mut self, cx: &mut Context, peers: &Peers, origin: Origin) {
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
                // A seat that is asked by a node without one may ask the others in its turn.
                let relay = direct != Some(link) && sent.mail.relay && cx.me.seat.is_none();
                let op = Op::Send { mail: Mail { relay, ..sent.mail.clone() } };
                let request = Message::Request { number: sent.number, op, patience: None };
                self.pacing.send(cx, link, sent.mail.value.cbor().len() + OVERHEAD, request);
            }
            // Its node may be on its way back, or the cluster on its way to agree that it is gone.
            (None, Origin::Own(call)) => {
                sent.tried.clear();
                cx.timers.set(cx.after(cx.settings.retry_after), Timer::TryAnotherSeat(call));
            }
            (None, _) => self.finish(cx, origin, Outcome::Unreachable {}),
        }
    }

    /// Nobody had a link to a message's node a while ago.
    pub(crate) fn try_again(&mut self, cx: &mut Context, peers: &Peers, call: CallId) {
        self.pass_on(cx, peers, Origin::Own(call));
    }

    /// Hears what came of a message that was passed on.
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
                self.pass_on(cx, peers, origin);
            }
            outcome => self.finish(cx, origin, outcome.clone()),
        }
    }

    /// Gives messages to those that wait for them.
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
                respond(cx, receiver, Outcome::Received { number, from, value });
            }
        }
        if mailbox.receivers.is_empty() && mailbox.messages.is_empty() {
            self.open.remove(&n);
        }
    }

    /// This node waits for a message to one of its sessions.
    pub(crate) fn receive(&mut self, cx: &mut Context, sessions: &Sessions, receiver: Origin, n: u64) {
        if !sessions.is_open(n) {
            return respond(cx, receiver, failed(Error::LeaseEnded));
        }
        self.open.entry(n).or_default().receivers.push_back(receiver);
        self.hand_out(cx, n);
    }

    /// This node answers a request that it has received, or never will where there is no value.
    pub(crate) fn answer(&mut self, cx: &mut Context, receiver: Origin, number: u64, value: Option<Value>) {
        let origin = self.by_number.get(&number).copied();
        if let Some(origin) =
            origin.filter(|origin| self.sent.get(origin).is_some_and(|sent| sent.link.is_none()))
        {
            let answer = value.map(|value| Outcome::Answered { value: Some(value) });
            self.finish(cx, origin, answer.unwrap_or_else(unanswered));
        }
        respond(cx, receiver, Outcome::Answered { value: None });
    }

    /// A sender hears what came of its message.
    fn finish(&mut self, cx: &mut Context, origin: Origin, outcome: Outcome) {
        if self.forget(cx, origin).is_none() {
            return;
        }
        match (origin, &outcome) {
            (Origin::Observer(link, _), Outcome::Answered { value: Some(_) })
                if self.pacing.held(link) >= HELD_ANSWERS =>
            {
                respond(cx, origin, failed(Error::Timeout { effect: Effect::Unknown }));
            }
            (Origin::Observer(link, number), Outcome::Answered { value: Some(value) }) => {
                let bytes = value.cbor().len() + OVERHEAD;
                self.pacing.send(cx, link, bytes, Message::Response { number, outcome });
            }
            _ => respond(cx, origin, outcome),
        }
    }

    fn forget(&mut self, cx: &mut Context, origin: Origin) -> Option<Sent> {
        let sent = self.sent.remove(&origin)?;
        self.by_number.remove(&sent.number);
        if let Some(timer) = timer_of(origin) {
            cx.timers.cancel(timer);
        }
        if let Origin::Own(call) = origin {
            cx.timers.cancel(Timer::TryAnotherSeat(call));
        }
        Some(sent)
    }

    /// Nobody wants to hear of a message any more, or to receive one; true if it was a message.
    pub(crate) fn cancel(&mut self, cx: &mut Context, origin: Origin) -> bool {
        for mailbox in self.open.values_mut() {
            mailbox.receivers.retain(|receiver| *receiver != origin);
        }
        // A call that is cancelled when it was given a request has not looked at that.
        let unread =
            self.sent.iter().find(|(_, sent)| sent.receiver == Some(origin)).map(|(sender, _)| *sender);
        if let Some(sender) = unread {
            self.finish(cx, sender, unanswered());
        }
        let Some(sent) = self.forget(cx, origin) else { return false };
        if let Some(link) = sent.link {
            self.pacing.cancel(link, sent.number);
            cx.outbox.send(&[link], &Message::Cancel { number: sent.number });
        } else if let Some(mailbox) = self.open.get_mut(&sent.mail.to.n) {
            // An answer would find nobody.
            let is_it = |received: &Received| received.number == Some(sent.number);
            let place = mailbox.messages.iter().position(is_it);
            let received = place.and_then(|place| mailbox.messages.remove(place));
            self.bytes -= received.map_or(0, |received| received.bytes());
        }
        true
    }

    /// A sender has waited for long enough.
    pub(crate) fn time_out(&mut self, cx: &mut Context, origin: Origin) {
        if self.cancel(cx, origin) {
            respond(cx, origin, failed(Error::Timeout { effect: Effect::Unknown }));
        }
    }

    /// A link is down: what was passed on there may have been taken.
    pub(crate) fn link_lost(&mut self, cx: &mut Context, link: LinkId) {
        self.pacing.link_lost(link);
        let origins: Vec<Origin> = self.sent.keys().copied().gather();
        for origin in origins {
            if matches!(origin, Origin::Observer(from, _) if from == link) {
                self.cancel(cx, origin);
            } else if self.sent.get(&origin).is_some_and(|sent| sent.link == Some(link)) {
                self.finish(cx, origin, failed(Error::Timeout { effect: Effect::Unknown }));
            }
        }
    }

    /// Sessions of this node may have ended.
    pub(crate) fn close_ended(&mut self, cx: &mut Context, sessions: &Sessions) {
        let ended: Vec<u64> = self.open.keys().filter(|n| !sessions.is_open(**n)).copied().gather();
        for mailbox in ended.into_iter().filter_map(|n| self.open.remove(&n)).gather() {
            for receiver in mailbox.receivers {
                respond(cx, receiver, failed(Error::LeaseEnded));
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

    /// This node has stopped: its own calls fail.
    pub(crate) fn fail_all(&mut self, cx: &mut Context, error: &Error) {
        let origins: Vec<Origin> = self.sent.keys().copied().gather();
        for origin in origins.into_iter().filter(|origin| matches!(origin, Origin::Own(_))) {
            self.finish(cx, origin, failed(error.clone()));
        }
    }
}
