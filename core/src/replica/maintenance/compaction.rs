//! Compaction: the cluster agrees on a floor below which no key is vacant, so that vacant keys can be deleted.
//!
//! The lowest linked seat near a quorum starts one when many keys are vacant, or a lock's counter is disused. A quorum
//! [pauses](super::pause), as for a backup. Each of its seats then learns what the others have learned, and is
//! *frozen*: for the rest of the epoch it accepts only renewals and the next roster. That roster has the same seats,
//! and the floor.
//!
//! Higher seats step in if nothing happens. A seat whose quorum is distant starts later, and a much more distant seat
//! does not count as lower. A drain finishes such a seat's proposals instead of waiting for it.
//!
//! A new epoch voids every query in progress, and a seat serves nothing until its state transfer is complete. So each
//! epoch lasts long enough for the slowest linked seat, up to a limit.
// See `docs/internals/protocol.md#compaction`.

use std::time::Duration;

use tracing::info;

use super::coordinator::{Coordinator, Verdict, View};
use super::pause::{Pause, Step, max_pause};
use crate::replica::peers::{Electorate, Membership};
use crate::replica::registers::{Registers, Vacant};
use crate::replica::runtime::Context;
use crate::replica::time::constants::compaction::MAX_POSTPONEMENT;
use crate::types::{Generation, NextRoster, Seat, Seats};

/// The delay between failed compactions doubles at most this many times.
const MAX_DOUBLINGS: u32 = 3;

/// How many vacant keys a spent page of ended leases counts as, towards `keep_names`.
const KEYS_PER_PAGE: usize = 100;

/// A seat whose quorum is distant waits this many round trips, and so at least one more sweep, for a nearer seat.
const HANDICAP: u32 = 3;

/// An epoch lasts this many round trips to each linked seat: three for its state transfer, and the rest for a sync or
/// a backup, which are the longest requests that must fit in one epoch.
const ROUND_TRIPS_PER_EPOCH: u32 = 10;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Compaction {
    /// No compaction starts before this time.
    not_before: Duration,
    /// When this process learned of the current epoch. `None` if it started in that epoch.
    epoch_since: Option<Duration>,
    /// Consecutive failed attempts. Each doubles the time until the next.
    failures: u32,
    /// Since when a compaction has been worthwhile in this epoch.
    due_since: Option<Duration>,
    pub(crate) coordinator: Coordinator,
    /// The floor to propose at the end of the pause.
    floor: Generation,
}

impl Compaction {
    pub(crate) fn handler<'a>(
        &'a mut self,
        cx: &'a mut Context,
        registers: &'a mut Registers,
        membership: &'a Membership,
        electorate: &'a Electorate,
    ) -> CompactionHandler<'a> {
        CompactionHandler { cx, compaction: self, registers, membership, electorate }
    }

    pub(crate) fn start_epoch(&mut self, cx: &Context) {
        // Otherwise this seat would step in while a nearer one waits out its interval.
        if cx.probes.quorum_distance().is_some() {
            self.not_before = cx.after(cx.settings.keep_names_for);
        }
        self.coordinator.stop();
        (self.epoch_since, self.due_since) = (Some(cx.now), None);
    }
}

/// Sweeps the keys, and coordinates the pause of a compaction.
pub(crate) struct CompactionHandler<'a> {
    cx: &'a mut Context,
    compaction: &'a mut Compaction,
    registers: &'a mut Registers,
    membership: &'a Membership,
    electorate: &'a Electorate,
}

impl CompactionHandler<'_> {
    /// Continues the sweep for vacant keys. A seat that a failed coordinator has left frozen ends the epoch.
    ///
    /// `voting` are the seats that are known to vote in this epoch.
    pub(crate) fn tick(&mut self, pause: &Pause, needed: usize, voting: Seats, misses_an_owner: bool) {
        let may_vote = self.electorate.may_vote();
        // A store without a vote will have at least the latest floor by the time it gets one.
        let floor = if may_vote { self.registers.records().floor() } else { self.membership.roster().floor };
        if let Some(vacant) = self.registers.sweep.step(self.cx, &mut self.registers.table, floor) {
            self.start_if_worthwhile(vacant, needed, voting, misses_an_owner);
        }
        if may_vote
            && pause.is_abandoned(self.cx)
            && !self.registers.has_attempt(&NextRoster::register(self.membership.epoch()))
        {
            self.propose(None);
        }
    }

    /// Whether a linked seat has had too little of this epoch to serve its clients.
    fn is_epoch_too_young(&self, voting: Seats) -> bool {
        let Some(since) = self.compaction.epoch_since else { return false };
        let (cx, age) = (&*self.cx, self.cx.now.saturating_sub(since));
        let least_age = |link| cx.probes.round_trip_to(link).saturating_mul(ROUND_TRIPS_PER_EPOCH);
        let mut linked = self.electorate.voters().iter();
        age < MAX_POSTPONEMENT
            && linked.any(|&(seat, link)| !voting.contains(seat) || age < least_age(link))
            && cx.rules.epochs_outlast_transfers()
    }

    fn start_if_worthwhile(&mut self, vacant: Vacant, needed: usize, voting: Seats, misses_an_owner: bool) {
        let is_early = self.is_epoch_too_young(voting);
        let is_possible = self.electorate.may_vote()
            && self.electorate.voters().len() + 1 >= needed
            && !self.registers.records().has_entry(&NextRoster::register(self.membership.epoch()));
        let (cx, compaction, electorate) = (&mut *self.cx, &mut *self.compaction, self.electorate);
        let sweep = &self.registers.sweep;
        let (threshold, interval) = (cx.settings.keep_names, sweep.retention(cx, &self.registers.table));
        let delay = interval.saturating_mul(1 << compaction.failures.min(MAX_DOUBLINGS));
        // The interval shrinks when space gets short.
        compaction.not_before = compaction.not_before.min(cx.after(delay));
        // The count may have begun before the last compaction.
        let raises_floor = vacant.floor > self.membership.roster().floor;
        let are_many = vacant.keys >= threshold.max(vacant.others);
        let frees_keys =
            raises_floor && (sweep.is_urgent || are_many || vacant.has_disused_counter) || threshold == 0;
        let spent = self.registers.table.spent.len().saturating_mul(KEYS_PER_PAGE);
        let is_worthwhile = frees_keys || spent >= threshold;
        let distance = cx.probes.quorum_distance().filter(|_| cx.rules.near_seats_compact());
        let is_waiting =
            is_worthwhile && !is_early && (distance.is_none() || cx.now >= compaction.not_before);
        compaction.due_since = is_waiting.then(|| compaction.due_since.unwrap_or(cx.now));
        // Higher seats step in later, in case a lower one has a hung disk or too few links.
        let lower = electorate.voters().iter().filter(|(seat, _)| Some(*seat) < electorate.own());
        let rank =
            lower.filter(|(_, link)| !cx.probes.is_detour(*link) || !cx.rules.near_seats_compact()).count();
        let mut wait = interval.saturating_add(max_pause(cx).saturating_mul(4)).saturating_mul(rank as u32);
        // A new epoch restarts the grace, so frequent compactions would let a dead holder keep its locks.
        if misses_an_owner {
            wait = wait
                .saturating_add(cx.settings.session_grace.saturating_add(max_pause(cx)).saturating_mul(2));
        }
        wait = wait.saturating_add(distance.unwrap_or_default().saturating_mul(HANDICAP));
        let is_due = |since: Duration| cx.now >= since.saturating_add(wait).max(compaction.not_before);
        if !is_possible || !compaction.due_since.is_some_and(is_due) || compaction.coordinator.is_started() {
            return;
        }
        info!(names = vacant.keys, "starting a compaction");
        compaction.not_before = cx.after(delay);
        compaction.failures += 1; // Reset on success.
        // The first floor costs observers a round trip. But beside an empty seat, sessions need it to rise.
        let roster = self.membership.roster();
        let has_empty_seat = Seat::all(roster.cluster_size).any(|seat| roster.holder(seat).is_none());
        let least = if has_empty_seat { roster.floor.next() } else { Generation(0) };
        compaction.floor = if frees_keys { vacant.floor } else { least };
        compaction.coordinator.start(cx.now, Step::DrainToFreeze);
    }

    /// Takes the next step once `needed` seats have acknowledged this one.
    pub(crate) fn advance(&mut self, view: View<'_>, needed: usize) {
        let (coordinator, table) = (&mut self.compaction.coordinator, &mut self.registers.table);
        match coordinator.advance(self.cx, view, &table.records, needed) {
            Verdict::Pending => {}
            Verdict::Failed => info!("compaction postponed: too few seats paused"),
            Verdict::Held => {
                coordinator.request_freeze(self.cx, self.electorate, table.journal.flush_changes())
            }
            Verdict::Finished => {
                self.propose(Some(self.compaction.floor));
                self.compaction.failures = 0;
            }
        }
    }

    /// Proposes the same seats with a floor. Without one, the roster only ends the epoch.
    fn propose(&mut self, floor: Option<Generation>) {
        let next = self.registers.table.next_roster(self.cx, self.membership.roster(), floor);
        self.registers.propose(self.cx, &NextRoster::register(self.membership.epoch()), next);
    }
}
