//! How long a seat waits before it tries again, or finishes another seat's ballot.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::replica::runtime::{Context, LONG_MESSAGE, slow_link_time};
use crate::replica::time::constants::timeouts::URGENT_RETENTION;
use crate::transport::LinkId;

pub(crate) use crate::replica::time::constants::timeouts::{RECHECK, STRAGGLERS};

/// The most extra periods that the proposer of a long value is given.
const MAX_EXTENSIONS: usize = 30;

/// The range of the wait for a quorum. It doubles with each of the first three retries.
pub(crate) fn quorum(cx: &Context, tries: u32) -> RangeInclusive<Duration> {
    let least = cx.settings.retry_after.saturating_mul(2u32.pow(tries.min(3)));
    least..=least.saturating_add(least / 4)
}

/// The wait before an inquiry is repeated.
pub(crate) fn inquiry(cx: &Context) -> Duration {
    cx.paced(cx.settings.retry_after, 3)
}

/// The wait for the home seat to get a forwarded entry chosen.
pub(crate) fn forward(cx: &Context) -> Duration {
    cx.settings.forward_timeout
}

/// Whether that wait starts again, because `length` bytes may still be in transit. It is limited, because a paused home
/// seat answers no ping.
pub(crate) fn extends_forward(cx: &Context, home: LinkId, length: usize, since: Duration) -> bool {
    cx.outbox.may_be_in_transit(home, length, since)
        && cx.now < since.saturating_add(forward(cx) + slow_link_time(length))
}

/// The wait before the first ballot for an observer. An isolated seat may still be able to send, and would outbid the
/// seat to which its observers move. So it waits until they can have cancelled their requests.
pub(crate) fn before_observers_ballot(cx: &Context) -> Option<Duration> {
    cx.probes.is_isolated().then(|| cx.probes.round_trip().saturating_add(cx.settings.backoff))
}

/// Whether an attempt that waits for an entry's end does without its periodic read. A resting seat is linked to all
/// others, and catching up brings it any end that it has missed.
pub(crate) fn skips_recheck(cx: &Context) -> bool {
    cx.is_resting()
}

/// The wait for a proposer to announce its decision, after which a voter finishes the ballot.
pub(crate) fn announcement(cx: &Context) -> Duration {
    cx.settings.finish_after
}

/// How often that wait starts again for a value of `length` bytes.
pub(crate) fn announcement_extensions(length: usize) -> usize {
    (length / LONG_MESSAGE).min(MAX_EXTENSIONS)
}

/// How long vacant keys are kept, and the interval between compactions. Deletions restart the listings of watches, so
/// even an urgent one leaves time for those.
pub(crate) fn retention(cx: &Context, keys: usize, is_urgent: bool) -> Duration {
    let urgent = cx.paced(URGENT_RETENTION, 10).saturating_mul(2 + (keys / 10_000) as u32);
    if is_urgent { urgent.min(cx.settings.keep_names_for) } else { cx.settings.keep_names_for }
}

/// What a seat waits for. In a slow cluster, that can take longer than its timeout.
#[derive(Clone, Copy)]
pub(crate) enum Awaited {
    /// The replies to its own query.
    Replies,
    /// A decision that the home seat, another proposer or another attempt works on.
    Decision,
    /// The end of a rival's ballot, after this many tries of its own.
    Rival { tries: u32 },
    /// The same, or the remaining replies to a ballot that one acceptor has refused.
    RivalOrReplies { tries: u32 },
}

impl Awaited {
    /// The new deadline of an expired timer, if a retry cannot help yet at the cluster's pace.
    pub(crate) fn postponed(self, cx: &Context, since: Duration) -> Option<Duration> {
        // In a fast cluster the random backoff soon outlasts a rival's ballot, and a failed rival costs less.
        let yields = |tries| tries > 4 || cx.paces(3) > cx.settings.retry_after;
        let paces = match self {
            Self::Replies => 3,
            Self::Decision => 4,
            Self::Rival { tries } if yields(tries) => 2 * tries.clamp(1, 4),
            Self::RivalOrReplies { tries } if yields(tries) => 2 + 2 * tries.clamp(1, 4),
            Self::Rival { .. } | Self::RivalOrReplies { .. } => return None,
        };
        cx.postponed(since, paces)
    }
}

/// A query that has failed, or whose replies are inconclusive.
pub(crate) struct Collision {
    /// The number of earlier tries.
    pub(crate) tries: u32,
    /// How long the query took, if its entry is large.
    pub(crate) transfer: Option<Duration>,
    /// Whether another seat's ballot is under way.
    pub(crate) has_rival: bool,
}

impl Collision {
    /// The range from which the wait is drawn. It grows with each try, so that duelling proposers separate.
    pub(crate) fn backoff(&self, cx: &Context) -> RangeInclusive<Duration> {
        let retry_after = cx.settings.retry_after;
        let mut width = cx.settings.backoff.saturating_mul(2u32.pow(self.tries.min(6)));
        if let Some(took) = self.transfer {
            // The rival's ballot takes about as long as this one did, which on a slow link is seconds.
            width = width.max(took.min(retry_after.saturating_mul(8)).saturating_mul(4));
        }
        // An earlier try would outbid the rival, or find the same vote again. Its decision ends the wait.
        let least = if self.has_rival { cx.probes.round_trip().min(retry_after) } else { Duration::ZERO };
        least..=least.saturating_add(width)
    }
}
