//! The replica's timers. Attempts on keys have their own, in `registers::attempts`.
//!
//! Each timer has at most one deadline: setting it again replaces the earlier one, and finished work cancels it. So no
//! obsolete timers accumulate, however long the timeouts that clients choose.

use std::time::Duration;

use crate::sorted::{Set, Table};
use crate::transport::LinkId;
use crate::types::CallId;

/// Identifies a timer. Timers with the same deadline fire in this order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timer {
    /// All links are pinged.
    Ping,
    /// Components do their slow background work. It is due together with `Ping`, and runs after it.
    Housekeeping,
    /// A local call has timed out.
    Call(CallId),
    /// An observer's request has timed out.
    ObserverRequest(LinkId, u64),
    /// A seat has not answered a call of this node in time, so another seat is tried.
    TryAnotherSeat(CallId),
    /// Leases are checked.
    CheckLeases,
    /// The next heartbeat of this node's sessions.
    Heartbeat,
    /// No quorum has acknowledged a heartbeat in time, so the sessions are suspended.
    Suspend,
    /// Opening the session with this number has timed out.
    OpenSession(u64),
    /// An internal call that failed is retried.
    Again(CallId),
}

/// The pending timers. Both fields hold the same pairs of timer and deadline.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timers {
    by_time: Set<(Duration, Timer)>,
    deadlines: Table<Timer, Duration>,
}

impl Timers {
    /// Sets a timer, replacing its previous deadline.
    pub(crate) fn set(&mut self, at: Duration, timer: Timer) {
        if let Some(before) = self.deadlines.insert(timer.clone(), at) {
            self.by_time.remove(&(before, timer.clone()));
        }
        self.by_time.insert((at, timer));
    }

    pub(crate) fn cancel(&mut self, timer: Timer) {
        if let Some(at) = self.deadlines.remove(&timer) {
            self.by_time.remove(&(at, timer));
        }
    }

    /// The earliest deadline.
    pub(crate) fn next(&self) -> Option<Duration> {
        self.by_time.first().map(|(at, _)| *at)
    }

    /// Removes and returns the earliest timer, if it has expired.
    pub(crate) fn take_due(&mut self, now: Duration) -> Option<Timer> {
        let (at, timer) = self.by_time.first()?;
        if *at > now {
            return None;
        }
        let timer = timer.clone();
        self.cancel(timer.clone());
        Some(timer)
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.deadlines.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_has_one_deadline_and_cancelling_frees_it() {
        let mut timers = Timers::default();
        let secs = Duration::from_secs;
        for n in 0..1_000 {
            timers.set(Duration::MAX, Timer::Call(CallId(n)));
            timers.set(secs(n), Timer::Call(CallId(n)));
        }
        assert_eq!((timers.len(), timers.by_time.len()), (1_000, 1_000));
        timers.cancel(Timer::Call(CallId(0)));
        assert_eq!(timers.next(), Some(secs(1)));
        assert_eq!(timers.take_due(secs(0)), None);
        assert_eq!(timers.take_due(secs(2)), Some(Timer::Call(CallId(1))));
        (0..1_000).for_each(|n| timers.cancel(Timer::Call(CallId(n))));
        assert_eq!((timers.len(), timers.by_time.len()), (0, 0));
    }
}
