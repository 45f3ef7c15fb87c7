//! The echoes that measure the cluster's pace.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::time::Measured;
use crate::types::Seat;
use crate::wire::{EchoId, Message};

impl Replica {
    /// Whether this node waits for replies of seats.
    pub(super) fn is_waiting(&self) -> bool {
        self.registers.is_waiting()
            || self.remote.is_waiting()
            || self.detector.is_waiting()
            || self.pause.is_active()
    }

    /// Sends an echo if this node waits for anything. `period` is the interval of the timer that calls this.
    pub(super) fn send_echo(&mut self, period: Duration) {
        let is_waiting = self.is_waiting();
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        let (links, _) = electorate.probed();
        // An outage says nothing about the pace after it.
        let is_linked = if electorate.may_vote() { electorate.has_quorum() } else { !links.is_empty() };
        let follows_up = cx.pace.follows_up(cx.now, is_waiting) && electorate.may_vote();
        let is_needed = is_linked && (is_waiting || follows_up) && cx.rules.timeouts_follow_pace();
        let Some(number) = cx.pace.next_echo(cx.now, period, is_needed).map(EchoId::to_wire) else { return };
        cx.outbox.send(links, &Message::Heartbeat { number, relay: Vec::new() });
        // Before the bootstrap and between rosters no peer replies, and this store's disk stands for theirs.
        if let Some(seat) = cx.me.seat {
            cx.send_to_self(Message::HeartbeatAck { number, seat, terms: electorate.terms(&cx.settings) });
        }
    }

    pub(super) fn record_echo(&mut self, number: EchoId, seat: Seat) {
        let electorate = self.peers.electorate();
        let measured =
            if electorate.may_vote() { Measured::Quorum(electorate.quorum()) } else { Measured::FastestSeat };
        self.cx.pace.record(self.cx.now, number, seat, measured);
    }
}
