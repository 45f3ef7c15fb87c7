//! What can be seen of a run from outside the replicas.

use std::collections::BTreeMap;

use paxoskv_core::paxos::Acceptor;
use paxoskv_core::replica::{stored_acceptor, stored_key};
use paxoskv_core::storage::Batch;
use paxoskv_core::wire::{EndedLeases, Message, Op, Outcome, read_frame};
use paxoskv_core::{CallId, Epoch, KeyId, Lease, Opening, RequestId};

use super::disk::{Disk, ended_page};
use super::oracle::{Roster, Route};

/// The head of a CBOR array of one item, which makes a message a frame.
const FRAME_OF_ONE: u8 = 0x81;

/// A store is named by the number of its disk.
#[derive(Default)]
pub(crate) struct Trace {
    /// Each with its time in microseconds.
    pub(crate) events: Vec<(u64, Event)>,
    /// One for each epoch.
    pub(crate) rosters: Vec<Roster>,
    pub(crate) stores: usize,
    pub(crate) system_rows: u64,
    /// The position of each process's last write.
    last_writes: BTreeMap<(usize, Opening), usize>,
    /// The long message that is being sent, as a frame.
    parts: Vec<u8>,
}

pub(crate) enum Event {
    /// A message that is not an acceptor's reply.
    Sent {
        store: usize,
        to: Option<usize>,
        message: Message,
    },
    Written(Write),
    /// An observer has sent a write to a seat.
    Requested {
        host: usize,
        write: RequestId,
    },
    /// A seat has sent a value or a vacancy to an observer.
    Responded(Outcome),
    Called {
        host: usize,
        call: CallId,
        op: Op,
    },
    Answered {
        call: CallId,
        outcome: Outcome,
    },
}

/// A durable batch.
#[derive(Default)]
pub(crate) struct Write {
    pub(crate) store: usize,
    /// The rows of users' keys. `None` deletes one.
    pub(crate) rows: BTreeMap<KeyId, Option<Acceptor>>,
    /// The leases whose end registers have a vote or a decision.
    pub(crate) ends: Vec<Lease>,
    pub(crate) pages: Vec<EndedLeases>,
    pub(crate) standing: Standing,
    /// The replies that left before the next batch of this process was durable, each with the store that had asked.
    pub(crate) replies: Vec<(usize, Message)>,
    system_rows: u64,
}

/// A store's durable place among the epochs.
#[derive(Clone, Copy, Default)]
pub(crate) struct Standing {
    pub(crate) opening: Opening,
    pub(crate) knows_cluster: bool,
    pub(crate) voted_in: Epoch,
    /// Whether it has learned a later roster, which need not be the next.
    pub(crate) is_sealed: bool,
    pub(crate) is_frozen: bool,
    /// The latest epoch whose roster it has learned.
    pub(crate) newest: Epoch,
}

fn is_user_key(id: &KeyId) -> bool {
    !id.bucket().starts_with('$')
}

/// The ID of an operation that is told if it has lost.
pub(crate) fn write_of(op: &Op) -> Option<RequestId> {
    match op {
        Op::Put { entry, .. } => Some(entry.request),
        Op::Swap { request, value: Some(_), .. } | Op::Update { request, .. } => Some(*request),
        _ => None,
    }
}

impl Write {
    pub(crate) fn new(store: usize, batch: &Batch, own_replies: &[Message]) -> Self {
        let replies = own_replies.iter().map(|reply| (store, reply.clone())).collect();
        let mut write = Self { store, replies, ..Self::default() };
        let stored = batch.puts.iter().filter_map(stored_acceptor).map(|(id, row)| (id, Some(row)));
        let removed = batch.removes.iter().filter_map(|key| Some((stored_key(key)?, None)));
        for (id, row) in stored.chain(removed) {
            if is_user_key(&id) {
                write.rows.insert(id, row);
                continue;
            }
            write.system_rows += 1;
            write.pages.extend(row.as_ref().and_then(|row| ended_page(&id, row)));
            // The row of an end is removed once it is learned.
            write
                .ends
                .extend(Lease::of_end(&id).filter(|_| row.is_none_or(|row| row.state.entry().is_some())));
        }
        write
    }
}

impl Trace {
    pub(crate) fn push(&mut self, time: u64, event: Event) {
        self.events.push((time, event));
    }

    /// Adds a batch that `disk` has just applied for the process of this opening.
    pub(crate) fn record_write(&mut self, time: u64, mut write: Write, opening: Opening, disk: &Disk) {
        write.standing = Standing {
            opening: disk.opening,
            knows_cluster: disk.cluster_id.is_some(),
            voted_in: disk.voted_in,
            is_sealed: disk.newest_epoch() > disk.voted_in,
            is_frozen: disk.is_frozen(),
            newest: disk.newest_epoch(),
        };
        self.system_rows += write.system_rows;
        self.last_writes.insert((write.store, opening), self.events.len());
        self.push(time, Event::Written(write));
    }

    pub(crate) fn record_requests(&mut self, time: u64, host: usize, messages: &[Message]) {
        for message in messages {
            if let Message::Request { op, .. } = message
                && let Some(write) = write_of(op)
            {
                self.push(time, Event::Requested { host, write });
            }
        }
    }

    pub(crate) fn record_sent(&mut self, time: u64, route: Route, message: &Message) {
        match message {
            Message::Part { length, at, bytes, .. } => {
                if *at == 0 {
                    self.parts = vec![FRAME_OF_ONE];
                }
                self.parts.extend_from_slice(bytes);
                if self.parts.len() as u64 > *length {
                    let whole = read_frame(&self.parts).unwrap_or_default();
                    whole.iter().for_each(|message| self.record_sent(time, route, message));
                }
            }
            Message::Promise { .. }
            | Message::Accepted { .. }
            | Message::Voted { .. }
            | Message::ReadReply { .. } => {
                let last = self.last_writes.get(&(route.from, route.opening));
                if let Some((_, Event::Written(write))) = last.map(|position| &mut self.events[*position]) {
                    write.replies.extend(route.to.map(|to| (to, message.clone())));
                }
            }
            Message::Response {
                outcome: outcome @ (Outcome::Value { .. } | Outcome::Absent { .. }), ..
            } => {
                self.push(time, Event::Responded(outcome.clone()));
            }
            _ if matches!(message, Message::Fenced { .. })
                || message.register().is_some_and(|register| is_user_key(&register.id)) =>
            {
                self.push(time, Event::Sent { store: route.from, to: route.to, message: message.clone() });
            }
            _ => {}
        }
    }
}
