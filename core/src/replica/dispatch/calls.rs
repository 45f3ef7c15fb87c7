//! Calls of the own handle: this node does them, or seats do.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::runtime::Origin;
use crate::types::CallId;
use crate::wire::Op;

impl Replica {
    /// Whether calls of the own handle are for other nodes to do: this one has no seat, waits for it, or has yet to copy what there is.
    pub(crate) fn asks_seats(&self) -> bool {
        let (membership, me) = (&self.membership, &self.cx.me);
        me.seat.is_none() || !membership.may_found() && (!membership.is_member(me) || membership.copies(me))
    }

    /// The own handle asks for something.
    pub(crate) fn handle_call(&mut self, call: CallId, op: Op, timeout: Option<Duration>) {
        let is_seat = self.cx.me.seat.is_some();
        if !self.asks_seats() || is_seat && matches!(op, Op::Status {}) {
            let early = self.membership.may_found().then(|| op.clone());
            self.handle_request(Origin::Own(call), op, timeout);
            early.into_iter().for_each(|op| self.requests.note_early(&self.cx, call, op, timeout));
        } else if let Some(op) = self.handle_mail(Origin::Own(call), op, timeout) {
            self.remote.call(&mut self.cx, self.peers.electorate(), call, op, timeout);
        }
    }

    /// Calls go to the seats or come back from them, where it turns out who is to do them.
    pub(crate) fn hand_over_calls(&mut self) {
        if !self.membership.may_found() {
            let (asks_seats, early) = (self.asks_seats(), self.requests.take_early());
            for (call, (op, deadline)) in early.into_iter().filter(|_| asks_seats) {
                // It has had no effect yet: a node in no cluster proposes nothing of it.
                let (cx, registers) = (&mut self.cx, &mut self.registers);
                self.requests.cancel(cx, registers, &mut self.watches, Origin::Own(call));
                let timeout = deadline.map(|at| at.saturating_sub(cx.now));
                self.remote.call(cx, self.peers.electorate(), call, op, timeout);
            }
        }
        let electorate = self.peers.electorate();
        if electorate.may_vote() && electorate.claimants().is_empty() {
            for (call, op, timeout) in self.remote.take_back(&mut self.cx) {
                self.handle_request(Origin::Own(call), op, timeout);
            }
        }
    }
}
