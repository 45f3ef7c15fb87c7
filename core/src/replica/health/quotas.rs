//! The exchange of quotas. Every seat stores everything, so the cluster's quota is the lower of two sizes:
//!
//! * the smallest of the seats' highest quotas, so that each seat can catch up once it has its space back;
//! * the most for which a quorum has room now, so that writes are refused before full disks end the quorum.

use std::time::Duration;

use super::findings::{Reporter, settings};
use super::known::{KnownQuota, Quotas};
use crate::replica::durability::{CatchUp, Stall};
use crate::replica::peers::{Membership, Peers};
use crate::replica::policy::size::Size;
use crate::replica::runtime::Context;
use crate::settings::millis;
use crate::transport::LinkId;
use crate::types::{Capacity, Limits, MIN_QUOTA, Release, Severity};
use crate::wire::{Claim, Message, Quota};

/// Quotas are announced when they change, and again after this many heartbeats in case that was lost.
const REPEAT: u64 = 8;

impl Quotas {
    /// The release that a store has announced in this opening.
    pub(crate) fn release_of(&self, claim: Claim) -> Option<Release> {
        self.0[self.position(Some(claim))?].limits.as_ref().and_then(settings::release)
    }
}

/// See the [module](self).
pub(crate) struct QuotaHandler<'a> {
    pub(crate) cx: &'a mut Context,
    pub(crate) quotas: &'a mut Quotas,
    pub(crate) size: &'a mut Size,
    pub(crate) peers: &'a Peers,
    pub(crate) membership: &'a Membership,
    pub(crate) catch_up: &'a CatchUp,
    pub(crate) stall: &'a Stall,
}

impl QuotaHandler<'_> {
    pub(crate) fn set_quota(&mut self, bytes: u64) {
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
        highest: Option<u64>,
    ) {
        let Some(claim) = self.cx.me.claim() else { return };
        let wanted = configured_quota.unwrap_or(default_quota);
        let capacity = capacity.filter(|capacity| capacity.bytes() <= wanted);
        let bytes = capacity.map_or(wanted, Capacity::bytes).max(1);
        let before = self.quotas.of(self.cx.me.claim());
        self.merge_quotas(claim, &[Quota { claim, bytes: highest.unwrap_or(bytes) }, Quota { claim, bytes }]);
        let Some(own) = self.quotas.position(Some(claim)) else { return };
        let known = &mut self.quotas.0[own].limits;
        if known.as_ref().is_none_or(|limits| limits.capacity != capacity) {
            let settings = settings::values(&self.cx.settings);
            let problems = known.take().map(|limits| limits.problems).unwrap_or_default();
            *known = Some(Limits { configured_quota, capacity, settings, problems });
            self.announce_quotas();
        }
        if before > Some(bytes) {
            self.log_problems();
        }
    }

    /// Announces what the host reports. Unlike the quota, this can change while a batch waits for the disk.
    pub(crate) fn set_problems(&mut self, problems: Vec<String>) {
        if let Some(own) = self.quotas.position(self.cx.me.claim())
            && let Some(limits) = &mut self.quotas.0[own].limits
        {
            limits.problems = problems;
            self.announce_quotas();
        }
    }

    pub(crate) fn handle_limits(&mut self, link: LinkId, limits: Limits) {
        if let Some(sender) = self.quotas.position(self.peers.hello(link).and_then(|hello| hello.claim)) {
            let (known, release) = (&mut self.quotas.0[sender], settings::release(&limits));
            if known.limits.replace(limits).is_none()
                && let Some(release) = release.filter(|release| *release != Release::OWN)
            {
                tracing::info!("{} runs release {release}, and this seat {}", known.claim.seat, Release::OWN);
            }
        }
    }

    /// The longest session grace above this seat's that a seat or a linked store has announced. It includes the time
    /// for which that store still acknowledges heartbeats of its last epoch.
    pub(crate) fn longer_grace(&self) -> Option<Duration> {
        let announced =
            self.quotas.0.iter().filter_map(|known| settings::Announced::read(known.limits.as_ref()?));
        let longer = announced.filter(|store| store.session_grace > self.cx.settings.session_grace);
        let overlap = |store: &settings::Announced| store.session_grace.saturating_sub(store.suspend_after);
        longer.map(|store| store.session_grace.saturating_add(overlap(&store))).max()
    }

    /// Sends an observer the settings that it may adopt.
    pub(crate) fn send_settings(&mut self, link: LinkId) {
        if let Some(own) = self.quotas.position(self.cx.me.claim())
            && let Some(limits) = &self.quotas.0[own].limits
        {
            let limits = Limits { settings: limits.settings.clone(), ..Limits::default() };
            self.cx.outbox.send(&[link], &Message::Limits { limits: Box::new(limits) });
        }
    }

    pub(crate) fn tick_quotas(&mut self) {
        // Seats may have lost or regained their votes.
        self.apply_quota();
        let ticks = millis(self.cx.now) / millis(self.cx.settings.heartbeat).max(1);
        if ticks.is_multiple_of(REPEAT) {
            self.announce_quotas();
        }
        let size = &mut *self.size;
        if size.expected > 0
            && !self.catch_up.is_busy()
            && self.quotas.0.iter().any(|quota| self.catch_up.has_caught_up(quota.claim.store, 1))
        {
            size.expected = 0;
        }
        if ticks.is_multiple_of(16 * REPEAT) {
            self.log_problems();
        }
    }

    fn log_problems(&self) {
        let Self { cx, quotas, size, peers, membership, .. } = self;
        for found in (Reporter { cx, quotas, size, peers, membership })
            .findings()
            .iter()
            .filter(|found| found.severity == Severity::Problem)
        {
            tracing::warn!("{}", found.text);
        }
    }

    fn announce_quotas(&mut self) {
        self.peers.seat_links().into_iter().for_each(|link| self.send_quotas(link));
    }

    /// Includes the quotas of other stores, which the peer needs if they are down.
    pub(crate) fn send_quotas(&mut self, link: LinkId) {
        if !self.quotas.0.is_empty() {
            let (mut quotas, size) = (Vec::new(), self.size.used());
            for &KnownQuota { claim, bytes, highest, .. } in &self.quotas.0 {
                quotas.push(Quota { claim, bytes: highest });
                if claim.store == self.cx.me.store && bytes < highest {
                    quotas.push(Quota { claim, bytes });
                }
            }
            self.cx.outbox.send(&[link], &Message::Quotas { quotas, size });
        }
        if let Some(own) = self.quotas.position(self.cx.me.claim())
            && let Some(limits) = self.quotas.0[own].limits.clone()
        {
            self.cx.outbox.send(&[link], &Message::Limits { limits: Box::new(limits) });
            self.peers.send_paths(self.cx, link);
        }
    }

    pub(crate) fn handle_quotas(&mut self, link: LinkId, quotas: &[Quota], theirs: u64) {
        let Some(sender) = self.cx.me.seat.and(self.peers.hello(link)).and_then(|hello| hello.claim) else {
            return;
        };
        self.merge_quotas(sender, quotas);
        if self.peers.electorate().voter(sender.seat) == Some(link) {
            let size = &mut *self.size;
            let is_behind = !self.catch_up.has_caught_up(sender.store, 1) || self.catch_up.missed() > 0;
            size.expected =
                if is_behind && theirs.saturating_sub(size.used()) > size.quota / 8 { theirs } else { 0 };
        }
    }

    /// Only the sender can lower its quota. Of its entries, the last is the current one.
    fn merge_quotas(&mut self, sender: Claim, quotas: &[Quota]) {
        let (own, mut has_news) = (self.quotas.of(self.cx.me.claim()), false);
        for &Quota { claim, bytes } in quotas {
            let new =
                KnownQuota { claim, bytes, highest: bytes, is_member: false, is_up: false, limits: None };
            match self.quotas.0.iter_mut().find(|known| known.claim.store == claim.store) {
                Some(known) if known.claim.opening < claim.opening => *known = new,
                Some(known) if known.claim == claim => {
                    if claim == sender {
                        known.bytes = bytes;
                    }
                    if bytes <= known.highest {
                        continue;
                    }
                    known.highest = bytes;
                }
                None if claim == sender || self.membership.holds(self.cx.rules, claim.seat, claim.store) => {
                    self.quotas.0.push(new);
                }
                _ => continue,
            }
            has_news = true;
        }
        self.review_quotas();
        if has_news || own != self.quotas.of(self.cx.me.claim()) {
            self.announce_quotas();
        }
    }

    /// Applies the quotas of the roster's stores. Those of other linked stores are kept, since they may get a seat.
    pub(crate) fn review_quotas(&mut self) {
        let (cx, peers, links) = (&*self.cx, self.peers, self.peers.seat_links());
        self.quotas.0.retain_mut(|KnownQuota { claim, bytes, highest, is_member, is_up, .. }| {
            let is_linked =
                links.iter().any(|link| peers.hello(*link).is_some_and(|hello| hello.claim == Some(*claim)));
            *is_up = claim.store == cx.me.store || is_linked;
            if !*is_up {
                *bytes = *highest;
            }
            *is_member = self.membership.holds(cx.rules, claim.seat, claim.store);
            *is_member || *is_up
        });
        if peers.electorate().voters().is_empty() {
            self.size.expected = 0;
        }
        self.apply_quota();
    }

    /// Computes the cluster's quota, as the [module](self) describes.
    fn apply_quota(&mut self) {
        let mut quota = u64::MAX;
        for known in
            self.quotas.0.iter().filter(|known| known.is_member || known.claim.store == self.cx.me.store)
        {
            // A storage can report less than the lowest setting. One such seat must not stop all writes.
            if known.highest >= MIN_QUOTA {
                quota = quota.min(known.highest);
            }
            if known.is_up && known.bytes < quota && !self.quorum_holds_more_than(known.bytes) {
                quota = known.bytes;
            }
        }
        self.size.quota = quota;
    }

    /// Whether a quorum of linked seats can vote and has room for more. A seat that announces no quota has room.
    fn quorum_holds_more_than(&self, bytes: u64) -> bool {
        let has_room =
            |claim| self.quotas.position(claim).is_none_or(|known| self.quotas.0[known].bytes > bytes);
        let (me, electorate) = (&self.cx.me, self.peers.electorate());
        let mut seats =
            usize::from(self.membership.is_member(me) && !self.stall.is_stalled() && has_room(me.claim()));
        for &link in electorate.voter_links() {
            let claim = self.peers.hello(link).and_then(|hello| hello.claim);
            seats += usize::from(!self.peers.abstains(link) && has_room(claim));
        }
        seats >= electorate.quorum()
    }
}
