//! Fairness among clients that swap one key.
//!
//! The client with the lowest latency would win every revision. So while swaps of a key are losing, each seat delays
//! those of every eighth revision by a random time, which gives every client a chance. Other keys are not delayed.

use std::time::Duration;

use crate::replica::runtime::{Context, Slot};
use crate::sorted::Map;

/// The number of revisions from one draw to the next.
const PERIOD: u64 = 8;

/// How many draws follow a loss.
const DRAWS: u64 = 2;

/// The longest delay, as a multiple of the setting `backoff`.
const MAX_WINDOW: u32 = 20;

/// The same for seats without delay between them. A round trip and a quarter is added to it.
const LOCAL_WINDOW: u32 = 3;

const MAX_KEYS: usize = 1_024;

/// The latest loss of each contended key. A stale slot only causes a needless delay.
#[derive(Clone, Default)]
pub(crate) struct Contention(Map<Slot, Loss>);

#[derive(Clone, Copy)]
struct Loss {
    period: u64,
    /// The time of the period's first loss.
    at: Duration,
    /// The longest delay in a draw. It is about as long as a period, so that it outweighs a few round trips.
    window: Duration,
}

impl Contention {
    /// Records that a swap has lost against `revision`. Returns whether other seats should be notified.
    pub(crate) fn record_loss(&mut self, cx: &Context, slot: Slot, revision: u64) -> bool {
        if self.0.len() >= MAX_KEYS {
            self.0.clear();
        }
        let (period, backoff) = (revision / PERIOD, cx.settings.backoff);
        let took = match self.0.get(&slot) {
            _ if period == 0 => return false,
            Some(last) if last.period == period || last.period == period + 1 => return false,
            Some(last) if last.period + 1 == period => cx.now.saturating_sub(last.at),
            _ => Duration::ZERO,
        };
        // A period also includes the time in which the key was idle.
        let limit =
            backoff.saturating_mul(LOCAL_WINDOW).saturating_add(cx.probes.round_trip().saturating_mul(5) / 4);
        let window = took.min(limit).clamp(backoff, backoff.saturating_mul(MAX_WINDOW));
        self.0.insert(slot, Loss { period, at: cx.now, window });
        true
    }

    /// When a client's swap of `revision` may be proposed, or `None` if it need not wait.
    pub(super) fn draw(&self, cx: &mut Context, slot: Slot, revision: u64) -> Option<Duration> {
        let Loss { period, window, .. } = *self.0.get(&slot).filter(|_| revision.is_multiple_of(PERIOD))?;
        let is_recent = (period..=period + DRAWS).contains(&(revision / PERIOD));
        let delay = is_recent.then(|| cx.jitter(window))?;
        Some(cx.after(delay))
    }
}
