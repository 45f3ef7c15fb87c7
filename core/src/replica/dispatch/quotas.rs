//! The exchange of quotas. Every seat stores everything, so the smallest quota applies to all.

use super::findings::settings;
use crate::replica::Replica;
use crate::settings::millis;
use crate::transport::LinkId;
use crate::types::{Capacity, Limits, Severity};
use crate::wire::versions::HAS_LIMITS;
use crate::wire::{Claim, Message, Quota};

/// Quotas are announced when they change, and again after this many heartbeats in case that was lost.
const REPEAT: u64 = 8;

/// What a seat knows of the quota of one opening of a store.
#[derive(Clone)]
pub(in crate::replica) struct KnownQuota {
    pub(super) claim: Claim,
    /// The quota in force.
    pub(super) bytes: u64,
    /// Applies while the store is not linked, so that a seat that a full disk has stopped does not block the others.
    highest: u64,
    /// Whether the store is this one, or linked to it.
    pub(super) is_up: bool,
    /// What the store itself has last announced.
    pub(super) limits: Option<Limits>,
}

impl Replica {
    /// Sets or changes the store's [quota](crate::Builder::quota) in bytes. A replica without one still respects the
    /// quotas of other seats.
    pub fn set_quota(&mut self, bytes: u64) {
        if let Some(claim) = self.cx.me.claim() {
            self.merge_quotas(claim, &[Quota { claim, bytes }]);
        }
    }

    /// Sets the quota to the configured or default one, but at most to the capacity, and announces why.
    pub(crate) fn set_limits(
        &mut self,
        configured_quota: Option<u64>,
        default_quota: u64,
        capacity: Option<Capacity>,
        problems: &[String],
    ) {
        let wanted = configured_quota.unwrap_or(default_quota);
        let capacity = capacity.filter(|capacity| capacity.bytes() <= wanted);
        self.set_quota(capacity.map_or(wanted, Capacity::bytes).max(1));
        let Some(own) = self.known_quota(self.cx.me.claim()) else { return };
        let settings = settings::values(&self.cx.settings);
        let limits = Some(Limits { configured_quota, capacity, settings, problems: problems.to_vec() });
        if self.quotas[own].limits != limits {
            self.quotas[own].limits = limits;
            self.announce_quotas();
        }
    }

    /// The index of a store's entry in `quotas`.
    fn known_quota(&self, claim: Option<Claim>) -> Option<usize> {
        self.quotas.iter().position(|known| Some(known.claim) == claim)
    }

    pub(super) fn handle_limits(&mut self, link: LinkId, limits: Limits) {
        if let Some(sender) = self.known_quota(self.peers.hello(link).and_then(|hello| hello.claim)) {
            self.quotas[sender].limits = Some(limits);
        }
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
        if ticks.is_multiple_of(16 * REPEAT) {
            for found in self.findings().iter().filter(|found| found.severity == Severity::Problem) {
                tracing::warn!("{}", found.text);
            }
        }
    }

    fn announce_quotas(&mut self) {
        self.peers.seat_links().into_iter().for_each(|link| self.send_quotas(link));
    }

    /// Includes the quotas of other stores, which the peer needs if they are down.
    pub(super) fn send_quotas(&mut self, link: LinkId) {
        if !self.quotas.is_empty() {
            let (mut quotas, size) = (Vec::new(), self.registers.records().size.used());
            for &KnownQuota { claim, bytes, highest, .. } in &self.quotas {
                quotas.push(Quota {
                    claim,
                    bytes: if claim.store == self.cx.me.store { bytes } else { highest },
                });
            }
            self.cx.outbox.send(&[link], &Message::Quotas { quotas, size });
        }
        if self.peers.speaks(link, HAS_LIMITS)
            && let Some(own) = self.known_quota(self.cx.me.claim())
            && let Some(limits) = self.quotas[own].limits.clone()
        {
            self.cx.outbox.send(&[link], &Message::Limits { limits: Box::new(limits) });
            self.peers.send_paths(&mut self.cx, link);
        }
    }

    pub(super) fn handle_quotas(&mut self, link: LinkId, quotas: &[Quota], theirs: u64) {
        let Some(sender) = self.cx.me.seat.and(self.peers.hello(link)).and_then(|hello| hello.claim) else {
            return;
        };
        self.merge_quotas(sender, quotas);
        if self.peers.electorate().voter(sender.seat) == Some(link) {
            let size = &mut self.registers.table.records.size;
            let is_behind = !self.catch_up.has_caught_up(sender.store, 1) || self.catch_up.missed() > 0;
            size.expected =
                if is_behind && theirs.saturating_sub(size.used()) > size.quota / 8 { theirs } else { 0 };
        }
    }

    fn merge_quotas(&mut self, sender: Claim, quotas: &[Quota]) {
        let mut has_news = false;
        for &Quota { claim, bytes } in quotas {
            let new = KnownQuota { claim, bytes, highest: bytes, is_up: false, limits: None };
            match self.quotas.iter_mut().find(|known| known.claim.store == claim.store) {
                Some(known) if known.claim.opening < claim.opening => *known = new,
                Some(known) if known.claim != claim => continue,
                Some(known) if claim == sender && known.bytes != bytes => {
                    (known.bytes, known.highest) = (bytes, known.highest.max(bytes));
                }
                Some(known) if known.highest < bytes => known.highest = bytes,
                None if claim == sender || self.membership.holds(self.cx.rules, claim.seat, claim.store) => {
                    self.quotas.push(new);
                }
                _ => continue,
            }
            has_news = true;
        }
        if has_news {
            self.review_quotas();
            self.announce_quotas();
        }
    }

    /// Applies the quotas of the roster's stores. Those of other linked stores are kept, since they may get a seat.
    pub(super) fn review_quotas(&mut self) {
        let (cx, peers, links, mut smallest) = (&self.cx, &self.peers, self.peers.seat_links(), u64::MAX);
        self.quotas.retain_mut(|KnownQuota { claim, bytes, highest, is_up, .. }| {
            let is_own = claim.store == cx.me.store;
            let is_linked =
                links.iter().any(|link| peers.hello(*link).is_some_and(|hello| hello.claim == Some(*claim)));
            *is_up = is_own || is_linked;
            if !*is_up {
                *bytes = *highest;
            }
            let counts = is_own || self.membership.holds(cx.rules, claim.seat, claim.store);
            if counts {
                smallest = smallest.min(*bytes);
            }
            counts || is_linked
        });
        let size = &mut self.registers.table.records.size;
        size.quota = smallest;
        if peers.electorate().voters().is_empty() {
            size.expected = 0;
        }
    }
}
