//! This node's sessions and their heartbeats.
//!
//! While any session is open, the node sends heartbeats to all seats, several per `suspend_after`, and counts the
//! acknowledgements. Its sessions are *suspended* unless a quorum has acknowledged a heartbeat sent within the last
//! `suspend_after`. The seats cannot agree to end a session before that point. So a holder that stops on suspension
//! stops before another node can take over, provided that clocks run at about the same rate.
//!
//! A steady clock may stop while the machine sleeps, so the age of a heartbeat is measured on the wall clock too, and
//! the greater age counts.
// See `docs/internals/protocol.md#leases`.

mod demand;
mod episodes;
mod schedule;
mod times;

use std::time::Duration;

use super::extension::{self, Level};
use crate::replica::peers::Electorate;
use crate::replica::registers::Records;
use crate::replica::runtime::{
    Context, Event, Identity, Liveness, Outbox, Output, Timer, Timers, own_session,
};
use crate::replica::time::constants::sessions::LATE_ACK_RETENTION;
use crate::sorted::{Gather, Map, Set};
use crate::timer::Moment;
use crate::transport::LinkId;
use crate::types::{CallId, Epoch, Error, KeyId, Seat, Seats, SessionId, SessionState, Span};
use crate::wire::{Message, Terms};

use demand::Demand;
use episodes::Episodes;
use schedule::Schedule;
use times::{Report, Times};

/// After this many late acknowledgements without a timely quorum, the node logs a warning.
const WARN_AFTER: u32 = 20;

/// This node's sessions. They share one heartbeat, so they are suspended together.
#[derive(Clone)]
pub(crate) struct Sessions {
    open: Map<u64, Open>,
    /// Session numbers, by the call that opened them.
    by_call: Map<CallId, u64>,
    /// Sessions whose opening call waits for a quorum to acknowledge a heartbeat.
    opening: Set<u64>,
    /// Sessions whose state may have changed since it was last published.
    changed: Set<u64>,
    /// Sessions that have ended or were closed, and may still have a mailbox.
    pub(super) closed: Vec<u64>,
    next: u64,
    /// The number of heartbeats sent.
    count: u64,
    demand: Demand,
    episodes: Episodes,
    schedule: Schedule,
    heartbeats: Vec<(u64, Heartbeat)>,
    acknowledged: Option<Acknowledged>,
    times: Times,
    /// What `times` gave at the last acknowledgement.
    suspend_after: Duration,
    suspended: bool,
    suspensions: u64,
    /// Acknowledgements that came too late since the sessions were suspended.
    late_acks: u32,
}

#[derive(Clone)]
struct Open {
    call: CallId,
    published: Option<SessionState>,
    ended: bool,
}

/// The heartbeat that a quorum has acknowledged for the longest.
#[derive(Clone, Copy)]
struct Acknowledged {
    /// Its send time, plus its extension.
    since: Moment,
    /// How long it counts from then. A longer `suspend_after` applies only to later acknowledgements.
    timeout: Duration,
}

impl Acknowledged {
    fn deadline(self) -> Moment {
        self.since.after(self.timeout)
    }
}

#[derive(Clone)]
struct Heartbeat {
    sent: Moment,
    /// The seats that acknowledged it on their own links.
    direct: Seats,
    /// At most two for each seat. Those of different epochs do not form a quorum.
    grants: Vec<Grant>,
}

#[derive(Clone)]
struct Grant {
    seat: Seat,
    epoch: Epoch,
    /// The seat's `suspend_after`, plus any extension.
    time: Duration,
}

impl Heartbeat {
    /// Adds an acknowledgement. Returns the longest time that a quorum of its epoch has granted, if one has.
    fn record(&mut self, new: Grant, quorum: u64) -> Option<Duration> {
        let epoch = new.epoch;
        self.grants.retain(|old| old.seat != new.seat || old.epoch.0 % 2 != epoch.0 % 2);
        debug_assert!(self.grants.iter().filter(|old| old.seat == new.seat).count() <= 1);
        self.grants.push(new);
        let times = || self.grants.iter().filter(|grant| grant.epoch == epoch).map(|grant| grant.time);
        times().filter(|time| times().filter(|other| other >= time).count() as u64 >= quorum).max()
    }
}

impl Sessions {
    pub(crate) fn new(suspend_after: Duration) -> Self {
        Self {
            open: Map::new(),
            by_call: Map::new(),
            opening: Set::new(),
            changed: Set::new(),
            closed: Vec::new(),
            next: 0,
            count: 0,
            demand: Demand::default(),
            episodes: Episodes::default(),
            schedule: Schedule::default(),
            heartbeats: Vec::new(),
            acknowledged: None,
            times: Times::new(suspend_after),
            suspend_after,
            suspended: true,
            suspensions: 0,
            late_acks: 0,
        }
    }

    /// From now on the seats' `suspend_after` applies even if it is longer than this node's.
    pub(crate) fn follow_seats(&mut self) {
        self.times.follows_seats = true;
    }

    pub(crate) fn shortest_report(&self) -> Option<Duration> {
        self.times.reported().min()
    }

    /// The extension to ask for. Seats with longer times than the defaults grant none.
    fn wanted_level(&self, now: Duration) -> Level {
        if self.suspend_after > Level::NONE.timeout() { Level::NONE } else { self.demand.level(now) }
    }

    /// Opens a session. The call is answered once a quorum has acknowledged a heartbeat.
    pub(crate) fn open(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        records: &Records,
        call: CallId,
        timeout: Option<Duration>,
    ) {
        if self.open.len() >= cx.settings.max_requests {
            let error = Error::Overloaded { limit: cx.settings.max_requests as u64 };
            return cx.outbox.output(Output::Opened { call, result: Err(error) });
        }
        let incarnation = cx.me.incarnation();
        while records.has_ended(&SessionId { incarnation, n: self.next }.lease()) {
            self.next += 1;
        }
        let n = self.next;
        self.next += 1;
        if let Some(timeout) = timeout {
            cx.timers.set(cx.after(timeout), Timer::OpenSession(n));
        }
        let first = self.open.is_empty();
        let previous = self.open.insert(n, Open { call, published: None, ended: false });
        debug_assert!(previous.is_none(), "a session number is used once");
        self.by_call.insert(call, n);
        self.opening.insert(n);
        if first {
            self.start_heartbeats(cx, electorate);
        }
        self.schedule.record_use(cx);
        self.answer_opening_calls(cx);
    }

    /// Starts heartbeats for the first open session, unless they are still running.
    fn start_heartbeats(&mut self, cx: &mut Context, electorate: &Electorate) {
        if self.continues_idle(cx) && self.is_answered(cx) {
            return self.schedule_suspension(&mut cx.timers);
        }
        (self.acknowledged, self.suspended) = (None, true);
        self.heartbeats.clear();
        self.send_heartbeat(cx, electorate);
    }

    /// Whether heartbeats go on without a session. Extended ones would cause writes.
    fn continues_idle(&self, cx: &Context) -> bool {
        self.schedule.is_in_use(cx.now) && self.wanted_level(cx.now) == Level::NONE
    }

    fn schedule_suspension(&self, timers: &mut Timers) {
        if let Some(until) = self.answered_until().filter(|_| !self.open.is_empty()) {
            timers.set(until, Timer::Suspend);
        }
    }

    /// Answers the pending opening calls, unless the sessions are suspended.
    fn answer_opening_calls(&mut self, cx: &mut Context) {
        if self.suspended {
            return;
        }
        let opening = std::mem::take(&mut self.opening);
        let calls: Vec<(u64, CallId)> =
            opening.iter().filter_map(|n| Some((*n, self.open.get(n)?.call))).gather();
        self.changed.extend(opening);
        // Publish the state first, so that an owner never sees a session without its actual state.
        self.publish(&mut cx.outbox);
        let incarnation = cx.me.incarnation();
        for (n, call) in calls {
            cx.timers.cancel(Timer::OpenSession(n));
            let session = SessionId { incarnation, n };
            cx.outbox.output(Output::Opened { call, result: Ok(session) });
            cx.emit(Event::SessionOpened(session));
        }
    }

    /// Notifies the owners that all sessions have ended, because the node has stopped.
    pub(crate) fn end_all(&mut self, cx: &mut Context, error: &Error) {
        for (n, open) in &mut self.open {
            open.ended = true;
            self.changed.insert(*n);
            self.closed.push(*n);
        }
        self.publish(&mut cx.outbox);
        for open in std::mem::take(&mut self.open).into_values() {
            cx.outbox.output(Output::Opened { call: open.call, result: Err(error.clone()) });
        }
    }

    /// Ends the sessions of the old cluster, also in the new one, where a pending call may yet name them. The old seats'
    /// acknowledgements no longer count.
    pub(crate) fn change_cluster(&mut self, cx: &mut Context) {
        for n in self.open.keys().copied().filter(|n| !self.opening.contains(n)).gather() {
            self.record_end(n);
            cx.emit(Event::SessionClosed(SessionId { incarnation: cx.me.incarnation(), n }));
        }
        self.heartbeats.clear();
        self.times.forget_reports();
        self.acknowledged = None;
        self.check_suspension(cx);
        self.publish(&mut cx.outbox);
    }

    /// Whether a session of this node is open, and has not ended.
    pub(crate) fn is_open(&self, n: u64) -> bool {
        self.open.get(&n).is_some_and(|open| !open.ended)
    }

    /// Closes a session. The event has its end proposed, so it ends even though this node stays alive.
    pub(crate) fn close(&mut self, cx: &mut Context, n: u64) {
        if let Some(open) = self.open.remove(&n) {
            self.closed.push(n);
            self.by_call.remove(&open.call);
            if self.opening.remove(&n) {
                cx.timers.cancel(Timer::OpenSession(n));
                cx.outbox.output(Output::Opened { call: open.call, result: Err(Error::Closed) });
            }
            cx.emit(Event::SessionClosed(SessionId { incarnation: cx.me.incarnation(), n }));
        }
        if self.open.is_empty() {
            cx.timers.cancel(Timer::Suspend);
        }
    }

    /// Fails the opening call of session `n`, if it is still pending.
    pub(crate) fn time_out(&mut self, cx: &mut Context, electorate: &Electorate, n: u64) {
        if !self.opening.remove(&n) {
            return;
        }
        if let Some(open) = self.open.get(&n) {
            let error = electorate.timed_out();
            cx.outbox.output(Output::Opened { call: open.call, result: Err(error) });
        }
        self.close(cx, n);
    }

    /// Closes the session of a cancelled opening call.
    pub(crate) fn cancel(&mut self, cx: &mut Context, call: CallId) {
        if let Some(n) = self.by_call.get(&call) {
            self.close(cx, *n);
        }
    }

    fn send_heartbeat(&mut self, cx: &mut Context, electorate: &Electorate) {
        self.count += 1;
        self.times.seats = electorate.seats().count();
        let number = self.episodes.next_heartbeat(cx.now, self.wanted_level(cx.now), self.count);
        if extension::is_enabled(&cx.settings) {
            self.demand.record_sent(cx.now, number);
        }
        let oldest = cx.now.saturating_sub(self.suspend_after);
        let kept = match cx.rules.heartbeats_from_sending() {
            true => oldest,
            false => oldest.saturating_sub(LATE_ACK_RETENTION),
        };
        self.heartbeats.retain(|(of, heartbeat)| {
            heartbeat.sent.steady >= kept.saturating_sub(Level::of_heartbeat(*of).extension())
        });
        let before = self.heartbeats.last().map(|(_, heartbeat)| heartbeat.direct);
        let (direct, grants) = Default::default();
        self.heartbeats.push((number, Heartbeat { sent: moment(cx), direct, grants }));
        // Request relaying to seats that have no link, or that missed the previous heartbeat: their link may be dead
        // without having closed.
        let silent = |seat: &Seat| {
            electorate.claimant(*seat).is_none() || before.is_some_and(|heard| !heard.contains(*seat))
        };
        let relay =
            electorate.seats().filter(|seat| electorate.own() != Some(*seat) && silent(seat)).gather();
        let links = self.schedule.recipients(cx.now, electorate, self.suspend_after);
        cx.outbox.send(&links, &Message::Heartbeat { number, relay });
        if let Some(seat) = electorate.own().filter(|_| electorate.hears_sessions(cx)) {
            match Level::of_heartbeat(number) {
                Level::NONE => {
                    for terms in electorate.session_terms(cx, Duration::ZERO) {
                        cx.send_to_self(Message::HeartbeatAck { number, seat, terms });
                    }
                }
                _ => cx.emit(Event::ToSelf(Message::Heartbeat { number, relay: Vec::new() })),
            }
        }
        let timeout =
            self.acknowledged.map_or(self.suspend_after, |last| last.timeout.min(self.suspend_after));
        let interval = self.schedule.interval(cx, timeout);
        // Retry sooner while suspended, because there may have been no seat that could reply.
        let interval = if self.suspended { interval.min(cx.settings.heartbeat) } else { interval };
        cx.timers.set(cx.after(interval), Timer::Heartbeat);
    }

    pub(crate) fn heartbeat_due(&mut self, cx: &mut Context, electorate: &Electorate) {
        if !self.open.is_empty() {
            self.schedule.record_use(cx);
        } else if !self.continues_idle(cx) {
            return self.schedule.stop();
        }
        self.send_heartbeat(cx, electorate);
    }

    /// Ends the episodes that are over. Call this periodically, even while no session is open.
    pub(crate) fn end_episodes(&mut self, cx: &mut Context) {
        self.episodes.end_unused(cx, self.wanted_level(cx.now));
    }

    /// Sends a heartbeat at once. The last one may have been lost with a link, and a new seat may complete a quorum.
    pub(crate) fn seats_changed(&mut self, cx: &mut Context, electorate: &Electorate) {
        if !self.open.is_empty() {
            self.send_heartbeat(cx, electorate);
        }
    }

    pub(crate) fn link_lost(&mut self, link: LinkId) {
        self.schedule.link_lost(link);
    }

    /// Records on which link a seat's acknowledgement arrived. A relayed one does not show that the seat's link works.
    pub(crate) fn record_route(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        link: LinkId,
        number: u64,
        seat: Seat,
    ) {
        self.schedule.record_reply(cx.now, link);
        if let Some((_, heartbeat)) = self.heartbeats.iter_mut().find(|(of, _)| *of == number)
            && electorate.claimant(seat) == Some(link)
        {
            heartbeat.direct.insert(seat);
        }
    }

    pub(crate) fn handle_ack(&mut self, cx: &mut Context, number: u64, seat: Seat, terms: Terms) {
        let Terms { epoch, quorum, suspend_after } = terms;
        let (level, time) = (Level::of_heartbeat(number), times::from_millis(suspend_after));
        let order = (epoch, extension::count_of(number, self.count));
        self.times.record(seat, level, Report { order, time });
        self.apply_times(cx, number, time);
        self.schedule.record_epoch(cx, epoch);
        self.demand.record_ack(cx.now, number, seat, quorum);
        let Some((_, heartbeat)) = self.heartbeats.iter_mut().find(|(of, _)| *of == number) else {
            return self.record_late_ack(cx);
        };
        let epoch = if cx.rules.heartbeats_of_one_roster() { epoch } else { Epoch(0) };
        let Some(granted) = heartbeat.record(Grant { seat, epoch, time }, quorum) else { return };
        let extension = granted.saturating_sub(cx.settings.suspend_after).min(level.extension());
        let since =
            if cx.rules.heartbeats_from_sending() { heartbeat.sent.after(extension) } else { moment(cx) };
        if extension == level.extension() {
            self.episodes.record_granted(level, self.wanted_level(cx.now));
        }
        let new = Acknowledged { since, timeout: self.suspend_after.min(granted.saturating_sub(extension)) };
        let end = |acknowledged: Acknowledged| (acknowledged.deadline().steady, acknowledged.deadline().unix);
        if self.acknowledged.is_none_or(|last| end(last) < end(new)) {
            self.acknowledged = Some(new);
        }
        if self.is_answered(cx) {
            self.late_acks = 0;
            self.set_suspended(false);
            self.answer_opening_calls(cx);
        } else {
            self.record_late_ack(cx);
        }
        self.schedule_suspension(&mut cx.timers);
    }

    /// A shorter time applies at once, even to the heartbeat that is already acknowledged. If it is the one just
    /// `reported`, it counts from heartbeat `number`, because that seat suspects nothing earlier.
    fn apply_times(&mut self, cx: &mut Context, number: u64, reported: Duration) {
        let time = self.times.suspend_after(cx.rules);
        if time < std::mem::replace(&mut self.suspend_after, time) {
            let heard = self.heartbeats.iter().find(|(of, _)| *of == number && reported == time);
            let sent = heard.map_or(Duration::ZERO, |(_, heartbeat)| heartbeat.sent.steady);
            if let Some(last) = &mut self.acknowledged {
                last.timeout = last.timeout.min(sent.saturating_sub(last.since.steady) + time);
            }
            self.schedule_suspension(&mut cx.timers);
            // The next heartbeat was scheduled for the longer timeout.
            cx.timers.set(cx.now, Timer::Heartbeat);
        }
    }

    /// If no extension is coming, the user has to learn why no session opens.
    fn record_late_ack(&mut self, cx: &Context) {
        if self.suspended && (!extension::is_enabled(&cx.settings) || self.demand.is_overdue(cx.now)) {
            self.late_acks = self.late_acks.saturating_add(1);
        }
    }

    /// The steady time at which the sessions become suspended, unless a quorum acknowledges a later heartbeat.
    pub(crate) fn answered_until(&self) -> Option<Duration> {
        self.deadline().map(|deadline| deadline.steady)
    }

    fn deadline(&self) -> Option<Moment> {
        self.acknowledged.map(Acknowledged::deadline)
    }

    fn is_answered(&self, cx: &Context) -> bool {
        self.deadline().is_some_and(|deadline| moment(cx).is_before(deadline))
    }

    /// Suspends the sessions if their deadline has passed. Must run before anything else at a new time.
    pub(crate) fn check_suspension(&mut self, cx: &mut Context) {
        if !self.suspended && !self.is_answered(cx) {
            self.set_suspended(true);
            if cx.rules.suspended_is_final() {
                self.suspensions += 1;
            }
            self.publish(&mut cx.outbox);
        }
    }

    fn set_suspended(&mut self, suspended: bool) {
        if self.suspended != suspended {
            self.suspended = suspended;
            self.changed.extend(self.open.keys().copied());
        }
    }

    /// Marks the open sessions on a page of ended leases whose end has been learned.
    pub(crate) fn check_ends(&mut self, me: &Identity, records: &Records, page: &KeyId) {
        let Some(leases) = Span::of(page).map(|span| span.leases()) else { return };
        let (Some(first), Some(last)) = (own_session(me, leases.start()), own_session(me, leases.end()))
        else {
            return;
        };
        let incarnation = me.incarnation();
        for n in self.open.range(first..=last).map(|(n, _)| *n).gather() {
            if records.has_ended(&SessionId { incarnation, n }.lease()) {
                self.record_end(n);
            }
        }
    }

    pub(crate) fn record_end(&mut self, n: u64) {
        if let Some(open) = self.open.get_mut(&n) {
            open.ended = true;
            self.changed.insert(n);
            self.closed.push(n);
        }
    }

    /// Notifies owners of state changes, and removes the sessions that have ended.
    pub(crate) fn publish(&mut self, outbox: &mut Outbox) {
        if self.changed.is_empty() {
            return;
        }
        let (suspended, suspensions) = (self.suspended, self.suspensions);
        for n in std::mem::take(&mut self.changed) {
            // A session that is still opening has no owner to notify.
            let Some(open) = self.open.get_mut(&n).filter(|_| !self.opening.contains(&n)) else { continue };
            let state = SessionState { suspended, suspensions, ended: open.ended };
            debug_assert!(
                open.published.is_none_or(|last| !last.ended && last.suspensions <= suspensions),
                "an end or a suspension is never taken back"
            );
            if open.published != Some(state) {
                open.published = Some(state);
                outbox.output(Output::Session { n, state });
            }
            if open.ended {
                self.by_call.remove(&open.call);
                self.open.remove(&n);
            }
        }
    }

    /// The state from which a handle can detect suspension using only its clock.
    pub(crate) fn liveness(&self) -> Liveness {
        Liveness {
            deadline: self.deadline().filter(|_| !self.suspended),
            suspensions: self.suspensions,
            is_too_slow: self.late_acks >= WARN_AFTER,
        }
    }
}

fn moment(cx: &Context) -> Moment {
    Moment { steady: cx.now, unix: cx.unix }
}

#[cfg(test)]
mod tests;
