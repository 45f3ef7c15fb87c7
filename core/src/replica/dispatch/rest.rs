//! Slows the periodic timers of an idle node among tabs.
//!
//! Its transport reports a dead peer, so its pings only have to find one that hangs, for which they have seven peer
//! timeouts. Anything else that happens ends the rest, and runs the periodic timers at once. Safety does not depend on
//! this, and peers need not know of it: each node's own pings keep its links alive.
//!
//! Each batch of replies costs a seat a check of its store. So resting nodes send their heartbeats
//! [in rounds](Rounds), and a resting seat collects those of a round before it handles them. To the protocol, that is
//! a delay on the link.
// See `docs/internals/protocol.md#links`.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::peers::rest_interval;
use crate::replica::runtime::Timer;
use crate::replica::time::Rounds;
use crate::replica::time::constants::rest::QUIET_HEARTBEATS;
use crate::settings::millis;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::wire::{Beat, Message, Op};

#[derive(Clone, Default)]
pub(in crate::replica) struct Rest {
    /// When the last input arrived that an idle node does not get.
    active_at: Duration,
    /// The number of each link's heartbeat in this round.
    heartbeats: Map<LinkId, u64>,
}

/// Whether idle nodes exchange this message. What it starts, such as catching up, brings other messages.
pub(super) fn is_routine(message: &Message) -> bool {
    matches!(
        message,
        Message::Ping { .. }
            | Message::Pong { .. }
            | Message::Runs { .. }
            | Message::ClockQuery { .. }
            | Message::ClockReply { .. }
            | Message::Heartbeat { .. }
            | Message::HeartbeatAck { .. }
            | Message::Quotas { .. }
            | Message::Limits { .. }
            | Message::Paths { .. }
            // An observer keeps moving its watches to the next seat.
            | Message::Request { op: Op::Watch { .. }, .. }
            | Message::Cancel { .. }
            // Waiters repeat their requests, and their seats the places.
            | Message::Request { op: Op::Put { turn: Some(_), .. }, .. }
            | Message::Waiting { .. }
            // Otherwise the seats of waiters would keep each other from resting.
            | Message::Read { .. }
    )
}

impl Replica {
    /// Ends a rest, and delays the next.
    #[inline]
    pub(super) fn record_activity(&mut self) {
        self.rest.active_at = self.cx.now;
        if self.cx.rests_until.take().is_some() {
            self.set_periodic_timers(self.cx.now);
        }
    }

    /// Call this when the periodic timers have run, and have set themselves to their usual intervals.
    pub(super) fn rest_if_idle(&mut self) {
        let until = self.cx.after(rest_interval(&self.cx.settings));
        let is_quiet =
            self.cx.now >= self.rest.active_at.saturating_add(self.cx.settings.heartbeat * QUIET_HEARTBEATS);
        self.cx.rests_until =
            (is_quiet && self.peers.allows_rest(&self.cx) && !self.has_timed_work()).then_some(until);
        if self.cx.is_resting() {
            self.set_periodic_timers(until);
            self.cx.timers.sort();
        }
    }

    /// Returns whether the heartbeat is left for the end of its round.
    pub(super) fn collect_heartbeat(&mut self, link: LinkId, number: u64) -> bool {
        let is_idle = self.cx.is_resting() && matches!(Beat::from_wire(number), Beat::Sessions(_));
        let rounds = Rounds::within(self.cx.settings.suspend_after).filter(|_| is_idle);
        let Some(left) = rounds.and_then(|rounds| rounds.until_end(self.cx.unix)) else { return false };
        if self.rest.heartbeats.is_empty() {
            self.cx.timers.set(self.cx.after(left), Timer::CollectedHeartbeats);
        }
        self.rest.heartbeats.insert(link, number);
        true
    }

    pub(super) fn handle_collected_heartbeats(&mut self) {
        for (link, number) in std::mem::take(&mut self.rest.heartbeats).iter() {
            self.handle_heartbeat(*link, *number, &[]);
        }
    }

    /// The part of the time since `previous` for which a node that does not rest would have been without input too.
    pub(super) fn gap_since(&self, previous: Duration) -> Duration {
        let last_tick = self.cx.rests_until.unwrap_or_default().saturating_sub(self.cx.settings.heartbeat);
        self.cx.now.saturating_sub(previous.max(last_tick))
    }

    /// Whether the periodic timers have work that would be late after a rest.
    fn has_timed_work(&self) -> bool {
        let rest_ends = self.cx.unix_ms().saturating_add(millis(rest_interval(&self.cx.settings)));
        self.is_waiting()
            || self.cx.outbox.is_persisting()
            || self.detector.misses_an_owner
            || self.registers.sweep.is_urgent
            || self.store.ttl_timers.len() > 0
            || self.registers.table.leases.next_deadline().is_some_and(|deadline| deadline <= rest_ends)
    }

    fn set_periodic_timers(&mut self, at: Duration) {
        self.cx.timers.set(at, Timer::Ping);
        self.cx.timers.set(at, Timer::Housekeeping);
        if self.cx.me.seat.is_some() {
            self.cx.timers.set(at, Timer::CheckLeases);
        }
    }
}
