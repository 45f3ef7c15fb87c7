//! The delays after failures.

use std::time::Duration;

use paxoskv_links::LinkSettings;

use super::{Origin, Outcome, RECHECK};

/// How much longer than `backoff_cap` an address can wait if it is not its node's best hope.
const SLOW_FACTOR: u32 = 3;

/// Computes delays. Jitter shortens each by up to half, so that nodes that disconnect together do not redial together.
pub(crate) struct Pauses {
    start: Duration,
    cap: Duration,
    after_refusal: Duration,
    /// The same for a peer that nobody has named as a member.
    after_stranger: Duration,
    random: fastrand::Rng,
}

impl Pauses {
    pub(crate) fn new(link: &LinkSettings, after_stranger: Duration, seed: u64) -> Self {
        let (start, cap, after_refusal) = (link.backoff_start, link.backoff_cap, link.refused_pause);
        Self { start, cap, after_refusal, after_stranger, random: fastrand::Rng::with_seed(seed) }
    }

    pub(super) fn doubled(&mut self, failures: u32, cap: Duration) -> Duration {
        let pause = self.start.saturating_mul(1_u32.checked_shl(failures).unwrap_or(u32::MAX)).min(cap);
        self.jittered(pause)
    }

    pub(super) fn jittered(&mut self, pause: Duration) -> Duration {
        pause - pause / 512 * u32::from(self.random.u8(..))
    }

    /// `failures` is the number of earlier consecutive ones.
    pub(super) fn backoff(&mut self, failures: u32) -> Duration {
        self.doubled(failures, self.cap)
    }

    pub(super) fn slow_backoff(&mut self, failures: u32) -> Duration {
        self.doubled(failures, self.cap.saturating_mul(SLOW_FACTOR))
    }

    pub(super) fn after(&mut self, outcome: Outcome, origin: Origin, failures: u32) -> Duration {
        match (outcome, origin) {
            (Outcome::Refused, Origin::Trusted) => self.after_refusal,
            (Outcome::Unsupported | Outcome::Closed | Outcome::Broken, Origin::Trusted) => {
                self.backoff(failures)
            }
            // Each attempt keeps a stranger's connection from becoming idle.
            (Outcome::Closed | Outcome::Broken, _) => self.doubled(failures, RECHECK),
            (Outcome::Refused | Outcome::Unsupported, _) => self.after_stranger,
            // The peer may have kept a link that is not up here yet.
            (Outcome::Duplicate, _) => self.backoff(0),
        }
    }

    /// Whether a link has lasted long enough to end a series of failures.
    pub(super) fn is_stable(&self, lasted: Duration) -> bool {
        lasted >= self.cap
    }
}
