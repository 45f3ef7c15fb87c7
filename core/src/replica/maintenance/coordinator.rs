//! The coordinator's side of a pause, which backups and compactions share.

use std::time::Duration;

use super::pause::{Step, max_pause};
use crate::paxos::QueryId;
use crate::replica::durability::CatchUp;
use crate::replica::durability::catch_up::Progress;
use crate::replica::peers::{Electorate, Peers, Poll};
use crate::replica::registers::Records;
use crate::replica::runtime::{Context, Timer};
use crate::replica::time::constants::coordinator::{CATCH_UP_PER_KEY, EXTEND_EVERY, STRAGGLERS};
use crate::transport::LinkId;
use crate::types::{Seat, Seats};
use crate::wire::Message;

/// The percentage of this seat's changes that a peer must have pulled even after that wait, if it pulls at all.
const BULK: u32 = 90;

/// The most by which timeouts multiply the time for a step, during which writes wait. That time follows the pace too.
const MAX_SCALE: u32 = 16;

/// A seat's acknowledgement of a step.
#[derive(Clone, Copy)]
pub(crate) struct Ack {
    pub(crate) query: QueryId,
    pub(crate) step: Step,
    pub(crate) seat: Seat,
    /// What that seat had learned by then.
    pub(crate) progress: Progress,
}

/// What a coordinator knows of the other seats.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) peers: &'a Peers,
    pub(crate) catch_up: &'a CatchUp,
}

impl View<'_> {
    /// Whether this seat and a peer are within a page of each other's changes. After a long wait it is enough that
    /// both have copied the bulk of them.
    fn is_level(self, link: LinkId, is_late: bool) -> bool {
        let Some(claim) = self.peers.hello(link).and_then(|hello| hello.claim) else { return false };
        self.catch_up.has_caught_up(claim.store, 1)
            && (is_late || !self.catch_up.has_more_pages(link))
            && self.peers.catch_up_percent(claim.store).unwrap_or(BULK) >= if is_late { BULK } else { 100 }
    }
}

pub(super) enum Verdict {
    Pending,
    /// Enough seats hold, and this one knows their decisions. The caller requests the last step.
    Held,
    /// Enough of those seats have acknowledged the last step.
    Finished,
    Failed,
}

/// Requests the steps of one pause at a time.
#[derive(Clone, Default)]
pub(crate) struct Coordinator {
    step: Option<Step>,
    /// The acknowledgements of `step`. `None` until the first step is requested.
    poll: Option<Poll<Progress>>,
    /// The start of the step, or of the wait before the first.
    since: Duration,
    /// When the seats were last sent anything.
    sent: Duration,
    /// The seats that counted for [`Verdict::Held`].
    holders: Seats,
    /// Consecutive pauses that timed out while seats were holding. Each gives the next more time.
    timeouts: u32,
}

impl Coordinator {
    /// Starts a pause as soon as enough seats have caught up, unless one has been started.
    pub(super) fn start(&mut self, now: Duration, step: Step) {
        if self.step.is_none() {
            (self.step, self.since) = (Some(step), now);
        }
    }

    pub(super) fn stop(&mut self) {
        (self.step, self.poll) = (None, None);
    }

    pub(crate) fn is_started(&self) -> bool {
        self.step.is_some()
    }

    pub(super) fn is_pausing(&self) -> bool {
        self.poll.is_some()
    }

    /// Requests a step from all voting seats, including this one.
    pub(super) fn request(&mut self, cx: &mut Context, electorate: &Electorate, step: Step) {
        let query = self.enter(cx, electorate, step);
        self.send(cx, electorate, Message::Pause { query, step: step as u32 });
    }

    /// Requests [`Step::Freeze`]. Each seat first catches up with this one, up to change number `learned`.
    pub(super) fn request_freeze(&mut self, cx: &mut Context, electorate: &Electorate, learned: u64) {
        let query = self.enter(cx, electorate, Step::Freeze);
        self.send(cx, electorate, Message::Bind { query, learned });
    }

    /// All steps of a pause have one query.
    fn enter(&mut self, cx: &mut Context, electorate: &Electorate, step: Step) -> QueryId {
        (self.step, self.since) = (Some(step), cx.now);
        let poll = self.poll.get_or_insert_with(|| Poll::start(cx, electorate.epoch()));
        poll.restart(electorate.epoch());
        poll.id()
    }

    fn send(&mut self, cx: &mut Context, electorate: &Electorate, message: Message) {
        self.sent = cx.now;
        if let Some(poll) = &self.poll {
            poll.ask_all(cx, electorate, message);
        }
    }

    /// Repeats a backup's first step to a seat that has started to vote. Only a seat that has that step takes the next.
    pub(crate) fn ask_again(&self, cx: &mut Context, electorate: &Electorate, seat: Seat) {
        if let Some(poll) = self.poll.as_ref().filter(|_| self.step == Some(Step::Drain)) {
            poll.ask_again(
                cx,
                electorate,
                seat,
                &Message::Pause { query: poll.id(), step: Step::Drain as u32 },
            );
        }
    }

    pub(crate) fn record(&mut self, ack: Ack) {
        if let Some(poll) = self.poll.as_mut().filter(|_| self.step == Some(ack.step)) {
            poll.record(ack.seat, ack.query, ack.progress);
        }
    }

    /// How far this seat has to catch up with another.
    pub(crate) fn target(&self, seat: Seat) -> Option<Progress> {
        self.poll.as_ref()?.reply_of(seat).copied().filter(|_| self.step == Some(Step::Hold))
    }

    /// Takes the next step once `needed` seats have acknowledged this one.
    pub(super) fn advance(
        &mut self,
        cx: &mut Context,
        view: View<'_>,
        records: &Records,
        needed: usize,
    ) -> Verdict {
        debug_assert!(self.step.is_some() || self.poll.is_none(), "a poll ends with its pause");
        let Some(step) = self.step else { return Verdict::Pending };
        let (electorate, elapsed) = (view.peers.electorate(), cx.now.saturating_sub(self.since));
        let (links, is_able) = (electorate.voter_links(), electorate.may_vote() && electorate.has_quorum());
        let Some(poll) = &self.poll else {
            // Catching up takes time in proportion to the store, so most of it must precede the pause.
            let limit = CATCH_UP_PER_KEY * u32::try_from(records.len()).unwrap_or(u32::MAX);
            let is_late = elapsed >= limit.saturating_add(max_pause(cx));
            let level = 1 + links.iter().filter(|link| view.is_level(**link, is_late)).count();
            if !is_able {
                self.since = cx.now;
            } else if level >= needed {
                self.request(cx, electorate, step);
            }
            return Verdict::Pending;
        };
        let (query, is_draining) = (poll.id(), matches!(step, Step::Drain | Step::DrainToFreeze));
        let counts = |(seat, progress): &&(Seat, Progress)| match step {
            Step::Hold => view.catch_up.knows(cx, *progress) || !cx.rules.catch_up_before_freeze(),
            // The others will depend on this seat's disk.
            Step::DrainToFreeze => electorate.own().is_some_and(|own| poll.reply_of(own).is_some()),
            _ => is_draining || self.holders.contains(*seat),
        };
        let seats: Seats = poll.replies().iter().filter(counts).map(|(seat, _)| *seat).collect();
        let scale = self.timeouts + 1;
        if seats.count() < needed {
            let catches_up = matches!(step, Step::Hold | Step::Freeze);
            if !is_able || elapsed >= max_pause(cx).saturating_mul(if catches_up { scale } else { 1 }) {
                self.timeouts += u32::from(catches_up && is_able && scale < MAX_SCALE);
                self.request(cx, electorate, Step::Resume);
                self.stop();
                return Verdict::Failed;
            }
        } else if step == Step::Hold {
            self.holders = seats;
            return Verdict::Held;
        } else if !is_draining {
            *self = Self::default();
            return Verdict::Finished;
        } else if seats.count() > links.iter().filter(|link| !cx.probes.is_detour(**link)).count()
            || elapsed >= cx.paced(STRAGGLERS, 2).saturating_mul(scale)
        {
            // Until now, a linked seat that was still draining may have needed the votes of the others.
            self.request(cx, electorate, Step::Hold);
        }
        if cx.now >= self.sent.saturating_add(EXTEND_EVERY) {
            self.send(cx, electorate, Message::Pause { query, step: Step::Extend as u32 });
        }
        cx.timers.set(cx.after((elapsed / 2).clamp(STRAGGLERS / 2, EXTEND_EVERY)), Timer::Pause);
        Verdict::Pending
    }
}
