//! What is sent to whom, and when it may leave.
//!
//! A seat's word waits until it is durable: its promises and votes, what it has accepted and learned, and whom it suspects.
//! That holds for other nodes and for this one. So all that a proposer, a reader or a learner here knows stands on durable
//! words alone, and what follows from that is a fact which may leave at once: proposals, decisions, answers to callers.
//! Nothing at all is sent before the node's boot is durable.
//!
//! What waits is bounded, since a short query may have a long reply: what finds no room is dropped, as it may be on any
//! link, and whoever sent the query sends it again.

use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::mem;
use std::time::Duration;

use super::frames::{Frames, HEAD};
use super::io::Output;
use super::parts;
use crate::codec::{Wire, Writer, encode};
use crate::rules::Rules;
use crate::sorted::{Gather, Map};
use crate::storage::Batch;
use crate::transport::{CloseReason, LinkId};
use crate::wire::Message;

/// Messages are put together into frames of at most so many bytes, and a longer message goes in parts.
pub(crate) const FRAME: usize = 16 << 10;

/// How long the frame of a part is. A peer is heard with each whole frame, so even on a slow link that is shared by many no frame should take
/// as long as the silence that closes a link.
const PART: usize = 4 << 10;

/// A longer message is not sent again while the first may still be on its way: that would make a slow link slower.
pub(crate) const LONG_MESSAGE: usize = 4 << 10;

/// How long so many bytes take on a slow link: 16 KiB a second.
pub(crate) fn slow_link_time(bytes: usize) -> Duration {
    Duration::from_millis(bytes as u64 * 1_000 / (16 << 10))
}

/// How many bytes of messages may wait here, for all links together. A link may have as much waiting as is left of that,
/// so that however many ask for much, there is room for others.
pub(crate) const MAX_WAITING: usize = 32 << 20;

#[derive(Clone)]
pub(crate) struct Outbox {
    max_frame: usize,
    /// The limit of [`MAX_WAITING`], raised where frames are longer than by default.
    pub(super) max_waiting: usize,
    rules: Rules,
    /// Whether the boot is durable; an observer need not count them.
    open: bool,
    /// What may leave now.
    outputs: VecDeque<Output>,
    /// Messages that wait for nothing but the end of the turn.
    free: Frames,
    /// Answers to callers, which come after these.
    answers: Vec<Output>,
    /// What waits for the batch that is under way.
    under_way: Option<Held>,
    /// What waits for the next batch.
    bound: Frames,
    waiting_to_self: Vec<Message>,
    /// Where messages are written, one after the other.
    scratch: Writer,
    /// How many messages were sent in parts.
    long_messages: u64,
    /// On each link that is up, what was sent before this moment has arrived, if the link did not drop it.
    arrived: Map<LinkId, Duration>,
}

/// Words that wait for a batch.
#[derive(Clone, Default)]
struct Held {
    frames: Vec<Output>,
    to_self: Vec<Message>,
}

impl Outbox {
    pub(crate) fn new(max_frame: usize, rules: Rules, open: bool) -> Self {
        Self {
            max_frame: max_frame.min(FRAME),
            // The longest message has to fit on the links to a quorum at once.
            max_waiting: rules.max_waiting(MAX_WAITING.max(max_frame.saturating_mul(8))),
            rules,
            open,
            outputs: VecDeque::new(),
            free: Frames::default(),
            answers: Vec::new(),
            under_way: None,
            bound: Frames::default(),
            waiting_to_self: Vec::new(),
            scratch: Writer::new(),
            long_messages: 0,
            arrived: Map::new(),
        }
    }

    /// Sends a message on some links.
    pub(crate) fn send(&mut self, links: &[LinkId], message: &Message) {
        if links.is_empty() {
            return;
        }
        self.scratch.clear();
        message.write(&mut self.scratch);
        let frames = if self.needs_durability(message) { &mut self.bound } else { &mut self.free };
        let (written, limit) = (self.scratch.written(), self.max_waiting);
        if written.len() + HEAD.len() <= self.max_frame {
            links.iter().for_each(|link| frames.add(*link, &[written], self.max_frame, limit));
            return;
        }
        self.long_messages += 1;
        let frame = self.max_frame.min(PART);
        let parts: Vec<Vec<u8>> =
            parts::split(self.long_messages, written, frame).map(|part| encode(&part)).gather();
        let parts: Vec<&[u8]> = parts.iter().map(Vec::as_slice).gather();
        links.iter().for_each(|link| frames.add(*link, &parts, frame, limit));
    }

    /// All messages sent on a link before that moment have arrived: it is up since, or has answered a ping.
    pub(crate) fn record_arrival(&mut self, link: LinkId, sent: Duration) {
        let arrived = self.arrived.entry(link).or_default();
        *arrived = sent.max(*arrived);
    }

    /// A link is down.
    pub(crate) fn forget(&mut self, link: LinkId) {
        self.arrived.remove(&link);
    }

    /// Whether what was sent on a link at that moment has arrived, or will not: a later ping was answered, or the link is
    /// down. What a peer answers at once is here by then as well.
    pub(crate) fn has_arrived(&self, link: LinkId, sent: Duration) -> bool {
        self.arrived.get(&link).is_none_or(|arrived| *arrived >= sent)
    }

    /// Whether something of that length may still be on its way, which was sent on a link at that moment.
    pub(crate) fn may_be_in_transit(&self, link: LinkId, length: usize, sent: Duration) -> bool {
        length > LONG_MESSAGE && !self.has_arrived(link, sent)
    }

    /// Sends a message once more that was sent at that moment, except where it, or a reply of `reply` bytes, may still be on
    /// its way. Returns whether it was sent on all links.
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

    /// Whether a message is this seat's word, which has to be durable first.
    pub(crate) fn needs_durability(&self, message: &Message) -> bool {
        match message {
            Message::Promise { .. }
            | Message::Accepted { .. }
            | Message::Fenced { .. }
            | Message::Paused { .. }
            | Message::LearnedPage { .. }
            | Message::HeartbeatAck { .. }
            | Message::RelayedHeartbeatAck { .. }
            // The asking seat counts its own suspicion.
            | Message::SuspicionQuery { .. }
            | Message::SuspicionReply { .. }
            | Message::ClockReply { .. } => self.rules.persist_before_answer(),
            Message::State { .. } => self.rules.persist_before_answer() && self.rules.seal_before_state(),
            Message::ReadReply { .. } => self.rules.persist_before_answer() && self.rules.durable_reads(),
            Message::Hello { .. }
            | Message::Refuse { .. }
            | Message::Removed { .. }
            | Message::Copying {}
            | Message::Voting { .. }
            | Message::Goodbye {}
            | Message::Ping { .. }
            | Message::Pong { .. }
            | Message::Addresses { .. }
            | Message::Part { .. }
            | Message::Prepare { .. }
            | Message::Accept { .. }
            | Message::Read { .. }
            | Message::Rejected { .. }
            | Message::Stale { .. }
            | Message::Decided { .. }
            | Message::Chosen { .. }
            | Message::Forward { .. }
            | Message::Fence { .. }
            | Message::AskState {}
            | Message::AskStatePart { .. }
            | Message::Pause { .. }
            | Message::Bind { .. }
            | Message::Response { .. }
            | Message::Pull { .. }
            | Message::Fetch { .. }
            | Message::Heartbeat { .. }
            | Message::RelayedHeartbeat { .. }
            | Message::Left { .. }
            | Message::ClockQuery { .. }
            | Message::Request { .. }
            | Message::Cancel { .. } => false,
        }
    }

    /// Holds back this seat's word to this node until it is durable.
    pub(crate) fn hold(&mut self, message: Message) {
        debug_assert!(self.needs_durability(&message));
        self.waiting_to_self.push(message);
    }

    /// Answers a caller. Other nodes are told first of what that stands on.
    pub(crate) fn answer(&mut self, output: Output) {
        self.answers.push(output);
    }

    /// Does something that depends on nothing that is not durable.
    pub(crate) fn output(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    /// Closes a link, after what was sent on it so far and waits for nothing.
    pub(crate) fn close(&mut self, link: LinkId, reason: CloseReason) {
        for frame in self.free.take(link) {
            // Before the boot is durable not even a Hello may leave: it names a store that may never be.
            if self.open {
                self.outputs.push_back(Output::Send { link, frame });
            }
        }
        self.bound.take(link);
        self.outputs.push_back(Output::Close { link, reason });
    }

    /// Drops all that waits for a batch, which has failed.
    pub(crate) fn discard(&mut self) {
        self.under_way = None;
        self.bound = Frames::default();
        self.waiting_to_self.clear();
    }

    /// Whether anything may leave: this boot is durable.
    pub(crate) fn is_open(&self) -> bool {
        self.open
    }

    pub(crate) fn is_persisting(&self) -> bool {
        self.under_way.is_some()
    }

    /// Whether anything waits to be covered by a batch.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.bound.is_empty() || !self.waiting_to_self.is_empty()
    }

    /// Starts a batch. All words so far wait for it.
    pub(crate) fn persist(&mut self, batch: Batch) {
        debug_assert!(self.under_way.is_none(), "one batch is under way at a time");
        self.outputs.push_back(Output::Persist(batch));
        let mut frames = Vec::new();
        if !self.open {
            self.free.drain_into(&mut frames);
        }
        self.bound.drain_into(&mut frames);
        self.under_way = Some(Held { frames, to_self: mem::take(&mut self.waiting_to_self) });
    }

    /// The batch that was under way is durable: the words that waited for it leave. Returns those to this node itself.
    pub(crate) fn persisted(&mut self) -> Vec<Message> {
        self.open = true;
        let held = self.under_way.take().unwrap_or_default();
        self.outputs.extend(held.frames);
        held.to_self
    }

    /// Lets out messages that wait for nothing but the end of the turn.
    pub(crate) fn flush_free(&mut self) {
        if self.open {
            self.free.drain_into(&mut self.outputs);
        }
        if !self.answers.is_empty() {
            self.outputs.extend(self.answers.drain(..));
        }
    }

    /// Lets out what waits for nothing: all of it where no batch is under way, since then all is durable. Returns this seat's
    /// words to this node itself.
    pub(crate) fn flush(&mut self) -> Vec<Message> {
        self.flush_free();
        if !self.open || self.under_way.is_some() {
            return Vec::new();
        }
        self.bound.drain_into(&mut self.outputs);
        mem::take(&mut self.waiting_to_self)
    }

    /// This seat's messages to itself that wait for the batch under way.
    #[cfg(feature = "broken-rules")]
    pub(crate) fn held_for_self(&self) -> &[Message] {
        self.under_way.as_ref().map_or(&[], |held| &held.to_self)
    }

    /// Takes in all that is held back.
    pub(crate) fn digest(&self, hasher: &mut impl Hasher) {
        self.open.hash(hasher);
        self.under_way.is_some().hash(hasher);
        self.bound.hash(hasher);
        if let Some(held) = &self.under_way {
            for output in &held.frames {
                if let Output::Send { link, frame } = output {
                    (link, frame).hash(hasher);
                }
            }
            held.to_self.iter().for_each(|message| encode(message).hash(hasher));
        }
        self.waiting_to_self.iter().for_each(|message| encode(message).hash(hasher));
    }

    pub(crate) fn next(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }
}
