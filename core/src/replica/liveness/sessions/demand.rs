//! The extension that this node's heartbeats ask for. Safety does not depend on it.

use std::time::Duration;

use crate::replica::liveness::extension::Level;
use crate::types::{Seat, Seats};

/// A quorum that replies within this time needs no extension.
const PROMPT: Duration = Duration::from_millis(250);

/// A timeout covers this many reply times.
const REPLIES: u32 = 3;

/// A single stall is a fault. A second one within this time shows that the cluster is slow.
const REPEATED_WITHIN: Duration = Duration::from_secs(60);

/// How long a level outlasts its need. Slow disks delay only the heartbeats that meet a write.
const HOLD: Duration = Duration::from_secs(600);

/// Seats that have not granted a level within this many of its timeouts are not expected to.
const DECIDED_WITHIN: u32 = 4;

#[derive(Clone, Default)]
pub(super) struct Demand {
    /// The heartbeats since the last one that a quorum has acknowledged: number, send time and seats.
    pending: Vec<(u64, Duration, Seats)>,
    /// When the last slow reply arrived, and how long it took.
    slow: Option<(Duration, Duration)>,
    level: Level,
    changed: Duration,
    /// When `level` expires.
    until: Duration,
}

impl Demand {
    pub(super) fn level(&self, now: Duration) -> Level {
        if now < self.until { self.level } else { Level::NONE }
    }

    /// Whether the seats have had enough time to grant an extension.
    pub(super) fn is_overdue(&self, now: Duration) -> bool {
        now < self.until && now.saturating_sub(self.changed) > self.level.timeout() * DECIDED_WITHIN
    }

    pub(super) fn record_sent(&mut self, now: Duration, number: u64) {
        let oldest = now.saturating_sub(Level::MAX.timeout());
        self.pending.retain(|(_, sent, _)| *sent >= oldest);
        self.pending.push((number, now, Seats::default()));
    }

    pub(super) fn record_ack(&mut self, now: Duration, number: u64, seat: Seat, quorum: u64) {
        let Some((_, sent, seats)) = self.pending.iter_mut().find(|(of, ..)| *of == number) else { return };
        seats.insert(seat);
        if (seats.count() as u64) < quorum {
            return;
        }
        let (sent, took) = (*sent, now.saturating_sub(*sent));
        self.pending.retain(|(_, later, _)| *later > sent);
        // Heartbeats that were in flight together met the same stall.
        if took <= PROMPT || self.slow.is_some_and(|(arrived, _)| sent < arrived) {
            return;
        }
        let Some((arrived, before)) = self.slow.replace((now, took)) else { return };
        let (needed, current) = (Level::covering(took.min(before).saturating_mul(REPLIES)), self.level(now));
        if sent.saturating_sub(arrived) > REPEATED_WITHIN && current == Level::NONE {
            return;
        }
        // A lower level takes over early, so that a cluster that is still slow is never left without one.
        if needed >= current || self.until.saturating_sub(now) < HOLD / 2 {
            self.changed = if needed == current { self.changed } else { now };
            (self.level, self.until) = (needed, now.saturating_add(HOLD));
        }
    }
}
