//! How old a device's copy of a room is, and the last catch-up before a new room starts from it.
//!
//! Both advance only when the seating requests a report, so nodes outside rooms do neither.

use std::time::Duration;

use super::RoomHandler;
use crate::replica::durability::CatchUp;
use crate::replica::reconfig::bootstrap;
use crate::settings::millis;
use crate::sorted::Map;
use crate::timer::Moment;
use crate::transport::LinkId;
use crate::types::Gathered;
use crate::wire::Message;

/// See the [module](self). Times are milliseconds since 1970 on this device's clock.
#[derive(Clone, Default)]
pub(crate) struct Freshness {
    /// When this node's data was last known to be current.
    current_at: Option<u64>,
    /// The next such moment, once a quorum has answered later pings. A link that is merely up may predate a sleep.
    candidate: Option<Moment>,
    /// The links from which the current recovery has begun to pull, and when their stores were last current.
    sources: Map<LinkId, Option<u64>>,
    /// Whether a recovery has begun. Its pulls may outlast it.
    pulls_from_standbys: bool,
}

impl Freshness {
    /// Whether a message answers a recovery's pull. These report only decisions, so the sender needs no seat.
    pub(crate) fn is_gathered(&self, catch_up: &CatchUp, link: LinkId, message: &Message) -> bool {
        use Message::{Chosen, RevisedPage, Stale};
        self.pulls_from_standbys
            && catch_up.is_pulling(link)
            && matches!(message, RevisedPage { .. } | Chosen { .. } | Stale { .. })
    }
}

impl RoomHandler<'_> {
    pub(super) fn current_at(&self) -> Option<u64> {
        self.freshness.current_at.max(self.store.current_at())
    }

    /// Advances [`current_at`](Self::current_at) while this store keeps up with a quorum.
    pub(super) fn check_freshness(&mut self) {
        let now = Moment { steady: self.cx.now, unix: self.cx.unix };
        let candidate = *self.freshness.candidate.get_or_insert(now);
        let electorate = self.peers.electorate();
        let others =
            electorate.voter_links().iter().filter(|link| self.keeps_up(**link, candidate.steady)).count();
        let votes = electorate.may_vote() && self.membership.is_member(&self.cx.me);
        if self.store.has_copy() && others + usize::from(votes) >= electorate.quorum() {
            (self.freshness.current_at, self.freshness.candidate) = (Some(millis(candidate.unix)), Some(now));
            self.store.record_current(now.steady, millis(candidate.unix));
        }
    }

    /// Whether a voter has answered a ping sent after `since`, and this store has all that it has announced.
    fn keeps_up(&self, link: LinkId, since: Duration) -> bool {
        let claim = self.peers.hello(link).and_then(|hello| hello.claim);
        claim.is_some_and(|claim| self.catch_up.is_level_with(link, claim.store))
            && self.cx.outbox.has_arrived(link, since)
            && !self.peers.abstains(link)
    }

    /// Pulls once from every linked store. That includes standbys, which may have outlived all seats.
    pub(super) fn gather(&mut self, is_recovering: bool) -> Gathered {
        let mut gathered = Gathered::default();
        if !is_recovering {
            self.freshness.sources = Map::new();
            return gathered;
        }
        self.freshness.pulls_from_standbys = true;
        gathered.changes = self.registers.table.journal.last_change();
        for link in self.peers.seat_links() {
            let Some((peer, claim)) = self.peers.hello(link).and_then(|peer| Some((peer, peer.claim?)))
            else {
                continue;
            };
            gathered.linked += 1;
            let pulled =
                self.freshness.sources.get(&link).copied().filter(|_| !self.catch_up.is_pulling(link));
            // A store without a cluster ID has no data.
            if pulled.is_some() || peer.cluster_id.is_none() {
                gathered.merged += 1;
                self.freshness.current_at = self.freshness.current_at.max(pulled.flatten());
            } else if peer.cluster_id == self.membership.cluster_id()
                && !bootstrap::is_far_behind(self.membership, peer)
            {
                self.freshness.sources.entry(link).or_default();
                self.catch_up.pull_if_behind(self.cx, self.store, link, claim, u64::MAX);
            }
        }
        gathered
    }

    /// Precedes the reply to a pull.
    pub(crate) fn send_copy_age(&mut self, link: LinkId) {
        if let Some(at) = self.current_at() {
            let age = self.cx.unix_ms().saturating_sub(at);
            self.cx.outbox.send(&[link], &Message::CopyAge { age });
        }
    }

    pub(crate) fn record_copy_age(&mut self, link: LinkId, age: u64) {
        if let Some(current_at) = self.freshness.sources.get_mut(&link) {
            *current_at = self.cx.unix_ms().checked_sub(age);
        }
    }
}
