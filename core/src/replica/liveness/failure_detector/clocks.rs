//! Expiry of deadlines. A deadline expires once a quorum's clocks have passed it, so no single clock decides.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::peers::Electorate;
use crate::replica::registers::Registers;
use crate::replica::runtime::Context;
use crate::types::{Seat, Seats};
use crate::wire::Message;

/// The latest clock query, with the times reported so far.
#[derive(Clone, Default)]
pub(super) struct Clocks(Option<Query>);

#[derive(Clone)]
struct Query {
    number: u64,
    at: Duration,
    seats: Seats,
    unix_ms: Vec<u64>,
}

impl Clocks {
    /// Queries the seats' clocks if a deadline has passed on the local clock.
    pub(super) fn check(&mut self, cx: &mut Context, electorate: &Electorate, registers: &mut Registers) {
        let unix_ms = cx.unix_ms();
        if registers.table.leases.next_deadline().is_none_or(|next| next > unix_ms) {
            return;
        }
        let recent = |query: &Query| cx.now < query.at.saturating_add(cx.settings.retry_after);
        if self.0.as_ref().is_some_and(recent) {
            return;
        }
        let query = cx.next_query();
        let seats = electorate.own().into_iter().collect();
        self.0 = Some(Query { number: query.number, at: cx.now, seats, unix_ms: vec![unix_ms] });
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
        if let Some(asked) = &mut self.0
            && query.opening == cx.me.opening
            && asked.number == query.number
            && asked.seats.insert(seat)
        {
            asked.unix_ms.push(unix_ms);
            self.end_deadlines(cx, electorate, registers);
        }
    }

    /// Proposes the end of every deadline that a quorum's clocks have passed.
    fn end_deadlines(&mut self, cx: &mut Context, electorate: &Electorate, registers: &mut Registers) {
        let needed = if cx.rules.suspicion_of_quorum() { electorate.quorum() } else { 1 };
        let Some(asked) = &self.0 else { return };
        let times = asked.unix_ms.iter();
        let is_past = |time: &&u64| times.clone().filter(|other| other >= time).count() >= needed;
        let Some(agreed) = times.clone().filter(is_past).max().copied() else { return };
        for lease in registers.table.leases.deadlines_until(agreed) {
            registers.propose_end(cx, &lease);
        }
    }
}
