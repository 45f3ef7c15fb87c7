//! The `suspend_after` that this node's sessions use.
//!
//! It is the shortest that any seat of the roster has last reported, or that seat could end a session that is not yet
//! suspended here. A seat that is down keeps its report, and one that has never replied has none. The node's own
//! setting is a further limit, unless the node follows the seats.
// See `docs/internals/protocol.md#changing-the-session-times`.

use std::time::Duration;

use crate::replica::liveness::extension::Level;
use crate::rules::Rules;
use crate::settings::{DAY, LEAST};
use crate::sorted::Map;
use crate::types::{Epoch, Seat};

#[derive(Clone)]
pub(super) struct Times {
    own: Duration,
    /// Whether the seats' time also applies if it is longer than `own`.
    pub(super) follows_seats: bool,
    /// The number of seats in the roster.
    pub(super) seats: usize,
    reports: Map<Seat, Report>,
}

/// The time that one acknowledgement has named.
#[derive(Clone, Copy)]
pub(super) struct Report {
    /// The seat's epoch and the heartbeat's count. Relayed acknowledgements can arrive out of order.
    pub(super) order: (Epoch, u64),
    pub(super) time: Duration,
}

/// A reported time in the range of the setting.
pub(super) fn from_millis(time: u64) -> Duration {
    Duration::from_millis(time).clamp(LEAST, DAY)
}

impl Times {
    pub(super) fn new(own: Duration) -> Self {
        Self { own, follows_seats: false, seats: 0, reports: Map::new() }
    }

    /// Records a seat's reply to a heartbeat that has asked for `level`.
    pub(super) fn record(&mut self, seat: Seat, level: Level, Report { order, mut time }: Report) {
        let known = self.reports.get(&seat).copied();
        // Such a time may include an extension, so it cannot show that the seat's setting has grown.
        if level > Level::NONE && time <= level.timeout() {
            time = time.min(known.map_or(Level::NONE.timeout(), |known| known.time));
        }
        match known {
            Some(known) if known.order > order => return,
            Some(known) if known.order == order => time = time.min(known.time),
            _ => {}
        }
        self.reports.insert(seat, Report { order, time });
    }

    pub(super) fn forget_reports(&mut self) {
        self.reports = Map::new();
    }

    /// What the seats of the roster have last reported.
    pub(super) fn reported(&self) -> impl Iterator<Item = Duration> {
        let in_roster = self.reports.iter().filter(|(seat, _)| usize::from(seat.get()) <= self.seats);
        in_roster.map(|(_, report)| report.time)
    }

    pub(super) fn suspend_after(&self, rules: Rules) -> Duration {
        let times = self.reported();
        match if rules.owners_use_shortest_time() { times.min() } else { times.max() } {
            Some(time) if self.follows_seats || time < self.own => time,
            _ => self.own,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The time that a follower uses after these reports of its only seat: epoch, count, level and milliseconds.
    fn after(reports: &[(u64, u64, Level, u64)]) -> u128 {
        let mut times = Times { follows_seats: true, seats: 1, ..Times::new(Level::NONE.timeout()) };
        for &(epoch, count, level, time) in reports {
            let report = Report { order: (Epoch(epoch), count), time: from_millis(time) };
            times.record(Seat::new(1).unwrap(), level, report);
        }
        times.suspend_after(Rules::default()).as_millis()
    }

    #[test]
    fn a_delayed_report_does_not_replace_a_later_one() {
        let none = Level::NONE;
        assert_eq!(after(&[(0, 1, none, 700), (0, 2, none, 6_000)]), 6_000);
        assert_eq!(after(&[(0, 2, none, 700), (0, 1, none, 6_000)]), 700);
        assert_eq!(after(&[(0, 2, none, 700), (0, 2, none, 6_000)]), 700);
        // The store that was replaced still replies for its own epoch.
        assert_eq!(after(&[(1, 2, none, 700), (0, 3, none, 6_000)]), 700);
    }

    #[test]
    fn an_extension_is_not_taken_for_a_longer_setting() {
        let level = Level::covering(Duration::from_secs(4));
        assert_eq!(after(&[(0, 1, level, 4_000)]), 500);
        assert_eq!(after(&[(0, 1, level, 6_000)]), 6_000);
        assert_eq!(after(&[(0, 1, Level::NONE, 2_000), (0, 2, level, 2_000)]), 2_000);
    }
}
