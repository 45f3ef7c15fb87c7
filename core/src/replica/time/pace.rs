//! How long a quorum currently takes to reply.
//!
//! A node that waits for anything sends *echoes*: heartbeats that belong to no session. Their acknowledgements pass
//! through the same links, queues and disks as votes. Each has its own number, so a lost one does not look slow.
//!
//! This affects only when work is retried. Neither agreement nor the exclusion of lock holders depends on it.
//!
//! The pace is the longest recent reply time, or the age of the oldest echo since the last answered one. An observer
//! measures its fastest seat.
//!
//! | Before a node | It waits for the configured time, and for this many paces |
//! |---|---|
//! | repeats a query | 3 |
//! | stops waiting for the home seat, or finishes another seat's ballot | 4 |
//! | retries after it was outbid | 2 per try, up to 8; in a fast cluster only from the fifth try |
//! | moves a request to the next seat | 8, or 3 for the first move of a renewal |
//! | abandons a pause | 10 |
// See `docs/internals/protocol.md#timeouts`.

use std::collections::VecDeque;
use std::time::Duration;

use super::constants::pace::{MAX_HOLD, MIN_INTERVAL, OVERDUE_AFTER, STALLED_AFTER};
use crate::types::{Seat, Seats};
use crate::wire::EchoId;

/// The most unanswered echoes that are remembered.
const MAX_PENDING: usize = 256;

/// After this many prompt replies in a row, the slow one is forgotten early.
const RECOVERED_AFTER: u32 = 3;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Pace {
    /// The echoes since the last one that enough seats have answered, oldest first.
    pending: VecDeque<Echo>,
    last: EchoId,
    /// When the last echo was sent, or found to be unnecessary.
    checked: Duration,
    /// The longest recent reply time. An echo that finds the disks idle is faster than a vote would be.
    peak: Duration,
    /// From when a faster reply replaces `peak`.
    peak_until: Duration,
    /// Consecutive echoes that were answered in a small fraction of `peak`, and before the next was sent.
    prompt: u32,
    /// Whether the node has waited for anything since an echo was last answered.
    has_waited: bool,
}

/// Whose acknowledgements answer an echo.
#[derive(Clone, Copy)]
pub(crate) enum Measured {
    /// This many seats.
    Quorum(usize),
    /// Any seat, because a node without a vote needs only one that works.
    FastestSeat,
}

#[derive(Clone)]
struct Echo {
    number: EchoId,
    /// When it should have been sent. A node whose timers are late has unread replies too.
    due: Duration,
    sent: Duration,
    seats: Seats,
}

impl Pace {
    pub(crate) fn peak(&self) -> Duration {
        self.peak
    }

    /// How long a reply has been outstanding.
    pub(crate) fn outstanding(&self, now: Duration) -> Duration {
        self.pending.front().map_or(Duration::ZERO, |oldest| now.saturating_sub(oldest.due))
    }

    /// Whether to follow up an overdue echo. One answer ends that, or a slow cluster would never become idle.
    pub(crate) fn follows_up(&mut self, now: Duration, is_waiting: bool) -> bool {
        self.has_waited |= is_waiting;
        self.has_waited && self.outstanding(now) > OVERDUE_AFTER
    }

    /// Whether the quorum has stopped replying. It may still answer pings in `round_trip`, if a disk hangs.
    pub(crate) fn is_stalled(&self, now: Duration, round_trip: Duration) -> bool {
        self.outstanding(now) > STALLED_AFTER.saturating_add(self.peak.max(round_trip).saturating_mul(4))
    }

    /// Returns the number of an echo to send, if one is needed. Call this at least once per `period`.
    pub(crate) fn next_echo(&mut self, now: Duration, period: Duration, is_waiting: bool) -> Option<EchoId> {
        if now < self.checked.saturating_add(MIN_INTERVAL) {
            return None;
        }
        let due = std::mem::replace(&mut self.checked, now).saturating_add(period.max(MIN_INTERVAL)).min(now);
        if !is_waiting {
            self.pending.clear();
            if now >= self.peak_until {
                self.peak = Duration::ZERO;
            }
            // An idle node goes on only to find out whether a slow reply is outdated. These echoes are dropped
            // before they could take as long.
            if self.peak <= 2 * period.max(MIN_INTERVAL) {
                return None;
            }
        }
        if self.pending.len() == MAX_PENDING {
            self.pending.pop_front();
        }
        let number = self.last.next();
        self.last = number;
        debug_assert!(
            self.pending.back().is_none_or(|last| last.number < number),
            "the oldest echo is first"
        );
        self.pending.push_back(Echo { number, due, sent: now, seats: Seats::default() });
        Some(number)
    }

    /// A pause of this process is not part of the reply time.
    pub(crate) fn discount_pause(&mut self, pause: Duration) {
        self.pending.iter_mut().for_each(|echo| echo.sent = echo.sent.saturating_add(pause));
    }

    /// Records a seat's acknowledgement.
    pub(crate) fn record(&mut self, now: Duration, number: EchoId, seat: Seat, measured: Measured) {
        let Some(index) = self.pending.iter().position(|echo| echo.number == number) else { return };
        let echo = &mut self.pending[index];
        echo.seats.insert(seat);
        if matches!(measured, Measured::Quorum(size) if echo.seats.count() < size) {
            return;
        }
        let took = now.saturating_sub(echo.sent);
        // A single seat can be idle while the others are writing.
        let is_prompt = matches!(measured, Measured::Quorum(_)) && took < MIN_INTERVAL.min(self.peak / 8);
        self.prompt = if is_prompt { self.prompt + 1 } else { 0 };
        if took >= self.peak || self.prompt >= RECOVERED_AFTER || now >= self.peak_until {
            (self.peak, self.peak_until) = (took, now.saturating_add(took.saturating_mul(4).min(MAX_HOLD)));
        }
        self.pending.retain(|echo| echo.number > number);
        self.has_waited = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(time: u64) -> Duration {
        Duration::from_millis(time)
    }

    fn send(pace: &mut Pace, at: u64) -> EchoId {
        pace.next_echo(ms(at), ms(250), true).unwrap()
    }

    fn answer(pace: &mut Pace, at: u64, number: EchoId, seats: u8) {
        Seat::all(seats).for_each(|seat| pace.record(ms(at), number, seat, Measured::Quorum(2)));
    }

    #[test]
    fn a_lost_echo_counts_only_until_a_quorum_answers_a_later_one() {
        let mut pace = Pace::default();
        send(&mut pace, 250);
        let second = send(&mut pace, 500);
        answer(&mut pace, 501, second, 1);
        assert_eq!(pace.outstanding(ms(501)), ms(251));
        answer(&mut pace, 502, second, 2);
        assert_eq!((pace.outstanding(ms(600)), pace.peak()), (ms(0), ms(2)));
    }

    #[test]
    fn a_pause_of_this_process_does_not_count() {
        let mut pace = Pace::default();
        let number = send(&mut pace, 250);
        pace.discount_pause(ms(600_000));
        answer(&mut pace, 600_252, number, 2);
        assert_eq!(pace.peak(), ms(2));
    }

    #[test]
    fn an_idle_node_checks_a_slow_reply_until_it_is_outdated() {
        for (is_answered, expected) in [(true, 3), (false, 31)] {
            let mut pace = Pace::default();
            let number = send(&mut pace, 250);
            answer(&mut pace, 2_250, number, 2);
            let mut echoes = 0;
            for at in (2_500..20_000).step_by(250) {
                let Some(number) = pace.next_echo(ms(at), ms(250), false) else { continue };
                echoes += 1;
                answer(&mut pace, at + 1, number, if is_answered { 2 } else { 1 });
            }
            assert_eq!((echoes, pace.peak()), (expected, ms(0)));
        }
    }

    #[test]
    fn prompt_replies_of_a_quorum_outdate_a_slow_one() {
        for (measured, expected) in [(Measured::Quorum(1), 1), (Measured::FastestSeat, 1_500)] {
            let mut pace = Pace::default();
            for (sent, took) in [(250, 1_500), (2_000, 1), (2_250, 1), (2_500, 1)] {
                let number = send(&mut pace, sent);
                pace.record(ms(sent + took), number, Seat::new(1).unwrap(), measured);
            }
            assert_eq!(pace.peak(), ms(expected));
        }
    }

    #[test]
    fn a_slow_reply_outweighs_fast_ones_for_a_while() {
        let mut pace = Pace::default();
        let by_time = [(250, 1_000, 1_000), (2_000, 500, 1_000), (6_000, 500, 500)];
        let by_count = [(6_500, 1, 500), (6_750, 1, 500), (7_000, 1, 1)];
        for (sent, took, expected) in by_time.into_iter().chain(by_count) {
            let number = send(&mut pace, sent);
            answer(&mut pace, sent + took, number, 2);
            assert_eq!(pace.peak(), ms(expected));
        }
    }
}
