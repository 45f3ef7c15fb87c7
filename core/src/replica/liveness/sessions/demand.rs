//! The extension that this node's heartbeats ask for. Safety does not depend on it.

use std::time::Duration;

use crate::replica::liveness::extension::Level;
use crate::replica::time::constants::demand::{HOLD, PROMPT, REPEATED_WITHIN};
use crate::types::{Seat, Seats};

/// A timeout covers this many reply times.
const REPLIES: u32 = 3;

/// Seats that have not granted a level within this many of its timeouts are not expected to.
const DECIDED_WITHIN: u32 = 4;

#[derive(Clone, Default)]
pub(super) struct Demand {
    /// The heartbeats since the last one that a quorum has acknowledged: number, send time and seats.
    pending: Vec<(u64, Duration, Seats)>,
    /// One for each level that a reply has ever needed, lowest first.
    needs: Vec<Need>,
    /// When a level last became active.
    raised: Duration,
}

#[derive(Clone)]
struct Need {
    level: Level,
    /// When the last reply that needed it arrived.
    seen: Duration,
    active_until: Duration,
}

impl Demand {
    pub(super) fn level(&self, now: Duration) -> Level {
        self.needs.iter().rfind(|need| now < need.active_until).map_or(Level::NONE, |need| need.level)
    }

    /// Whether the seats have had enough time to grant an extension.
    pub(super) fn is_overdue(&self, now: Duration) -> bool {
        let level = self.level(now);
        level > Level::NONE && now.saturating_sub(self.raised) > level.timeout() * DECIDED_WITHIN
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
        if took > PROMPT {
            Level::covering(took.saturating_mul(REPLIES))
                .and_lower()
                .for_each(|level| self.record_need(level, sent, now));
        }
    }

    fn record_need(&mut self, level: Level, sent: Duration, now: Duration) {
        let Some(need) = self.needs.iter_mut().find(|need| need.level == level) else {
            debug_assert!(self.needs.last().is_none_or(|last| last.level < level));
            return self.needs.push(Need { level, seen: now, active_until: Duration::ZERO });
        };
        // Heartbeats that were in flight together met the same stall.
        let Some(gap) = sent.checked_sub(need.seen) else { return };
        need.seen = now;
        if now >= need.active_until {
            if gap > REPEATED_WITHIN {
                return;
            }
            self.raised = now;
        }
        need.active_until = now.saturating_add(HOLD);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mildly_slow_replies_do_not_hide_the_slowest() {
        let (mut demand, mut now) = (Demand::default(), Duration::ZERO);
        for number in 0..3_000 {
            demand.record_sent(now, number);
            now += Duration::from_millis(if number % 50 == 0 { 1_500 } else { 300 });
            demand.record_ack(now, number, Seat::new(1).unwrap(), 1);
        }
        assert_eq!(demand.level(now).timeout(), Duration::from_secs(8));
        assert_eq!(demand.level(now + HOLD), Level::NONE);
    }
}
