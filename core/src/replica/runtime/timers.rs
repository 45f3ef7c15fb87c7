//! The replica's timers. Attempts on keys have their own, in `registers::attempts`.
//!
//! Each timer has at most one deadline: setting it again replaces the earlier one, and finished work cancels it. So no
//! obsolete timers accumulate, however long the timeouts that clients choose.

use std::time::Duration;

use crate::sorted::{Set, Table};
use crate::timer::earlier;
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
    /// Watchers and listings get the next cycle.
    Watches,
    /// Leases are checked.
    CheckLeases,
    /// The next heartbeat of this node's sessions.
    Heartbeat,
    /// A resting seat handles the heartbeats that it has collected.
    CollectedHeartbeats,
    /// No quorum has acknowledged a heartbeat in time, so the sessions are suspended.
    Suspend,
    /// Opening the session with this number has timed out.
    OpenSession(u64),
    /// An internal call that has failed, or was delayed, is sent.
    Again(CallId),
    /// The coordinator of a pause checks its time limits.
    Pause,
    /// The search for the next page of a backup continues.
    ReadBackups,
    /// The next step of a pass over the rows that may have expired.
    Retention,
}

/// The pending timers.
///
/// Nearly all are cancelled long before they expire, so new timers are not sorted until one of them may be due.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timers {
    recent: Table<Timer, Duration>,
    /// No deadline in `recent` is earlier. `None` if it is empty.
    sort_at: Option<Duration>,
    /// The other timers. Both fields hold the same pairs of timer and deadline.
    by_time: Set<(Duration, Timer)>,
    deadlines: Table<Timer, Duration>,
}

impl Timers {
    /// Sets a timer, replacing its previous deadline.
    pub(crate) fn set(&mut self, at: Duration, timer: Timer) {
        self.cancel_sorted(timer.clone());
        self.recent.insert(timer, at);
        self.sort_at = earlier(self.sort_at, Some(at));
    }

    pub(crate) fn cancel(&mut self, timer: Timer) {
        if self.recent.remove(&timer).is_none() {
            self.cancel_sorted(timer);
        } else if self.recent.is_empty() {
            self.sort_at = None;
        }
    }

    fn cancel_sorted(&mut self, timer: Timer) {
        if let Some(at) = self.deadlines.remove(&timer) {
            self.by_time.remove(&(at, timer));
        }
    }

    /// When to call [`take_due`](Self::take_due): no later than the earliest deadline.
    #[inline]
    pub(crate) fn next(&self) -> Option<Duration> {
        earlier(self.sort_at, self.by_time.first().map(|(at, _)| *at))
    }

    /// Makes [`next`](Self::next) exact, which it is not after a new timer was postponed.
    pub(crate) fn sort(&mut self) {
        self.sort_at = None;
        for (timer, at) in std::mem::take(&mut self.recent) {
            self.deadlines.insert(timer.clone(), at);
            self.by_time.insert((at, timer));
        }
    }

    /// Removes and returns the earliest timer, if it has expired.
    pub(crate) fn take_due(&mut self, now: Duration) -> Option<Timer> {
        if self.sort_at.is_some_and(|at| at <= now) {
            self.sort();
        }
        let (at, timer) = self.by_time.first()?;
        if *at > now {
            return None;
        }
        let timer = timer.clone();
        self.cancel_sorted(timer.clone());
        Some(timer)
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.recent.len() + self.deadlines.len()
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
        assert_eq!(timers.len(), 1_000);
        timers.cancel(Timer::Call(CallId(0)));
        assert_eq!(timers.take_due(secs(0)), None);
        assert_eq!((timers.next(), timers.by_time.len()), (Some(secs(1)), 999));
        assert_eq!(timers.take_due(secs(2)), Some(Timer::Call(CallId(1))));
        (0..1_000).for_each(|n| timers.cancel(Timer::Call(CallId(n))));
        assert_eq!((timers.len(), timers.by_time.len()), (0, 0));
    }

    #[test]
    fn timers_fire_as_if_all_were_sorted() {
        let (mut timers, mut expected) = (Timers::default(), crate::sorted::Map::new());
        let mut random = crate::random::Random::new([1; 32], 0);
        for now in (0..5_000).map(Duration::from_secs) {
            let [set, cancelled] = [(); 2].map(|()| Timer::Call(CallId(random.number() % 20)));
            let at = now + Duration::from_secs(random.number() % 20);
            timers.set(at, set.clone());
            expected.insert(set, at);
            timers.cancel(cancelled.clone());
            expected.remove(&cancelled);
            let due: Vec<_> =
                expected.iter().filter(|(_, at)| **at <= now).map(|(timer, _)| timer.clone()).collect();
            assert_eq!(std::iter::from_fn(|| timers.take_due(now)).collect::<Vec<_>>(), due);
            expected.retain(|_, at| *at > now);
            assert_eq!(timers.next().is_none(), expected.is_empty());
            assert!(timers.next().is_none_or(|next| now < next && expected.values().all(|at| next <= *at)));
        }
    }
}
