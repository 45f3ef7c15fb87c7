//! The exchange of quotas. Every seat stores everything, so the smallest quota applies to all.

use crate::replica::Replica;
use crate::settings::millis;
use crate::transport::LinkId;
use crate::wire::{Message, Quota};

/// Quotas are announced when they change, and again after this many heartbeats in case that was lost.
const REPEAT: u64 = 8;

impl Replica {
    /// Sets the store's [quota](crate::Builder::quota) in bytes. Call it before the first input. A replica without one
    /// still respects the quotas of other seats.
    pub fn set_quota(&mut self, bytes: u64) {
        self.quotas = self.cx.me.claim().map_or(Vec::new(), |claim| vec![Quota { claim, bytes }]);
        self.review_quotas();
    }

    pub(super) fn tick_quotas(&mut self) {
        let ticks = millis(self.cx.now) / millis(self.cx.settings.heartbeat).max(1);
        if ticks.is_multiple_of(REPEAT) {
            self.announce_quotas();
        }
        let size = &mut self.registers.table.records.size;
        if size.expected > 0
            && !self.catch_up.is_busy()
            && self.quotas.iter().any(|quota| self.catch_up.has_caught_up(quota.claim.store, 1))
        {
            size.expected = 0;
        }
        if ticks.is_multiple_of(16 * REPEAT)
            && size.free() < size.quota / 16
            && let Some(Quota { claim, bytes }) = self.quotas.iter().find(|quota| quota.bytes == size.quota)
        {
            tracing::warn!(
                "the store takes {} bytes, and the quota of {} is {bytes}",
                size.used(),
                claim.seat
            );
        }
    }

    fn announce_quotas(&mut self) {
        self.peers.seat_links().into_iter().for_each(|link| self.send_quotas(link));
    }

    /// Includes the quotas of other stores, which the peer needs if they are down.
    pub(super) fn send_quotas(&mut self, link: LinkId) {
        if !self.quotas.is_empty() && !self.cx.lacks_quotas(link) {
            let (quotas, size) = (self.quotas.clone(), self.registers.records().size.used());
            self.cx.outbox.send(&[link], &Message::Quotas { quotas, size });
        }
    }

    pub(super) fn handle_quotas(&mut self, link: LinkId, quotas: &[Quota], theirs: u64) {
        let Some(sender) = self.cx.me.seat.and(self.peers.hello(link)).and_then(|hello| hello.claim) else {
            return;
        };
        let mut has_news = false;
        for quota @ Quota { claim, .. } in quotas {
            match self.quotas.iter_mut().find(|known| known.claim.store == claim.store) {
                Some(known) if known.claim.opening < claim.opening => *known = *quota,
                None if *claim == sender || self.membership.holds(self.cx.rules, claim.seat, claim.store) => {
                    self.quotas.push(*quota);
                }
                _ => continue,
            }
            has_news = true;
        }
        if has_news {
            self.review_quotas();
            self.announce_quotas();
        }
        if self.peers.electorate().voter(sender.seat) == Some(link) {
            let size = &mut self.registers.table.records.size;
            let is_behind = !self.catch_up.has_caught_up(sender.store, 1) || self.catch_up.missed() > 0;
            size.expected =
                if is_behind && theirs.saturating_sub(size.used()) > size.quota / 8 { theirs } else { 0 };
        }
    }

    /// Applies the quotas of the roster's stores. Those of other linked stores are kept, since they may get a seat.
    pub(super) fn review_quotas(&mut self) {
        let (cx, peers, links, mut smallest) = (&self.cx, &self.peers, self.peers.seat_links(), u64::MAX);
        self.quotas.retain(|Quota { claim, bytes }| {
            let counts =
                claim.store == cx.me.store || self.membership.holds(cx.rules, claim.seat, claim.store);
            if counts {
                smallest = smallest.min(*bytes);
            }
            counts
                || links
                    .iter()
                    .any(|link| peers.hello(*link).is_some_and(|hello| hello.claim == Some(*claim)))
        });
        let size = &mut self.registers.table.records.size;
        size.quota = smallest;
        if peers.electorate().voters().is_empty() {
            size.expected = 0;
        }
    }
}
