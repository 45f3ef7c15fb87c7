//! Expiry of deadlines. A deadline expires once a quorum's clocks have passed it, so no single clock decides.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::peers::{Counted, Electorate, Poll};
use crate::replica::registers::Registers;
use crate::replica::runtime::Context;
use crate::types::Seat;
use crate::wire::Message;

/// The other seats' clocks, for as long as a deadline has passed on the local one.
#[derive(Clone, Default)]
pub(super) struct Clocks {
    /// The last time that each linked seat has reported, in Unix milliseconds. A late reply to any query since then
    /// still shows what a clock has passed.
    poll: Option<Poll<u64>>,
    /// No query is sent before this time.
    not_before: Duration,
}

impl Clocks {
    /// Queries the seats' clocks if a deadline has passed on the local clock.
    pub(super) fn check(&mut self, cx: &mut Context, electorate: &Electorate, registers: &mut Registers) {
        if registers.table.leases.next_deadline().is_none_or(|next| next > cx.unix_ms()) {
            self.poll = None;
            return;
        }
        if cx.now < self.not_before {
            return;
        }
        self.not_before = cx.after(cx.settings.retry_after);
        if self.poll.is_none() || !cx.rules.late_clock_replies_count() {
            self.poll = Some(Poll::series(cx, electorate.epoch()));
        }
        let query = cx.next_query();
        cx.outbox.send(electorate.voter_links(), &Message::ClockQuery { query });
        self.end_deadlines(cx, electorate, registers);
    }

    pub(super) fn handle_reply(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        seat: Seat,
        query: QueryId,
        unix_ms: u64,
    ) {
        if self.poll.as_mut().is_some_and(|poll| poll.record(seat, query, unix_ms) != Counted::Ignored) {
            self.end_deadlines(cx, electorate, registers);
        }
    }

    /// Proposes the end of every deadline that a quorum's clocks have passed.
    fn end_deadlines(&mut self, cx: &mut Context, electorate: &Electorate, registers: &mut Registers) {
        let needed = if cx.rules.suspicion_of_quorum() { electorate.quorum() } else { 1 };
        let Some(poll) = &mut self.poll else { return };
        poll.forget_unlinked(electorate);
        let times = poll.replies().iter().map(|(_, unix_ms)| *unix_ms).chain([cx.unix_ms()]);
        let is_past = |time: &u64| times.clone().filter(|other| other >= time).count() >= needed;
        let Some(agreed) = times.clone().filter(is_past).max() else { return };
        registers.end_deadlines(cx, agreed);
    }
}
