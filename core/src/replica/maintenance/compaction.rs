//! Compaction: the cluster agrees on a floor below which no key is vacant, so that vacant keys can be deleted
//! (`docs/internals/protocol.md#compaction`).
//!
//! Seat 1 starts one when all seats are up and many keys are vacant. All seats [pause](super::pause), as for a backup.
//! Each then learns what the others have learned, and is *frozen*: for the rest of the epoch it accepts only the next
//! roster. That roster has the same seats, and the floor.

use std::time::Duration;

use tracing::info;

use super::coordinator::{Ack, Coordinator};
use super::pause::{Pause, Step, max_pause};
use crate::replica::durability::CatchUp;
use crate::replica::peers::{Electorate, Membership};
use crate::replica::registers::{Registers, Vacant};
use crate::replica::runtime::Context;
use crate::types::{Generation, NextRoster, SessionId};

/// The delay between failed compactions doubles at most this many times.
const MAX_DOUBLINGS: u32 = 8;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Compaction {
    /// No compaction starts before this time.
    not_before: Duration,
    /// Consecutive failed attempts. Each doubles the time until the next.
    failures: u32,
    pause: Option<Coordinator>,
    /// The floor to propose at the end of `pause`.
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

    pub(crate) fn record(&mut self, ack: Ack) {
        if let Some(pause) = &mut self.pause {
            pause.record(ack);
        }
    }

    pub(crate) fn start_epoch(&mut self) {
        self.pause = None;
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
    pub(crate) fn tick(&mut self, pause: &Pause) {
        let may_vote = self.electorate.may_vote();
        // A store without a vote will have at least the latest floor by the time it gets one.
        let floor = if may_vote { self.registers.records().floor() } else { self.membership.roster().floor };
        if let Some(vacant) = self.registers.sweep.step(self.cx, &mut self.registers.table, floor) {
            self.start_if_worthwhile(vacant);
        }
        if may_vote
            && pause.is_abandoned(self.cx)
            && !self.registers.has_attempt(&NextRoster::register(self.membership.epoch()))
        {
            self.propose(Generation(0));
        }
    }

    fn start_if_worthwhile(&mut self, vacant: Vacant) {
        let (cx, compaction, electorate) = (&mut *self.cx, &mut *self.compaction, self.electorate);
        let threshold = cx.settings.keep_names;
        let is_worthwhile = vacant.keys >= threshold.max(vacant.others) || threshold == 0;
        let may_start =
            cx.now >= compaction.not_before && electorate.may_vote() && electorate.is_seat_1_with_all_up();
        if !is_worthwhile || !may_start {
            return;
        }
        info!(names = vacant.keys, "starting a compaction");
        let delay = cx.settings.keep_names_for.saturating_mul(1 << compaction.failures.min(MAX_DOUBLINGS));
        compaction.not_before = cx.after(delay);
        compaction.failures += 1; // Reset on success.
        compaction.floor = vacant.floor;
        compaction.pause = Some(Coordinator::start(cx, electorate, Step::DrainToFreeze));
    }

    /// Takes the next step if all seats have acknowledged this one.
    pub(crate) fn advance(&mut self, catch_up: &CatchUp) {
        let Some(pause) = &mut self.compaction.pause else { return };
        let (cx, electorate) = (&mut *self.cx, self.electorate);
        // No put completes meanwhile. And if a step is slow, the reconfiguration would suspend sessions, so the
        // limits follow the pace only if no key depends on heartbeats.
        let has_holders = self.registers.table.leases.owners().any(|owner| owner.boot != SessionId::TTL_BOOT);
        let paces = if has_holders { 0 } else { 5 };
        let timeout = match pause.step {
            Step::DrainToFreeze => cx.paced(cx.settings.suspend_after, paces),
            Step::Hold => cx.paced(cx.settings.suspend_after / 4, paces),
            _ => Duration::MAX,
        };
        if cx.now.saturating_sub(pause.since) >= timeout.min(max_pause(cx)) {
            info!("compaction postponed: not all seats paused in time");
            pause.request(cx, electorate, Step::Resume);
            self.compaction.pause = None;
            return;
        }
        let is_behind =
            pause.step == Step::Hold && !pause.acks.values().all(|seat| catch_up.knows(cx, *seat));
        if pause.acks.len() < self.membership.seats().into() || is_behind {
            return;
        }
        pause.since = cx.now;
        match pause.step {
            Step::DrainToFreeze => pause.request(cx, electorate, Step::Hold),
            Step::Hold => pause.request_freeze(cx, electorate, self.registers.table.journal.flush_changes()),
            Step::Freeze => {
                self.propose(self.compaction.floor);
                (self.compaction.pause, self.compaction.failures) = (None, 0);
            }
            Step::Drain | Step::Resume => debug_assert!(false, "these are steps of a backup"),
        }
    }

    /// Proposes the same seats with a floor. With floor 0, the roster only ends the epoch.
    fn propose(&mut self, floor: Generation) {
        let next = self.membership.roster().same_seats(floor);
        self.registers.propose(self.cx, &NextRoster::register(self.membership.epoch()), next.to_value());
    }
}
