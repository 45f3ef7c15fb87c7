//! The time that counts towards a TTL, and the timers that seats take from one another.
//!
//! A store asks once on each link. If a page is lost, it keeps its own timers, which are only later.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::liveness::expiry;
use crate::transport::LinkId;
use crate::types::SessionId;
use crate::wire::{Message, TtlTimer};

impl Replica {
    /// Counts the time since the previous input, except for an outage, in which clients may have had no way to renew.
    /// Linked seats whose disks are full or hang are an outage too.
    pub(super) fn count_towards_ttls(&mut self, elapsed: Duration, was_paused: bool) {
        let timers = &mut self.store.ttl_timers;
        if !self.cx.rules.restart_ttl_timers() {
            timers.count(elapsed);
        } else if timers.len() == 0 || self.peers.has_voting_quorum(&self.cx, &self.membership) {
            // One check interval counts, or a seat that is paused between any two checks would expire nothing.
            let counted = if was_paused { self.cx.settings.look_every() } else { elapsed };
            debug_assert!(counted <= elapsed, "a session could expire early");
            timers.count(counted);
        }
    }

    pub(super) fn ask_for_timers(&mut self, link: LinkId, after: Option<SessionId>) {
        if self.registers.table.leases.has_ttl_sessions() {
            self.cx.outbox.send(&[link], &Message::AskTimers { after });
        }
    }

    pub(super) fn send_timers(&mut self, link: LinkId, after: Option<SessionId>) {
        let page = self.store.ttl_timers.page(&self.cx.settings, after);
        self.cx.outbox.send(&[link], &page);
    }

    pub(super) fn adopt_timers(&mut self, link: LinkId, clock: u64, timers: &[TtlTimer]) {
        for timer in timers {
            expiry::adopt(&self.cx, &mut self.store.ttl_timers, self.registers.records(), clock, timer);
        }
        if let Some(last) = timers.last() {
            self.ask_for_timers(link, Some(last.session));
        }
    }
}
