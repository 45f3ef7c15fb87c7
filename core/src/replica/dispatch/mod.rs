//! Routes inputs, messages, timers and events to the components.
//!
//! Only this module and its parent see all components. It decides who may send what, and which components an event
//! concerns. The protocol's logic is in the components.
//!
//! | Module | Routes |
//! |---|---|
//! | `frames` | Frames, and the messages that any peer may send |
//! | `seats` | The messages that only a seat may send, by their handler in the [table](crate::wire::Source) |
//! | `paxos` | Those about one register, and the acceptors' replies |
//! | `queues` | Places in queues, also between seats that have no link |
//! | `calls` | Client requests |
//! | `timers` | Expired timers |
//! | `rest` | The slower timers of an idle node among tabs |
//! | `ttl_timers` | The time that counts towards a TTL, and the timers of other seats |
//! | `hedging` | Probes, and the requests that wait for slow seats |
//! | `syncs` | The syncs that listings and prefix watches wait for |
//! | `health` | Stalled disks, and comparisons with other stores |
//! | `events` | Events that components emit for one another |
//! | `maintenance` | Pauses, backups and compactions |
//! | `progress` | The checks after each input, and what is published |
//! | `quotas` | The quota and the problems that the host reports |
//! | `settings` | The settings that observers adopt, and the longer grace that a seat waits for |
//! | `stopping` | Shutdown, and inputs that arrive afterwards |
//! | `instance` | The view that an instance takes of its nodes, and its observer's move to a recovered cluster |
//! | `inspect` | Read-only views for the driver, the simulation and the model checker |

mod calls;
mod echoes;
mod events;
mod frames;
mod health;
mod hedging;
mod inspect;
mod instance;
mod maintenance;
mod paxos;
mod progress;
mod queues;
mod quotas;
mod rest;
mod seats;
mod settings;
mod stopping;
mod syncs;
mod timers;
mod ttl_timers;

use super::Replica;
use super::peers::NewLink;
use super::reconfig::TransferHandler;
use super::runtime::{Event, Input, Origin};
use crate::types::Error;

pub(super) use rest::Rest;

/// A handler has got another handler's message. A release build drops it, which is as safe as its loss.
#[track_caller]
fn misrouted() {
    debug_assert!(false, "the table of messages and `dispatch` disagree");
}

impl Replica {
    pub(super) fn dispatch(&mut self, input: Input) {
        // Replies to heartbeats wait for a batch.
        if !matches!(input, Input::Tick | Input::Persisted | Input::Frame { .. }) {
            self.record_activity();
        }
        let cx = &mut self.cx;
        match input {
            Input::LinkUp { link, .. } if self.stall.is_disconnected() => {
                cx.outbox.close(link, health::stalled())
            }
            Input::LinkUp { link, dialed, attested, addresses } => {
                self.peers.link_up(cx, &self.membership, NewLink { link, dialed, attested, addresses });
            }
            Input::LinkDown { link, gone } => {
                self.peers.link_down(cx, &self.membership, link, gone);
                self.peers.admit_successors(cx, &mut self.membership);
            }
            Input::Left { incarnation } => cx.emit(Event::Left(incarnation)),
            Input::Frame { link, bytes } => self.handle_frame(link, &bytes),
            Input::Refused { reason } => self.peers.refused_by(cx, &self.membership, reason, false),
            Input::Persisted => {
                self.handle_persisted();
                self.keep_up();
                self.registers.continue_work(&mut self.cx);
            }
            Input::PersistFailed { why } => self.stop(Error::Storage { why }),
            Input::Call { call, op, timeout } => self.handle_call(call, op, timeout),
            Input::Cancel { call } => {
                let (registers, watches) = (&mut self.registers, &mut self.watches);
                self.requests.cancel(cx, registers, watches, Origin::Own(call));
                self.remote.cancel(cx, call);
                self.sessions.cancel(cx, call);
                self.mailboxes.cancel(cx, Origin::Own(call));
            }
            Input::OpenSession { call, timeout } => {
                self.sessions.open(cx, self.peers.electorate(), self.registers.records(), call, timeout);
            }
            Input::CloseSession { n } => self.sessions.close(cx, n),
            Input::Tick => {}
            Input::Leave => {
                self.sessions.end_all(cx, &Error::Closed);
                self.mailboxes.close_ended(cx, &mut self.sessions);
                self.peers.send_goodbye(&mut cx.outbox);
                self.stop(Error::Closed);
            }
        }
    }

    /// Handles events and advances woken attempts until none is left. Events go first.
    #[inline]
    pub(super) fn process_events(&mut self) {
        if !self.cx.events.is_empty() || self.registers.attempts.has_woken() {
            self.drain_events();
        }
    }

    fn drain_events(&mut self) {
        loop {
            if let Some(event) = self.cx.events.pop_front() {
                self.handle_event(event);
            } else if let Some(slot) = self.registers.attempts.take_woken() {
                self.registers.proposer(&mut self.cx, self.peers.electorate()).advance(slot);
            } else {
                return;
            }
        }
    }

    /// Queues the events that have waited for a batch. This seat's own replies now count like those of other seats.
    pub(super) fn deliver_to_self(&mut self, events: Vec<Event>) {
        if self.stopped.is_none() {
            self.cx.events.extend(events);
        }
    }

    fn handle_persisted(&mut self) {
        self.stall.finish_batch(self.cx.now);
        self.registers.table.journal.finish_batch();
        if self.membership.persisted() {
            // The batch had the bootstrap. Peers ignore this seat's votes and responses until a Hello has named its
            // cluster, so that Hello must leave before the messages that waited for the batch.
            for link in self.peers.links() {
                self.peers.send_hello(&mut self.cx, &self.membership, link);
            }
            self.cx.outbox.flush_free();
            self.peers.review(&mut self.cx, &self.membership);
            self.registers.wake_all();
        }
        if !self.cx.outbox.is_open() {
            self.peers.mark_changed(); // Peers count towards the quorum from now on.
        }
        let to_self = self.cx.outbox.persisted();
        self.deliver_to_self(to_self);
        self.catch_up.persisted(&mut self.cx);
    }

    fn room_handler(&mut self) -> super::room::RoomHandler<'_> {
        let Self { cx, freshness, notices, peers, membership, store, catch_up, registers, .. } = self;
        super::room::RoomHandler { cx, freshness, notices, peers, membership, store, catch_up, registers }
    }

    fn transfer_handler(&mut self) -> TransferHandler<'_> {
        let Self { cx, transfer, snapshots, registers, membership, peers, .. } = self;
        TransferHandler { cx, transfer, snapshots, registers, membership, peers }
    }
}
