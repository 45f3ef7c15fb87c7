//! When an instance without a cluster asks its peers again. This affects only how fast a cluster is created.
//!
//! A peer that starts asks for this instance's report, which is a *visit*. Visits are anonymous, but a peer that is
//! waiting too makes at most one during a slow pause. So any further visit suggests an arrival, and ends the pause.

use std::time::Duration;

/// The pause between rounds while an instance is missing or disagrees, or while the first seats bootstrap.
const SLOW_INTERVAL: Duration = Duration::from_millis(400);

/// The same while all are there, for the first rounds of an attempt.
pub(super) const FAST_INTERVAL: Duration = Duration::from_millis(50);
const FAST_ROUNDS: u32 = 20;

#[derive(Default)]
pub(super) struct Pacing {
    /// Consecutive rounds in which all instances were there.
    rounds_together: u32,
    /// How many visits a slow pause can have without an arrival.
    usual_visits: u64,
}

/// The wait before the next round.
#[derive(Clone, Copy)]
pub(super) struct Pause {
    pub(super) limit: Duration,
    /// More visits than this end it early.
    pub(super) usual_visits: u64,
}

impl Pacing {
    /// Notes that this many other instances have answered a round.
    pub(super) fn answered(&mut self, others: usize) {
        self.usual_visits = self.usual_visits.max(others as u64);
    }

    /// Notes that visits have ended a pause. If they were not from a listed peer, they must not do so every time.
    pub(super) fn interrupted(&mut self) {
        self.usual_visits += 1;
    }

    pub(super) fn while_blocked(&mut self) -> Pause {
        self.rounds_together = 0;
        Pause { limit: SLOW_INTERVAL, usual_visits: self.usual_visits }
    }

    /// An instance whose node runs has taken all its steps, and learns the result from that node.
    pub(super) fn while_creating(&mut self, has_node: bool) -> Pause {
        self.rounds_together = FAST_ROUNDS.min(self.rounds_together + 1);
        let is_fast = self.rounds_together < FAST_ROUNDS && !has_node;
        Pause { limit: if is_fast { FAST_INTERVAL } else { SLOW_INTERVAL }, usual_visits: u64::MAX }
    }
}
