//! The state of one forwarded call.

use std::time::Duration;

use super::routing::{is_hedgeable, is_write, seat_timeout, writes_revision};
use super::tries::Tries;
use crate::replica::runtime::Context;
use crate::rules::Rules;
use crate::transport::LinkId;
use crate::types::{Effect, Error, Generation};
use crate::wire::{Message, Op, Outcome, Report};

/// This many timeouts lengthen the next one even if they fall into pauses, as they do on a starved CPU.
const ALWAYS_COUNTED: u32 = 3;

/// See [`Call::unbind_if_outrun`]. The first move only finds the key's generation.
const MAX_MOVES: u8 = 3;

/// See [`Call::awaits_refusals`].
const MAX_PAUSES: u8 = 2;

/// A forwarded call that has no outcome yet.
#[derive(Clone)]
pub(super) struct Call {
    pub(super) op: Op,
    pub(super) deadline: Option<Duration>,
    /// The seat at which it waits, if any.
    pub(super) link: Option<LinkId>,
    /// The number of its request there.
    pub(super) number: u64,
    /// The index of the next seat to try, modulo the number of connected seats.
    pub(super) next_seat: usize,
    /// The number of seats that have timed out.
    pub(super) timeouts: u32,
    /// The number of seats that have refused the call, or were skipped because they are catching up.
    pub(super) refused: usize,
    pub(super) tries: Tries,
    /// How often the call has waited for a full seat to refuse an abandoned try.
    pauses: u8,
    /// When the latest request was sent.
    pub(super) since: Duration,
    /// The same, or when its seat last reported that it waits in a queue.
    pub(super) silent_since: Duration,
    pub(super) created: Duration,
    /// How long this process has been paused since then.
    pub(super) asleep: Duration,
    /// The number of slow seats that it has left.
    pub(super) hedges: usize,
    /// How often a put's generation was over when it arrived.
    pub(super) moves: u8,
    /// The number of the first request for a put that named no generation, although its loss would be reported.
    pub(super) unbound: Option<u64>,
}

impl Call {
    pub(super) fn new(now: Duration, op: Op, deadline: Option<Duration>, next_seat: usize) -> Self {
        Self {
            op,
            deadline,
            link: None,
            number: 0,
            next_seat,
            timeouts: 0,
            refused: 0,
            tries: Tries::default(),
            pauses: 0,
            since: now,
            silent_since: now,
            created: now,
            asleep: Duration::ZERO,
            hedges: 0,
            moves: 0,
            unbound: None,
        }
    }

    /// Rivals can erase and recreate a key during every round trip. Such a put lets its seat choose the generation.
    pub(super) fn unbind_if_outrun(&mut self, op: &mut Op) {
        if let Op::Put { within: within @ Some(_), .. } = op
            && self.moves >= MAX_MOVES
        {
            (*within, self.unbound) = (None, self.unbound.or(Some(self.number)));
        }
    }

    /// Whether this is the request for whose response the call waits.
    pub(super) fn waits_for(&self, link: LinkId, number: u64) -> bool {
        self.link == Some(link) && self.number == number
    }

    /// Records that the latest request had no effect, and can have none.
    pub(super) fn void_latest(&mut self) {
        if let Some(link) = self.link {
            self.tries.void(link, self.number);
        }
    }

    /// The latest request got `StoreFull`. Returns whether to ask again later, when the earlier ones may have too.
    pub(super) fn awaits_refusals(&mut self) -> bool {
        let waits =
            self.pauses < MAX_PAUSES && self.tries.has_abandoned() && matches!(self.op, Op::Put { .. });
        if waits {
            self.void_latest();
            (self.pauses, self.link) = (self.pauses + 1, None);
        }
        waits
    }

    /// The seat has answered Moved.
    pub(super) fn record_moved(&mut self, generation: Generation) {
        if let Op::Put { id, within, .. } = &mut self.op {
            let Some(named) = *within else { return };
            let is_over = generation > named;
            // A busy lock can change hands during every round trip. A request that loses ends its lease, so a late
            // copy does no more harm than that of a cancelled waiter.
            let is_outrun = is_over && named.0 > 0 && id.is_claim();
            *within = (!is_outrun).then_some(named.max(generation));
            if is_over {
                self.moves = self.moves.saturating_add(1);
                self.void_latest();
            }
        }
        // Retry at the same seat, which knows this generation.
        self.next_seat = self.next_seat.wrapping_sub(1);
    }

    /// Repeats a waiting put under its number, in case a message was lost. At another seat it would lose its place.
    /// Returns false if the call has to move.
    pub(super) fn repeat_in_place(&self, cx: &mut Context) -> bool {
        let stays = matches!(self.op, Op::Put { turn: Some(_), .. })
            && self.link.is_some_and(|link| !cx.avoids(link));
        if stays {
            let request = Message::Request { number: self.number, op: self.op.clone(), patience: None };
            cx.outbox.send(self.link.as_slice(), &request);
        }
        stays
    }

    pub(super) fn schedule_probe(&self, cx: &mut Context) {
        if self.link.is_some() && is_hedgeable(cx.now, &self.op, self.since) {
            cx.probes.review(self.since);
        }
    }

    /// Lengthens the next timeout, unless this one has only expired because the process was paused. A device that often
    /// sleeps would otherwise wait minutes before it repeats a lost request.
    pub(super) fn record_timeout(&mut self, now: Duration) {
        let awake = now.saturating_sub(self.created).saturating_sub(self.asleep);
        let counts = self.timeouts < ALWAYS_COUNTED || awake >= seat_timeout(&self.op, self.timeouts);
        // A call that all seats have refused has no link, and its delay does not count as a timeout.
        self.timeouts = self.timeouts.saturating_add((counts && self.link.is_some()).into());
    }

    /// Whether the latest request has spent little time in queues.
    pub(super) fn is_prompt(&self, cx: &Context) -> bool {
        cx.now.saturating_sub(self.since)
            <= cx.settings.retry_after.saturating_add(cx.probes.round_trip() * 4)
    }

    /// Replaces an error that says that nothing happened, if that only holds for the last try of a write.
    pub(super) fn overall(&self, rules: Rules, outcome: Outcome) -> Outcome {
        // An abandoned request may have put the entry in another generation.
        if matches!(outcome, Outcome::Erased { .. }) && self.tries.has_abandoned() {
            return Outcome::Failed { error: Error::LeaseEnded };
        }
        let is_misleading = match (&self.op, &outcome) {
            (op, Outcome::Failed { error: Error::Overloaded { .. } }) if is_write(op) => {
                self.hedges > 0 || self.tries.has_abandoned() || writes_revision(&self.op)
            }
            (Op::End { .. }, Outcome::Failed { error: Error::Overloaded { .. } }) => true,
            // Seats can have different limits.
            (op, Outcome::Failed { error: Error::TooLarge { .. } }) => {
                op.as_swap().is_some() && self.tries.has_abandoned()
            }
            (_, Outcome::Failed { error: Error::StoreFull { .. } }) => {
                self.tries.has_abandoned() && rules.full_means_no_effect()
            }
            (_, Outcome::Value { won: false, entry, .. }) if !entry.is_permanent() => {
                self.unbound.is_some_and(|number| number != self.number) && rules.stray_puts_may_win()
            }
            _ => false,
        };
        if is_misleading && self.tries.is_repeated() {
            Outcome::Failed { error: Error::timeout(Effect::Unknown) }
        } else {
            outcome
        }
    }

    /// The operation for the next seat that executes it.
    pub(super) fn next_try(&self, rules: Rules) -> Op {
        let mut op = self.op.clone();
        if !self.tries.is_empty() && rules.retries_are_marked() {
            op.mark_retry();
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
            Outcome::Value { .. } => !matches!(
                self.op,
                Op::Report {
                    report: Report::Usage | Report::Findings | Report::Releases | Report::Claims { .. }
                }
            ),
            Outcome::Keys { items, .. } => !items.is_empty(),
            Outcome::Absent { .. } => {
                !matches!(self.op, Op::Peek { .. } | Op::Guess { .. } | Op::Report { .. })
            }
            _ => true,
        }
    }
}
