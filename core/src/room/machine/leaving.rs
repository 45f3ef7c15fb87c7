//! The decisions of a device that leaves.

use super::{Action, Decision, Machine, Node};
use crate::room::{Millis, seats};
use crate::types::{NextRoster, Status, StoreId, StoreStatus};

/// How long a device waits for one that may not exist, such as a successor among the observers.
const GRACE: Millis = 3_000;

/// How long it waits for one whose link has just closed, because either of them has slept or is reloading.
const RECONNECT: Millis = 6_000;

/// How long the last device stays after the others, because a standby that leaves needs an answer from a seat.
const LINGER: Millis = 1_000;

/// How long a hand-over may make no progress, and how long it may take. The store then keeps what it has.
const STALLED: Millis = 10_000;
const LONGEST: Millis = 60_000;

/// Replaces [`STALLED`] once a room that shrinks has one seat, because giving up would stop it.
const STALLED_ALONE: Millis = 30_000;

fn finish_if(is_done: bool) -> Option<Decision> {
    is_done.then_some(Decision::Act(Action::Finish))
}

impl Machine {
    pub(super) fn is_out_of_time(&mut self, own: &StoreStatus) -> bool {
        let copied = own.status.seats.iter().filter_map(|of| of.copied).sum();
        if copied > std::mem::replace(&mut self.departure.copied, copied) {
            self.departure.progress_at = self.host.now;
        }
        self.has_waited(self.stall_limit(own)) || self.host.now >= self.departure.started_at + LONGEST
    }

    fn stall_limit(&self, own: &StoreStatus) -> Millis {
        let is_needed = self.policy.shrink && own.status.cluster_size == 1 && self.given.is_some();
        if is_needed { STALLED_ALONE } else { STALLED }
    }

    fn has_waited(&self, time: Millis) -> bool {
        self.host.now >= self.departure.progress_at + time
    }

    fn is_within(&self, time: Millis, of: Option<Millis>) -> bool {
        of.is_some_and(|at| self.host.now < at + time)
    }

    /// For a store that holds a seat.
    pub(super) fn hand_over(&mut self, own: &StoreStatus) -> Option<Decision> {
        let (status, shrink) = (&own.status, self.policy.shrink);
        if !own.is_settled && self.is_within(self.stall_limit(own), self.changed_at) {
            return None;
        }
        if !status.quorum {
            // After a reload, the links may not be up yet.
            let is_new = self.is_within(GRACE, self.started_at) || self.is_within(RECONNECT, self.linked_at);
            return finish_if(!(shrink && is_new || self.has_just_resumed()));
        }
        let has_standby = seats::standbys(status).next().is_some();
        // A dead device stays listed until its link times out, so a successor must have answered since `leave()`.
        let alive = |store: Option<StoreId>| store.filter(|store| own.is_responsive(*store));
        let is_patient = !self.has_waited(GRACE);
        let eligible = |store| store != own.store && (is_patient || own.is_responsive(store));
        let heir = seats::standbys(status)
            .find_map(|of| of.store.filter(|store| of.has_copied() && eligible(*store)));
        let next = match (status.cluster_size, heir) {
            (1, _) if !shrink && seats::can_grow(status) => seats::grown(status)?,
            // The guest copies the last writes, so that it can recover them.
            (1, Some(_)) if !shrink => return finish_if(self.has_waited(2 * self.policy.heartbeat)),
            // Only the store in seat 1 can take over without restarting.
            (2.., _) if shrink && self.host.is_offline => {
                NextRoster::shrunk(status, alive(status.seats.first()?.store)?)?
            }
            (_, Some(_)) if self.host.is_offline => return None,
            (_, Some(_)) => NextRoster::exchanged(status, own.store, alive(heir)?),
            (2.., None) if shrink && !(has_standby && is_patient) => {
                NextRoster::shrunk(status, alive(seats::senior(status, &eligible))?)?
            }
            _ => return finish_if(!has_standby && !self.expects_standby(status)),
        };
        self.propose(status, Some(next))
    }

    /// Whether the store came with its seat, from a reload or another tab, and may have yet to reach a successor.
    fn has_just_resumed(&self) -> bool {
        self.policy.replace_after.is_some() && self.is_within(GRACE, self.resumed_at)
    }

    fn expects_standby(&self, status: &Status) -> bool {
        // Each of the other seats' devices has an observer too.
        let has_guests = status.observers.saturating_sub(self.host.spectators) as usize >= status.up();
        if status.cluster_size > 1 {
            return has_guests && self.policy.replace_after.is_some() && !self.has_waited(GRACE)
                || self.has_just_resumed();
        }
        if !self.policy.shrink {
            return false;
        }
        if has_guests && !self.has_waited(GRACE) {
            return true;
        }
        if !has_guests && self.company.has_left() {
            // A node that has restarted may have yet to meet the devices that had no store.
            return self.is_within(LINGER, self.company.left_at) || self.is_within(GRACE, self.started_at);
        }
        // If the room has just shrunk or this tab has reloaded, the other devices have yet to connect again.
        let is_recent = if has_guests {
            self.is_within(STALLED_ALONE, self.changed_at) || self.is_within(STALLED, self.started_at)
        } else {
            self.is_within(GRACE, self.started_at)
        };
        is_recent || self.is_within(RECONNECT, self.linked_at)
    }

    /// For a store without a seat. A room that shrinks may be about to depend on it, so the device stops its node,
    /// which no acceptor counts from then on, and checks through an observer that no roster has seated it.
    pub(super) fn withdraw(&mut self, own: &StoreStatus, remote: Option<&Status>) -> Option<Decision> {
        if self.node != Node::Observer {
            let is_candidate = self.node == Node::Linked && own.status.up() > 0;
            let checks = self.policy.shrink && is_candidate && !self.host.is_offline;
            return Some(Decision::Act(if checks { Action::Observe } else { Action::Finish }));
        }
        let unlisted = remote.filter(|status| status.quorum && seats::standby(status, own.store).is_none());
        finish_if(self.is_roster_confirmed).or_else(|| self.propose(unlisted?, None))
    }
}
