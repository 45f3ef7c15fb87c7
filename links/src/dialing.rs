//! The backoff and time limits of connection attempts, and eviction of unreachable addresses.

use std::ops::Add;
use std::time::Duration;

use crate::random::random;

/// The number of consecutive failures after which an address may be evicted from a full address table.
pub const HOPELESS: u32 = 8;

/// Returns the delay before the next attempt, after `failures` earlier consecutive failures.
///
/// The delay is `start`, doubled for each failure, limited to `cap` and then [`jittered`].
#[must_use]
pub fn backoff(start: Duration, cap: Duration, failures: u32) -> Duration {
    let grown = start.saturating_mul(1_u32.checked_shl(failures).unwrap_or(u32::MAX));
    jittered(grown.min(cap))
}

/// The most that the time limit of an attempt is multiplied by.
#[doc(hidden)]
pub const MAX_TIMEOUT_FACTOR: u32 = 4;

/// The multiple of its time limit that a dial gets after `failures` consecutive failures. The factors repeat, because a
/// long attempt is slow to notice that the network has returned.
#[doc(hidden)]
#[must_use]
pub fn timeout_factor(failures: u32) -> u32 {
    [1, 2, MAX_TIMEOUT_FACTOR][failures as usize % 3]
}

/// Gives all incoming handshakes more time after one has timed out. Its peer may only be slow, and cannot be recognised
/// when it returns. `T` is a point in time.
#[doc(hidden)]
#[derive(Debug)]
pub struct Overtime<T> {
    until: Option<T>,
}

impl<T> Default for Overtime<T> {
    fn default() -> Self {
        Self { until: None }
    }
}

impl<T: Copy + Ord + Add<Duration, Output = T>> Overtime<T> {
    const PERIOD: Duration = Duration::from_secs(120);

    pub fn record_timeout(&mut self, now: T) {
        self.until = Some(now + Self::PERIOD);
    }

    /// The multiple of its time limit that a handshake gets if it starts `now`.
    pub fn factor(&self, now: T) -> u32 {
        if Some(now) < self.until { MAX_TIMEOUT_FACTOR } else { 1 }
    }
}

/// How many of the oldest among `waiting` handshakes or requests never give way to a new one. Otherwise a crowd of slow
/// peers would evict each other for ever. Stalled peers hold these few places only until their timeouts.
#[doc(hidden)]
#[must_use]
pub fn spared(waiting: usize) -> usize {
    (waiting / 4).min(16)
}

/// The failures of an address since the last [`redial`](paxoskv_core::Transport::redial). Only these lengthen its
/// backoff, whereas all consecutive failures count towards its eviction.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecentFailures(u32);

impl RecentFailures {
    /// Counts a failure that follows `consecutive` others, and returns how many of those are recent.
    pub fn count(&mut self, consecutive: u32) -> u32 {
        let earlier = self.0.min(consecutive);
        self.0 = earlier.saturating_add(1);
        earlier
    }
}

/// Shortens `pause` by a random amount of up to half, so that nodes that disconnect together do not redial together.
#[must_use]
pub fn jittered(pause: Duration) -> Duration {
    // If the random source fails, use the full delay.
    let [chance] = random().unwrap_or([0]);
    pause - pause / 512 * u32::from(chance)
}

/// Chooses the address to evict from `(key, consecutive failures, rank)` triples.
///
/// Returns the highest-ranked key with at least [`HOPELESS`] failures, or `None` if there is none.
///
/// The transports rank by the time at which an address was added. A member that gets a new address on every start
/// leaves stale ones behind, so evicting the newest preserves the older addresses of other members.
pub fn to_evict<K, A: Ord>(known: impl Iterator<Item = (K, u32, A)>) -> Option<K> {
    let hopeless = known.filter(|(_, failures, _)| *failures >= HOPELESS);
    hopeless.max_by(|(_, _, one), (_, _, other)| one.cmp(other)).map(|(key, ..)| key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overtime_follows_a_timeout_and_then_ends() {
        let (mut overtime, at) = (Overtime::default(), Duration::from_secs);
        assert_eq!(overtime.factor(at(0)), 1);
        overtime.record_timeout(at(5));
        assert_eq!([6, 124, 125].map(|second| overtime.factor(at(second))), [4, 4, 1]);
    }

    #[test]
    fn the_pause_doubles_up_to_its_cap() {
        let (start, cap) = (Duration::from_millis(100), Duration::from_secs(3));
        for (failures, longest) in
            [(0, 100), (1, 200), (4, 1600), (5, 3000), (31, 3000), (32, 3000), (u32::MAX, 3000)]
        {
            let pause = backoff(start, cap, failures);
            let longest = Duration::from_millis(longest);
            assert!(pause <= longest && pause >= longest / 2, "{failures}: {pause:?}");
        }
    }

    #[test]
    fn backoff_restarts_after_a_redial_and_after_a_success() {
        let mut recent = RecentFailures::default();
        assert_eq!([20, 21, 22, 0, 1].map(|consecutive| recent.count(consecutive)), [0, 1, 2, 0, 1]);
    }

    #[test]
    fn only_a_hopeless_address_makes_room_and_the_greatest_age_goes_first() {
        assert_eq!(to_evict([("a", 7, 9)].into_iter()), None);
        assert_eq!(to_evict([("a", 8, 1), ("b", 20, 3), ("c", 8, 4), ("d", 0, 5)].into_iter()), Some("c"));
    }
}
