//! When this node sends heartbeats, and to whom. Safety does not depend on it.

use std::time::Duration;

use crate::replica::peers::Electorate;
use crate::replica::runtime::Context;
use crate::replica::time::Rounds;
use crate::replica::time::constants::schedule::{IDLE_FOR, MAX_INTERVAL, NEW_FOR};
use crate::sorted::{Gather, Map};
use crate::transport::LinkId;
use crate::types::Epoch;

/// The number of heartbeats per `suspend_after`.
const PER_TIMEOUT: u32 = 3;

/// The same after the epoch has changed. A quorum of other seats may be much further away.
const PER_TIMEOUT_IN_NEW_EPOCH: u32 = 10;

#[derive(Clone, Default)]
pub(super) struct Schedule {
    in_use_until: Duration,
    /// The latest epoch of any acknowledgement.
    epoch: Option<Epoch>,
    is_new_until: Duration,
    /// When each link last brought an acknowledgement.
    replied: Map<LinkId, Duration>,
}

impl Schedule {
    /// Records that a session is open.
    pub(super) fn record_use(&mut self, cx: &Context) {
        self.in_use_until = cx.after(IDLE_FOR);
    }

    /// Whether a session was open recently, and heartbeats have not stopped since.
    pub(super) fn is_in_use(&self, now: Duration) -> bool {
        now < self.in_use_until
    }

    pub(super) fn stop(&mut self) {
        self.in_use_until = Duration::ZERO;
    }

    pub(super) fn record_epoch(&mut self, cx: &Context, epoch: Epoch) {
        if self.epoch.is_some_and(|known| known < epoch) {
            self.is_new_until = cx.after(NEW_FOR);
        }
        self.epoch = self.epoch.max(Some(epoch));
    }

    pub(super) fn interval(&self, cx: &Context, suspend_after: Duration) -> Duration {
        if let Some(rounds) = Rounds::within(suspend_after).filter(|_| cx.is_resting()) {
            return rounds.until_next(cx.unix);
        }
        let count = if cx.now < self.is_new_until { PER_TIMEOUT_IN_NEW_EPOCH } else { PER_TIMEOUT };
        (suspend_after / count).min(MAX_INTERVAL)
    }

    pub(super) fn record_reply(&mut self, now: Duration, link: LinkId) {
        self.replied.insert(link, now);
    }

    pub(super) fn link_lost(&mut self, link: LinkId) {
        self.replied.remove(&link);
    }

    /// The seats, and stores that have just lost their seats but still reply.
    pub(super) fn recipients(
        &self,
        now: Duration,
        electorate: &Electorate,
        suspend_after: Duration,
    ) -> Vec<LinkId> {
        let seats = electorate.claimant_links();
        let recent = self.replied.iter().filter(|(_, at)| now.saturating_sub(**at) < suspend_after);
        seats
            .iter()
            .chain(recent.map(|(link, _)| link).filter(|link| !seats.contains(link)))
            .copied()
            .gather()
    }
}
