//! How far away a seat is.
//!
//! This affects only the route of a request. Neither agreement nor sessions depend on it.
//!
//! A link's **distance** is its lowest ping time. It rises only after pings have stayed within a factor of two for 2 s,
//! so that queues do not pass for distance.
//!
//! **Both phases.** A seat does not forward if the home seat is further away than two round trips to its nearest
//! healthy quorum, plus 5 ms.
//!
//! **A near seat.** An observer skips the seats that are further away than two round trips to its nearest healthy one,
//! plus 5 ms, until a request has timed out or was refused. A seat that has answered no ping yet counts as the
//! furthest.
// See `docs/internals/protocol.md#distance`.

use super::constants::Micros;
use super::constants::distance::STEADY_FOR;

/// A link's round-trip time without queues. Load must not pass for distance, because the routes for distant seats
/// take more messages. So it is the lowest ping time, and rises only to a steady one.
#[derive(Clone, Copy)]
pub(super) struct Distance {
    pub(super) time: Micros,
    /// The start of the current series of similar ping times, and the lowest of them.
    steady_since: Micros,
    lowest: Micros,
}

impl Distance {
    /// A seat that has answered no ping is further away than any that has.
    pub(super) const UNKNOWN: Self = Self { time: 1 << 61, steady_since: 0, lowest: 1 << 61 };

    pub(super) fn record(&mut self, now: Micros, took: Micros) {
        let is_similar = took <= 2 * self.lowest && self.lowest <= 2 * took;
        (self.time, self.lowest) = (self.time.min(took), self.lowest.min(took));
        if is_similar {
            if now < self.steady_since + STEADY_FOR {
                return;
            }
            self.time = self.lowest;
        }
        (self.steady_since, self.lowest) = (now, took);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The distance in milliseconds after pings at intervals of half a second.
    fn after(pings: &[u64]) -> u64 {
        let mut distance = Distance::UNKNOWN;
        (1..).zip(pings).for_each(|(n, took)| distance.record(n * 500_000, took * 1_000));
        distance.time / 1_000
    }

    #[test]
    fn follows_a_new_route_but_not_queues() {
        assert_eq!(after(&[1, 12, 30, 9, 14, 40, 11, 25, 8, 19]), 1);
        assert_eq!(after(&[1, 52, 50, 60, 51, 55]), 50);
        assert_eq!(after(&[50, 50, 1]), 1);
    }
}
