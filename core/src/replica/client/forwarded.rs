//! The state of one forwarded call.

use std::time::Duration;

use super::recall::Recall;
use super::routing::{is_hedgeable, seat_timeout};
use crate::replica::compat;
use crate::replica::runtime::Context;
use crate::transport::LinkId;
use crate::types::{Effect, Error, KeyId, SESSIONS};
use crate::wire::{Op, Outcome};

/// This many timeouts lengthen the next one even if they fall into pauses, as they do on a starved CPU.
const ALWAYS_COUNTED: u32 = 3;

/// A forwarded call that has no outcome yet.
#[derive(Clone)]
pub(super) struct Call {
    pub(super) op: Op,
    pub(super) deadline: Option<Duration>,
    pub(super) link: Option<LinkId>,
    /// The number of the latest request. Responses to earlier ones are ignored.
    pub(super) number: u64,
    /// The index of the next seat to try, modulo the number of connected seats.
    pub(super) next_seat: usize,
    /// The number of seats that have timed out.
    pub(super) timeouts: u32,
    /// The number of seats that have refused the call, or were skipped because they are catching up.
    pub(super) refused: usize,
    /// The number of requests sent that a seat may have executed.
    pub(super) sent: u32,
    /// How many of those have ended in a way that rules out any later effect.
    pub(super) void: u32,
    /// Whether the latest request is one of them.
    pub(super) is_void: bool,
    /// The last two requests that were cancelled, or 0. A full seat still refuses them.
    pub(super) cancelled: [u64; 2],
    /// How often the call has waited for those refusals.
    pub(super) pauses: u8,
    /// When the latest request was sent.
    pub(super) since: Duration,
    pub(super) created: Duration,
    /// How long this process has been paused since then.
    pub(super) asleep: Duration,
    /// The number of slow seats that it has left.
    pub(super) hedges: usize,
    pub(super) recall: Recall,
}

impl Call {
    pub(super) fn record_cancel(&mut self) {
        if !self.is_void {
            self.cancelled = [self.number, self.cancelled[0]];
        }
    }

    /// A seat has refused a request that is no longer any call's latest.
    pub(super) fn record_late_refusal(&mut self, number: u64) {
        for cancelled in self.cancelled.iter_mut().filter(|cancelled| **cancelled == number) {
            (*cancelled, self.void) = (0, self.void.saturating_add(1));
        }
    }

    /// The latest request got `StoreFull`. Returns whether to ask again later, when the earlier ones may have too.
    pub(super) fn awaits_refusals(&mut self) -> bool {
        let waits =
            self.pauses < 2 && self.sent > self.void.saturating_add(1) && matches!(self.op, Op::Put { .. });
        if waits {
            (self.pauses, self.void, self.link) = (self.pauses + 1, self.void.saturating_add(1), None);
        }
        waits
    }

    pub(super) fn schedule_probe(&self, cx: &mut Context) {
        if self.link.is_some_and(|link| is_hedgeable(cx, &self.op, link, self.since)) {
            cx.probes.review(self.since);
        }
    }

    /// Lengthens the next timeout, unless this one has only expired because the process was paused. A device that often
    /// sleeps would otherwise wait minutes before it repeats a lost request.
    pub(super) fn record_timeout(&mut self, cx: &Context) {
        let awake = cx.now.saturating_sub(self.created).saturating_sub(self.asleep);
        let counts = self.timeouts < ALWAYS_COUNTED
            || awake >= seat_timeout(&self.op, self.timeouts)
            || !cx.rules.sleep_lengthens_no_timeout();
        // A call that all seats have refused has no link, and its delay does not count as a timeout.
        self.timeouts = self.timeouts.saturating_add((counts && self.link.is_some()).into());
    }

    /// Whether the latest request has spent little time in queues.
    pub(super) fn is_prompt(&self, cx: &Context) -> bool {
        cx.now.saturating_sub(self.since)
            <= cx.settings.retry_after.saturating_add(cx.probes.round_trip() * 4)
    }

    /// Replaces an error that says that nothing happened, if that only holds for the last try of a write.
    pub(super) fn overall(&self, cx: &Context, outcome: Outcome) -> Outcome {
        let is_misleading = match (&self.op, &outcome) {
            (Op::Swap { value: Some(_), .. }, Outcome::Failed { error: Error::Unsupported { .. } }) => true,
            // A session whose ID nobody has received can only expire.
            (Op::Put { id, .. }, Outcome::Failed { error: Error::Unsupported { .. } }) => !id.is_in(SESSIONS),
            (Op::Swap { .. } | Op::Put { .. }, Outcome::Failed { error: Error::Overloaded { .. } }) => {
                self.hedges > 0 || self.sent > self.void.saturating_add(1) || compat::needs_swaps(&self.op)
            }
            (_, Outcome::Failed { error: Error::StoreFull { .. } }) => {
                self.sent > self.void.saturating_add(1) && cx.rules.full_means_no_effect()
            }
            _ => false,
        };
        if is_misleading && self.sent > 1 {
            Outcome::Failed { error: Error::Timeout { effect: Effect::Unknown } }
        } else {
            outcome
        }
    }

    /// The operation for the next seat that executes it.
    pub(super) fn next_try(&self, cx: &Context) -> Op {
        let mut op = self.op.clone();
        if let Op::Swap { is_retry, .. } = &mut op {
            *is_retry |= self.sent > 0 && cx.rules.retries_are_marked();
        }
        op
    }

    /// Whether an outcome describes a cluster's state, and not just a seat, which may not be in a cluster yet.
    pub(super) fn describes_cluster(&self, outcome: &Outcome) -> bool {
        match outcome {
            Outcome::Failed { .. }
            | Outcome::Status { .. }
            | Outcome::Clock { .. }
            | Outcome::Names { .. } => false,
            Outcome::Value { .. } => !matches!(&self.op, Op::Peek { id } if *id == KeyId::of_usage()),
            Outcome::Keys { items, .. } => !items.is_empty(),
            Outcome::Absent { .. } => !matches!(self.op, Op::Peek { .. }),
            _ => true,
        }
    }
}
