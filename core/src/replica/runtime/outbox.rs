//! Outgoing messages, and when they may be sent.
//!
//! A seat's statements are held until the state behind them is durable: its promises and votes, what it has accepted
//! and learned, and which nodes it suspects. That applies to messages to other nodes and to this one. So the local
//! proposer, reader and learner rely only on durable statements, and their conclusions can be sent at once: proposals,
//! decisions and replies to clients. Nothing at all is sent before the node's boot is durable.
//!
//! An acknowledgement of a heartbeat states nothing that is stored. It waits for a batch only to show that no other
//! process has taken the store over, which an exclusive store rules out.
//!
//! The queues are limited, because a short query can have a long reply. A message that does not fit is dropped, as it
//! may be on any link, and the query is sent again.

use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::mem;
use std::time::Duration;

use super::event::Event;
use super::frames::{Frames, HEAD};
use super::io::Output;
use super::lists::take_list;
use super::parts;
use crate::codec::{Wire, Writer, encode};
use crate::rules::Rules;
use crate::sorted::{Gather, Map};
use crate::storage::Batch;
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Seat};
use crate::wire::{Beat, Departure, Message};

/// The largest frame, in bytes, into which messages are packed. A longer message is split into parts.
pub(crate) const FRAME: usize = 16 << 10;

/// The largest frame of a part, in bytes. Only a complete frame shows that a peer is alive, so even on a slow, shared
/// link a frame must take less time than the silence that closes the link.
const PART: usize = 4 << 10;

/// The length, in bytes, above which a message is not resent while it may still be in transit. Resending would make a
/// slow link slower.
pub(crate) const LONG_MESSAGE: usize = 4 << 10;

/// The transmission time on a slow link, at 16 KiB per second.
pub(crate) fn slow_link_time(bytes: usize) -> Duration {
    Duration::from_millis(bytes as u64 * 1_000 / (16 << 10))
}

/// The limit, in bytes, of queued messages for all links together. A link may queue as much as is left of it, so that
/// links with large replies leave capacity for others.
pub(crate) const MAX_WAITING: usize = 32 << 20;

#[derive(Clone)]
pub(crate) struct Outbox {
    max_frame: usize,
    /// [`MAX_WAITING`], raised if the frame limit or a sent message is above the default frame limit.
    pub(super) max_waiting: usize,
    rules: Rules,
    /// `None` for an observer.
    seat: Option<Seat>,
    /// See [`Storage::is_exclusive`](crate::Storage::is_exclusive).
    is_exclusive: bool,
    /// Whether this boot is durable. Always true for an observer, which does not count its boots.
    open: bool,
    /// Whether this process has made a promise, proposal or vote that a copy of its store would not know of.
    has_voted: bool,
    /// Outputs that are ready for the driver.
    outputs: VecDeque<Output>,
    /// Messages that wait only for the end of the cycle.
    free: Frames,
    /// Replies to local clients. They are released after `free`.
    answers: Vec<Output>,
    /// Messages that wait for the batch in progress; `Some` exactly while there is one.
    in_progress: Option<Held>,
    /// Messages to peers that wait for the next batch.
    awaiting_batch: Frames,
    waiting_to_self: Vec<Event>,
    /// The encoding buffer, reused for each message.
    scratch: Writer,
    /// The number of messages sent in parts so far, which also identifies the latest one.
    long_messages: u64,
    /// For each link that is up, the time up to which all sent messages have arrived or were dropped.
    arrived: Map<LinkId, Duration>,
}

/// Messages that wait for a batch to become durable.
#[derive(Clone, Default)]
struct Held {
    frames: VecDeque<Output>,
    to_self: Vec<Event>,
}

impl Outbox {
    pub(crate) fn new(max_frame: usize, rules: Rules, seat: Option<Seat>) -> Self {
        Self {
            max_frame: max_frame.min(FRAME),
            // The longest message has to fit on the links to a quorum at once.
            max_waiting: rules.max_waiting(MAX_WAITING.max(max_frame.saturating_mul(8))),
            rules,
            seat,
            is_exclusive: false,
            open: seat.is_none(),
            has_voted: false,
            outputs: VecDeque::new(),
            free: Frames::default(),
            answers: Vec::new(),
            in_progress: None,
            awaiting_batch: Frames::default(),
            waiting_to_self: Vec::new(),
            scratch: Writer::new(),
            long_messages: 0,
            arrived: Map::new(),
        }
    }

    /// Queues a message on each link. It is dropped on a link whose queue is full.
    pub(crate) fn send(&mut self, links: &[LinkId], message: &Message) {
        if links.is_empty() {
            return;
        }
        self.has_voted |= matches!(
            message,
            Message::Promise { .. }
                | Message::Accept { .. }
                | Message::Accepted { .. }
                | Message::Paused { .. }
                | Message::State { .. }
        );
        self.scratch.clear();
        message.write(&mut self.scratch);
        let frames = if self.needs_durability(message) { &mut self.awaiting_batch } else { &mut self.free };
        let written = self.scratch.written();
        if written.len() + HEAD.len() <= self.max_frame {
            links.iter().for_each(|link| frames.add(*link, &[written], self.max_frame, self.max_waiting));
            return;
        }
        // A stored value can be above this node's own limits.
        self.max_waiting = self.rules.max_waiting(self.max_waiting.max(written.len().saturating_mul(8)));
        self.long_messages += 1;
        let frame = self.max_frame.min(PART);
        let parts: Vec<Vec<u8>> =
            parts::split(self.long_messages, written, frame).map(|part| encode(&part)).gather();
        let parts: Vec<&[u8]> = parts.iter().map(Vec::as_slice).gather();
        links.iter().for_each(|link| frames.add(*link, &parts, frame, self.max_waiting));
    }

    /// Records that no message sent on a link before `sent` is still in transit: the link came up at that time, or the
    /// peer has answered a ping sent then.
    pub(crate) fn record_arrival(&mut self, link: LinkId, sent: Duration) {
        let arrived = self.arrived.entry(link).or_default();
        *arrived = sent.max(*arrived);
    }

    /// Discards the arrival time and the held messages of a link that is down.
    pub(crate) fn forget(&mut self, link: LinkId) {
        self.arrived.remove(&link);
        self.awaiting_batch.take(link);
    }

    /// Whether a message sent at `sent` has arrived or never will: a later ping was answered, or the link is down. Any
    /// immediate reply to it has then arrived too.
    pub(crate) fn has_arrived(&self, link: LinkId, sent: Duration) -> bool {
        self.arrived.get(&link).is_none_or(|arrived| *arrived >= sent)
    }

    /// Whether a message of `length` bytes, sent at `sent`, is long and may still be in transit.
    pub(crate) fn may_be_in_transit(&self, link: LinkId, length: usize, sent: Duration) -> bool {
        length > LONG_MESSAGE && !self.has_arrived(link, sent)
    }

    /// Resends a message last sent at `sent`, except on links where it, or a reply of `reply` bytes, may still be in
    /// transit. Returns whether it was sent on all links.
    pub(crate) fn send_again(
        &mut self,
        links: &[LinkId],
        message: &Message,
        reply: usize,
        sent: Duration,
    ) -> bool {
        self.scratch.clear();
        message.write(&mut self.scratch);
        let length = self.scratch.written().len().max(reply);
        let again: Vec<LinkId> =
            links.iter().filter(|link| !self.may_be_in_transit(**link, length, sent)).copied().gather();
        self.send(&again, message);
        again.len() == links.len()
    }

    /// Whether a message is a statement of this seat that must be held until the state behind it is durable.
    pub(crate) fn needs_durability(&self, message: &Message) -> bool {
        match message {
            Message::Voted { .. } => self.rules.shared_votes_are_durable(),
            Message::State { .. } => self.rules.persist_before_answer() && self.rules.seal_before_state(),
            Message::ReadReply { .. } => self.rules.persist_before_answer() && self.rules.durable_reads(),
            // Only a batch shows that the store was copied, and not taken over.
            Message::Copied { conflict } => !conflict.stops_both,
            // The founder's own vote is its only record of what it has proposed.
            Message::Accept { register, .. } if Bootstrap::decides(&register.id) => {
                self.rules.one_bootstrap_per_founder()
            }
            // A forwarded acknowledgement is another seat's statement.
            Message::HeartbeatAck { seat, .. } if Some(*seat) != self.seat => false,
            // An echo measures the disk, so it waits in any case.
            Message::HeartbeatAck { number, .. } | Message::RelayedHeartbeatAck { number, .. }
                if self.acknowledges_at_once() && matches!(Beat::from_wire(*number), Beat::Sessions(_)) =>
            {
                false
            }
            // Among them Promise and Accepted: see the table in `wire::table`.
            _ => message.departure() == Departure::WhenDurable && self.rules.persist_before_answer(),
        }
    }

    pub(crate) fn set_exclusive(&mut self, is_exclusive: bool) {
        self.is_exclusive = is_exclusive;
    }

    /// Whether this seat acknowledges the heartbeats of sessions without a batch. Its own sessions are named after its
    /// boot, so that has to be durable first.
    pub(crate) fn acknowledges_at_once(&self) -> bool {
        (self.is_exclusive || !self.rules.acks_detect_takeovers())
            && (self.open || !self.rules.sessions_wait_for_boot())
    }

    /// Holds an event until the next batch is durable.
    pub(crate) fn hold(&mut self, event: Event) {
        // A promise to itself has no effect until a proposal follows.
        self.has_voted |= matches!(event, Event::ToSelf(Message::Accepted { .. }));
        self.waiting_to_self.push(event);
    }

    /// The events that wait for the next batch.
    pub(crate) fn waiting_to_self(&mut self) -> &mut Vec<Event> {
        &mut self.waiting_to_self
    }

    /// Queues a reply to a local client. The messages that notify peers of the underlying decision go first.
    pub(crate) fn answer(&mut self, output: Output) {
        self.answers.push(output);
    }

    /// Queues an output immediately. It must depend only on durable state.
    pub(crate) fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    /// Closes a link after sending its queued messages, except those that need durability.
    pub(crate) fn close(&mut self, link: LinkId, reason: CloseReason) {
        for frame in self.free.take(link) {
            // Before the boot is durable not even a Hello may be sent: it names a store that may never exist.
            if self.open {
                self.outputs.push_back(Output::Send { link, frame });
            }
        }
        self.awaiting_batch.take(link);
        self.outputs.push_back(Output::Close { link, reason });
    }

    /// Drops all messages that need durability, after a batch has failed.
    pub(crate) fn discard(&mut self) {
        self.in_progress = None;
        self.drop_held();
    }

    /// Drops all messages that need durability. A batch in progress still has to finish before the next one starts.
    pub(crate) fn drop_held(&mut self) {
        if let Some(held) = &mut self.in_progress {
            held.frames.clear();
            held.to_self.clear();
        }
        self.awaiting_batch = Frames::default();
        self.waiting_to_self.clear();
    }

    /// Whether this boot is durable, so that messages may be sent.
    pub(crate) fn is_open(&self) -> bool {
        self.open
    }

    pub(crate) fn has_voted(&self) -> bool {
        self.has_voted
    }

    pub(crate) fn is_persisting(&self) -> bool {
        self.in_progress.is_some()
    }

    /// Whether any message waits for the next batch.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.awaiting_batch.is_empty() || !self.waiting_to_self.is_empty()
    }

    /// Starts a batch. All messages held so far are released when it is durable.
    pub(crate) fn persist(&mut self, batch: Batch) {
        debug_assert!(self.in_progress.is_none(), "only one batch is in progress at a time");
        self.outputs.push_back(Output::Persist(batch));
        let mut frames = VecDeque::new();
        if !self.open {
            self.free.drain_into(&mut frames);
        }
        self.awaiting_batch.drain_into(&mut frames);
        self.in_progress = Some(Held { frames, to_self: take_list(&mut self.waiting_to_self) });
    }

    /// Releases the messages that waited for the batch, which is now durable. Returns the held events.
    pub(crate) fn persisted(&mut self) -> Vec<Event> {
        self.open = true;
        let held = self.in_progress.take().unwrap_or_default();
        self.outputs.extend(held.frames);
        held.to_self
    }

    /// Releases the messages that need no durability, and then the replies to local clients.
    pub(crate) fn flush_free(&mut self) {
        if self.open {
            self.free.drain_into(&mut self.outputs);
        }
        if !self.answers.is_empty() {
            self.outputs.extend(self.answers.drain(..));
        }
    }

    /// Like [`flush_free`](Self::flush_free), but also releases the held messages if no batch is in progress, because
    /// their state is then durable. Returns the held events.
    pub(crate) fn flush(&mut self) -> Vec<Event> {
        self.flush_free();
        if !self.open || self.in_progress.is_some() {
            return Vec::new();
        }
        self.awaiting_batch.drain_into(&mut self.outputs);
        mem::take(&mut self.waiting_to_self)
    }

    /// The events that wait for the batch in progress.
    #[cfg(feature = "broken-rules")]
    pub(crate) fn held_for_self(&self) -> &[Event] {
        self.in_progress.as_ref().map_or(&[], |held| &held.to_self)
    }

    /// Hashes the messages that wait for durability.
    pub(crate) fn digest(&self, hasher: &mut impl Hasher) {
        self.open.hash(hasher);
        self.in_progress.is_some().hash(hasher);
        self.awaiting_batch.hash(hasher);
        if let Some(held) = &self.in_progress {
            for output in &held.frames {
                if let Output::Send { link, frame } = output {
                    (link, frame).hash(hasher);
                }
            }
            held.to_self.iter().for_each(|event| digest_held(event, hasher));
        }
        self.waiting_to_self.iter().for_each(|event| digest_held(event, hasher));
    }

    pub(crate) fn next(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }
}

/// Models have no seals and no copies, so their held events are messages.
fn digest_held(event: &Event, hasher: &mut impl Hasher) {
    match event {
        Event::ToSelf(message) => encode(message).hash(hasher),
        other => mem::discriminant(other).hash(hasher),
    }
}
