//! The decisions of a device that stays.

use super::{Action, Decision, Machine, Node};
use crate::room::Millis;
use crate::room::seats::{self, SEATS};
use crate::types::{NextRoster, Seat, Status, StoreStatus};

/// The number of standbys. Each costs a connection to the relay, and a link to every tab.
const STANDBYS: usize = 2;

/// How much longer a device waits to replace a store, for each standby that is ahead of it.
const HEAD_START: Millis = 2_000;

/// How long a new device leaves a standby's place to older ones, and the age at which that has halved.
const DEFERENCE: Millis = 5_000;
const HALVED_AT: Millis = 30_000;

impl Machine {
    /// For a store that holds a seat.
    pub(super) fn resize(&mut self, own: &StoreStatus) -> Option<Decision> {
        let status = &own.status;
        self.absence.record(status, self.host.now);
        let shrinks = self.policy.shrink
            && !self.host.is_offline
            && self.absence.excess(self.policy.shrink_after).is_some()
            && seats::standbys(status).next().is_none()
            && seats::senior(status, &|_| true) == Some(own.store);
        let next = if shrinks { NextRoster::shrunk(status, own.store) } else { seats::grown(status) };
        self.propose(status, Some(next?))
    }

    /// For a store without a seat. `status` is a seat's.
    pub(super) fn seek_seat(&mut self, own: &StoreStatus, status: &Status) -> Option<Decision> {
        let running = (self.node == Node::Linked).then_some(own.seat);
        let urged = self.absence.store().filter(|_| self.host.is_urged);
        if std::mem::take(&mut self.is_remote_new) {
            self.absence.record(status, self.host.now);
        }
        let absent = self.absence.store();
        let is_linked = seats::roster(&own.status).iter().any(|of| of.is_up() && of.store == absent);
        if absent.is_some() && running.is_some() && is_linked {
            self.absence.restart();
        }
        if !status.quorum || self.host.is_offline {
            // The seats refuse a spare whose seat has gone to another store, and this status may be that spare's.
            let is_displaced =
                seats::roster(status).iter().any(|of| Some(of.seat) == running && of.store.is_some());
            return next_in_line(status)
                .filter(|_| is_displaced)
                .map(|seat| Decision::Act(Action::Start(seat)));
        }
        let rank = seats::rank(status, own.store).min(STANDBYS);
        let excess = self.absence.excess(self.policy.replace_after);
        let is_due = urged.is_some() && urged == absent || excess >= Some(HEAD_START * rank as u64);
        let wanted = if status.cluster_size == 1 {
            added_seat(own, status, running)
        } else if let Some(empty) = seats::roster(status).iter().find(|of| of.store.is_none()) {
            Some(empty.seat)
        } else if self.may_stand_by(rank) || is_due || self.host.wants_copy {
            running.filter(|seat| seat.get() > SEATS).or_else(|| next_in_line(status))
        } else {
            None
        };
        if wanted != running {
            return Some(Decision::Act(wanted.map_or(Action::Stop, Action::Start)));
        }
        seats::standby(status, own.store).filter(|listed| is_due && listed.has_copied())?;
        self.propose(status, Some(NextRoster::exchanged(status, self.absence.store()?, own.store)))
    }

    fn may_stand_by(&mut self, rank: usize) -> bool {
        let now = self.host.now;
        if rank >= STANDBYS {
            self.full_at = Some(now);
            return false;
        }
        let age = now.saturating_sub(self.present_since.unwrap_or(now));
        let defers = self.full_at.is_some_and(|at| now < at + DEFERENCE * HALVED_AT / (HALVED_AT + age));
        self.policy.replace_after.is_some() && (rank == 0 || self.node == Node::Linked || !defers)
    }
}

/// The seat to wait for in a room of one seat. Of two stores that wait for the same, one is listed under the next.
fn added_seat(own: &StoreStatus, status: &Status, running: Option<Seat>) -> Option<Seat> {
    let listed = seats::standby(status, own.store).map(|of| of.seat).or(running);
    let is_free = |seat: &Seat| status.seats.iter().all(|of| of.seat != *seat);
    let is_added = listed.is_some_and(|seat| (2..=SEATS).contains(&seat.get()));
    running.filter(|_| is_added).or_else(|| Seat::all(SEATS).find(is_free))
}

/// A number behind those of all standbys, so that every seat lists them in the same order.
pub(super) fn next_in_line(status: &Status) -> Option<Seat> {
    let last = seats::standbys(status).last().map_or(SEATS, |of| of.seat.get());
    Seat::new(last + 1).or(Seat::new(SEATS + 1))
}
