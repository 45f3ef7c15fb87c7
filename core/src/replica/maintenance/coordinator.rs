//! The coordinator's side of a pause, which backups and compactions share.

use std::time::Duration;

use super::pause::Step;
use crate::paxos::QueryId;
use crate::replica::durability::catch_up::Progress;
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Event};
use crate::sorted::Map;
use crate::types::Seat;
use crate::wire::Message;

/// A seat's acknowledgement of a step.
#[derive(Clone, Copy)]
pub(crate) struct Ack {
    pub(crate) query: QueryId,
    pub(crate) step: Step,
    pub(crate) seat: Seat,
    /// What that seat had learned by then.
    pub(crate) progress: Progress,
}

/// A pause that this seat has requested.
#[derive(Clone)]
pub(super) struct Coordinator {
    query: QueryId,
    pub(super) step: Step,
    /// The start of the period that times out.
    pub(super) since: Duration,
    /// The seats that have acknowledged `step`.
    pub(super) acks: Map<Seat, Progress>,
}

impl Coordinator {
    pub(super) fn start(cx: &mut Context, electorate: &Electorate, step: Step) -> Self {
        let mut coordinator = Self { query: cx.next_query(), step, since: cx.now, acks: Map::new() };
        coordinator.request(cx, electorate, step);
        coordinator
    }

    /// Requests a step from all voting seats, including this one.
    pub(super) fn request(&mut self, cx: &mut Context, electorate: &Electorate, step: Step) {
        self.send(cx, electorate, step, Message::Pause { query: self.query, step: step as u32 });
    }

    /// Requests [`Step::Freeze`]. Each seat first catches up with this one, up to change number `learned`.
    pub(super) fn request_freeze(&mut self, cx: &mut Context, electorate: &Electorate, learned: u64) {
        self.send(cx, electorate, Step::Freeze, Message::Bind { query: self.query, learned });
    }

    fn send(&mut self, cx: &mut Context, electorate: &Electorate, step: Step, message: Message) {
        (self.step, self.acks) = (step, Map::new());
        cx.outbox.send(electorate.voter_links(), &message);
        cx.emit(Event::ToSelf(message));
    }

    pub(super) fn record(&mut self, ack: Ack) {
        if (ack.query, ack.step) == (self.query, self.step) {
            self.acks.insert(ack.seat, ack.progress);
        }
    }
}
