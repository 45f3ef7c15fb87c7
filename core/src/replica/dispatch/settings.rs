//! The settings that observers take from seats, and the longer grace that a seat waits for.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::runtime::Adopted;
use crate::transport::LinkId;
use crate::types::Limits;

impl Replica {
    /// Treats the node's session times as its user's choice, even if they are the defaults.
    pub(crate) fn keep_session_times(&mut self) {
        self.adoption.takes_times = false;
    }

    pub(crate) fn adopted(&self) -> Option<Adopted> {
        self.adoption.adopted(self.sessions.shortest_report())
    }

    pub(super) fn handle_limits(&mut self, link: LinkId, limits: Limits) {
        if self.cx.me.seat.is_some() {
            return self.quota_handler().handle_limits(link, limits);
        }
        self.adoption.record(link, &limits);
        self.adopt_settings();
    }

    /// Longer times are followed only once a seat has announced its settings, which release 0.1.1 does not do.
    pub(super) fn adopt_settings(&mut self) {
        self.adoption.review(&mut self.cx, self.peers.electorate().claimant_links());
        if self.adoption.follows_times() {
            self.sessions.follow_seats();
        }
    }

    /// Suspects nobody before `grace` has passed, if an owner may rely on that instead of this seat's own.
    pub(super) fn outwait_grace(&mut self, grace: Duration) {
        let longer_by = grace.saturating_sub(self.cx.settings.session_grace);
        if !longer_by.is_zero() {
            self.store.keep_grace(self.cx.now, grace);
            self.detector.count_from(self.cx.after(longer_by));
        }
    }
}
