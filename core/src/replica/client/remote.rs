//! Calls that a node without a vote forwards to a seat, and to another seat if the first does not reply.
//!
//! A request may therefore be executed twice. Its entry, leases and request ID are fixed before the first try, and a
//! put names its generation. An abandoned seat may still be executing the put long after the caller has received
//! another client's entry, and must not then write to a later generation.
//!
//! The next seat is asked, under a new request number, if one is slow or has not responded in 2 s. That timeout grows
//! with each seat, and restarts whenever the seat reports that its queue holds the request. Only the response to the
//! latest request is accepted, except that any try can report the win of a renewal.

use std::time::Duration;

use super::Request;
use super::forwarded::Call;
use super::routing::{
    best_seat, first_seat, is_declined, is_hedgeable, is_local, is_renewal, is_stranded, is_write,
    request_limit, seat_paces, seat_timeout, waits_by_design,
};
use super::window::Window;
use crate::replica::peers::{Electorate, Peers};
use crate::replica::runtime::{Context, Event, Origin, Output, Timer, Timers, own_session};
use crate::replica::time::constants::remote::{MAX_HEAD_START, SPREAD, WATCH_DELAY};
use crate::settings::{Settings, millis};
use crate::sorted::{Gather, Map, Table};
use crate::transport::LinkId;
use crate::types::{CallId, Effect, Error, Generation, Lease, SESSIONS, SessionId};
use crate::wire::{Message, Op, Outcome, Version};

/// Call IDs from this one up are internal: the node makes these calls for itself.
const FIRST_INTERNAL: u64 = 1 << 63;

/// Combined with a session's number, the ID of the internal call that watches for its end.
const SESSION_WATCHES: u64 = 3 << 62;

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Remote {
    calls: Table<CallId, Call>,
    /// The call of each try that is kept.
    by_number: Table<u64, CallId>,
    /// The operation of each internal call, kept for retries until it succeeds.
    internal: Map<CallId, Op>,
    next_internal: u64,
    window: Window,
    /// The number of the last backup, and the link to the seat that has it.
    backup: Option<(u64, LinkId)>,
    /// Whether unsent calls wait, because more seats are about to be linked.
    pub(crate) is_deferred: bool,
}

impl Default for Remote {
    fn default() -> Self {
        Self {
            calls: Table::new(),
            by_number: Table::new(),
            internal: Map::new(),
            next_internal: FIRST_INTERNAL,
            window: Window::default(),
            backup: None,
            is_deferred: false,
        }
    }
}

/// A [`Message::Response`], and where it came from.
pub(crate) struct Response {
    pub(crate) link: LinkId,
    pub(crate) number: u64,
    pub(crate) outcome: Outcome,
    /// Whether the peer is known to be a seat of this node's cluster.
    pub(crate) is_from_cluster: bool,
}

impl Remote {
    /// Forwards a call to a seat, starting at the index `seat` if that is given.
    ///
    /// Internal calls are exempt from `max_requests`. Otherwise an observer at the limit would reject its own request
    /// to close a session. That rejection is not retried, so the session would stay open.
    pub(crate) fn call(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        call: CallId,
        op: Op,
        timeout: Option<Duration>,
        seat: Option<usize>,
    ) {
        if self.calls.len() >= request_limit(&cx.settings, &op) && call.0 < FIRST_INTERNAL {
            let error = Error::Overloaded { limit: cx.settings.max_requests as u64 };
            return cx.outbox.answer(Output::Reply { call, outcome: Outcome::Failed { error } });
        }
        let deadline = timeout.map(|timeout| cx.after(timeout));
        if let Some(at) = deadline {
            cx.timers.set(at, Timer::Call(call));
        }
        let op = match op {
            // A queued put never returns another client's entry, so it may continue in any generation.
            Op::Put { id, entry, within: None, turn: None } if cx.rules.bind_to_generation() => {
                Op::Put { id, entry, within: Some(Generation(0)), turn: None }
            }
            op => op,
        };
        let next_seat = seat.unwrap_or_else(|| first_seat(electorate, cx.me.incarnation().node, call, &op));
        self.calls.insert(call, Call::new(cx.now, op, deadline, next_seat));
        self.send_to_next_seat(cx, electorate, call);
    }

    /// Forwards an internal call, which is retried until it succeeds and is exempt from `max_requests` (see
    /// [`call`](Self::call)).
    pub(crate) fn call_for_itself(&mut self, cx: &mut Context, electorate: &Electorate, op: Op) {
        self.next_internal += 1;
        let call = CallId(self.next_internal);
        self.internal.insert(call, op.clone());
        self.call(cx, electorate, call, op, None, None);
    }

    /// Watches for the end of a session of this node, which any other node can cause.
    pub(crate) fn watch_session(&mut self, cx: &mut Context, session: SessionId) {
        let call = CallId(SESSION_WATCHES ^ session.n);
        self.internal.insert(call, Op::Watch { id: session.lease().end(), after: Version::default() });
        cx.timers.set(cx.after(WATCH_DELAY), Timer::Again(call));
    }

    /// Answers a session's watch that is still unsent, because this node has ended the session itself.
    fn skip_watch(&mut self, cx: &mut Context, lease: &Lease) {
        if let Some(call) = own_session(&cx.me, lease).map(|n| CallId(SESSION_WATCHES ^ n))
            && matches!(self.internal.get(&call), Some(Op::Watch { .. }))
            && !self.calls.contains_key(&call)
        {
            cx.timers.cancel(Timer::Again(call));
            self.finish(cx, call, Outcome::Ended {});
        }
    }

    /// Sends an internal call that has failed, or was delayed.
    pub(crate) fn call_again(&mut self, cx: &mut Context, electorate: &Electorate, call: CallId) {
        if let Some(op) = self.internal.get(&call).cloned() {
            self.call(cx, electorate, call, op, None, None);
        }
    }

    fn send_to_next_seat(&mut self, cx: &mut Context, electorate: &Electorate, id: CallId) {
        let Some(call) = self.calls.get(&id) else { return };
        let is_exempt = waits_by_design(&call.op) || is_local(&call.op) || is_renewal(&call.op);
        if is_exempt
            || matches!(call.op, Op::End { .. })
            || id.0 >= FIRST_INTERNAL
            || self.window.admits(id, cx.now.saturating_sub(call.created))
        {
            return self.send(cx, electorate, id);
        }
        self.fill_window(cx, electorate);
    }

    /// Sends the waiting calls for which places have become free.
    pub(crate) fn fill_window(&mut self, cx: &mut Context, electorate: &Electorate) {
        while let Some(id) = self.window.admit_next() {
            self.send(cx, electorate, id);
        }
    }

    /// Sends a call to the next seat, if any is connected, and cancels it at the previous one.
    fn send(&mut self, cx: &mut Context, electorate: &Electorate, id: CallId) {
        let seats = electorate.claimants();
        let number = if cx.rules.match_requests() { cx.next_query().number } else { id.0 };
        let Some(call) = self.calls.get_mut(&id) else { return };
        if let Some(link) = call.link.take() {
            cx.outbox.send(&[link], &Message::Cancel { number: call.number });
        }
        call.number = number;
        cx.timers.cancel(Timer::TryAnotherSeat(id));
        let Some(first) = seats.iter().map(|(_, link)| *link).min() else { return };
        let uses_first_link = call.next_seat == 0 && is_local(&call.op);
        let has_backup = |(number, link): &(u64, LinkId)| {
            matches!(call.op, Op::Backup { number: Some(wanted), .. } if wanted == *number)
                && seats.iter().any(|(_, other)| other == link)
        };
        if !uses_first_link {
            let has_failed = call.timeouts > 0 || call.refused > 0;
            call.next_seat = best_seat(cx, electorate.claimant_links(), call.next_seat, &call.op, has_failed);
        }
        let link = match self.backup.filter(has_backup).map(|(_, link)| link) {
            Some(link) => link,
            None if uses_first_link => first,
            None => seats[call.next_seat % seats.len()].1,
        };
        call.next_seat = call.next_seat.wrapping_add(1);
        (call.link, call.since, call.silent_since) = (Some(link), cx.now, cx.now);
        call.schedule_probe(cx);
        let left = call.deadline.map(|at| at.saturating_sub(cx.now));
        let mut timeout = seat_timeout(&call.op, call.timeouts);
        if let Some(left) = left.filter(|_| call.timeouts == 0 && is_renewal(&call.op)) {
            // One paused seat must not use up a short TTL.
            timeout = timeout.min(left / 2);
        }
        if call.timeouts > 0 {
            timeout += Duration::from_millis(number % millis(SPREAD));
        }
        cx.timers.set(cx.after(timeout), Timer::TryAnotherSeat(id));
        // The seat times out slightly before this node does, so that it can report the reason.
        let patience = left.map(|left| left.saturating_sub((left / 10).min(MAX_HEAD_START)));
        let patience = patience.map(millis);
        let mut op = call.next_try(cx.rules);
        call.unbind_if_outrun(&mut op);
        cx.outbox.send(&[link], &Message::Request { number, op, patience });
        if let Some(dropped) = call.tries.open(link, number) {
            self.by_number.remove(&dropped);
        }
        self.by_number.insert(number, id);
    }

    /// The calls for which `pick` returns true, in the order of their IDs.
    fn select(&mut self, pick: &mut dyn FnMut(&mut Call) -> bool) -> Vec<CallId> {
        self.calls.iter_mut().filter_map(|(id, call)| pick(call).then_some(*id)).gather_keys()
    }

    /// Sends the calls that are at no seat, after the links or the roster have changed.
    pub(crate) fn ask_seats(&mut self, cx: &mut Context, electorate: &Electorate) {
        if self.is_deferred {
            return;
        }
        for id in self.select(&mut |call| call.link.is_none()) {
            if let Some(call) = self.calls.get_mut(&id).filter(|call| call.tries.is_empty()) {
                call.next_seat = first_seat(electorate, cx.me.incarnation().node, id, &call.op);
            }
            self.send_to_next_seat(cx, electorate, id);
        }
    }

    /// Moves the calls on a lost link to other seats.
    pub(crate) fn ask_elsewhere(&mut self, cx: &mut Context, electorate: &Electorate, lost: LinkId) {
        for call in self.select(&mut |call| call.link.take_if(|link| *link == lost).is_some()) {
            self.send_to_next_seat(cx, electorate, call);
        }
    }

    /// Moves calls away from a seat that is catching up, because other seats are faster. A call moves at most once for
    /// each other seat, since those may be catching up too.
    pub(crate) fn avoid_catching_up(&mut self, cx: &mut Context, peers: &Peers, slow: LinkId) {
        let electorate = peers.electorate();
        let others = electorate.claimants().len().saturating_sub(1);
        let calls = self.select(&mut |call| {
            let moves = call.link == Some(slow) && call.refused < others && !is_local(&call.op);
            call.refused += usize::from(moves);
            moves
        });
        for call in calls {
            self.send_to_next_seat(cx, electorate, call);
        }
    }

    /// Whether a call waits for a quorum.
    pub(crate) fn is_waiting(&self) -> bool {
        self.calls.values().any(|call| !waits_by_design(&call.op) && !is_local(&call.op))
    }

    /// Schedules the next probe for the calls that wait for a seat.
    pub(crate) fn schedule_probe(&self, cx: &mut Context) {
        self.calls.values().for_each(|call| call.schedule_probe(cx));
    }

    /// Moves calls from slow seats to others. Each move discards a seat's work, so their number is limited.
    pub(crate) fn hedge(&mut self, cx: &mut Context, electorate: &Electorate) {
        let seats = electorate.claimant_links();
        if seats.iter().all(|link| cx.avoids(*link)) || !seats.iter().any(|link| cx.probes.is_slow(*link)) {
            return;
        }
        let ids = self.select(&mut |_| true);
        for id in ids {
            if let Some(call) = self.calls.get_mut(&id)
                && call.link.is_some_and(|link| cx.probes.is_slow(link))
                && is_hedgeable(cx.now, &call.op, call.since)
                && call.hedges + 1 < seats.len()
                && call.unbound.is_none()
            {
                call.hedges += 1;
                cx.counters.hedged += 1;
                self.send_to_next_seat(cx, electorate, id);
            }
        }
    }

    /// Moves calls of any age away from seats that have no quorum, if another seat can take them.
    pub(crate) fn leave_stranded(&mut self, cx: &mut Context, electorate: &Electorate) {
        let ids = self.select(&mut |call| {
            let serves = |link: &LinkId| !is_stranded(&cx.probes, *link, &call.op);
            call.link.is_some_and(|link| is_stranded(&cx.probes, link, &call.op))
                && electorate.claimant_links().iter().any(serves)
        });
        ids.into_iter().for_each(|id| self.send_to_next_seat(cx, electorate, id));
    }

    /// Records a gap between two inputs. Up to a heartbeat of it is normal.
    pub(crate) fn discount_pause(&mut self, settings: &Settings, gap: Duration) {
        let pause = gap.saturating_sub(settings.heartbeat);
        self.calls.iter_mut().for_each(|(_, call)| call.asleep = call.asleep.saturating_add(pause));
    }

    /// Tries the next seat when [`Timer::TryAnotherSeat`] expires.
    pub(crate) fn ask_another(&mut self, cx: &mut Context, electorate: &Electorate, id: CallId) {
        if let Some(call) = self.calls.get_mut(&id) {
            if let Some(at) =
                call.link.and_then(|_| cx.postponed(call.silent_since, seat_paces(&call.op, call.timeouts)))
            {
                return cx.timers.set(at, Timer::TryAnotherSeat(id));
            }
            if !electorate.may_vote() && call.repeat_in_place(cx) {
                return cx.timers.set(cx.after(seat_timeout(&call.op, 0)), Timer::TryAnotherSeat(id));
            }
            call.record_timeout(cx.now);
            self.send_to_next_seat(cx, electorate, id);
        }
    }

    /// Restarts the timeout of a request that waits in its seat's queue. At another seat it would count as a retry,
    /// whose outcome is unknown if the entry ends.
    pub(crate) fn handle_held(&mut self, cx: &mut Context, link: LinkId, number: u64) {
        if let Some(id) = self.by_number.get(&number).copied()
            && let Some(call) = self.calls.get_mut(&id).filter(|call| call.waits_for(link, number))
        {
            call.silent_since = cx.now;
            cx.timers.set(cx.after(seat_timeout(&call.op, call.timeouts)), Timer::TryAnotherSeat(id));
            // A long turn at one key must not delay the retries for others.
            self.window.remove(id);
        }
    }

    pub(crate) fn handle_response(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        Response { link, number, outcome, is_from_cluster }: Response,
    ) {
        let Some(id) = self.by_number.get(&number).copied() else { return };
        let Some(call) = self.calls.get_mut(&id) else { return };
        if call.describes_cluster(&outcome) && !is_from_cluster {
            return; // The outcome may be that of another cluster.
        }
        if !call.waits_for(link, number) {
            return self.handle_late_response(cx, id, (link, number), outcome);
        }
        if matches!(outcome, Outcome::Failed { error: Error::StoreFull { .. } }) && call.awaits_refusals() {
            return cx.timers.set(cx.after(cx.paced(cx.settings.retry_after, 4)), Timer::TryAnotherSeat(id));
        }
        if let Outcome::Moved { generation } = &outcome {
            if is_write(&call.op) {
                call.record_moved(*generation);
                self.send(cx, electorate, id);
            }
            return;
        }
        if is_declined(&call.op, &outcome) {
            call.refused += 1;
            if matches!(call.op, Op::Put { .. }) {
                call.void_latest();
            }
            if call.refused < electorate.claimants().len() {
                return self.send_to_next_seat(cx, electorate, id);
            }
            if !is_local(&call.op) {
                (call.refused, call.link) = (0, None);
                return cx.timers.set(cx.after(cx.settings.retry_after), Timer::TryAnotherSeat(id));
            }
        }
        if let Outcome::Backup { number, .. } = &outcome {
            self.backup = Some((*number, link));
        }
        if self.window.is_active() {
            self.window.record_answer(id, call.is_prompt(cx));
        }
        let outcome = call.overall(cx.rules, outcome);
        if let (Some(Call { op: Op::End { lease }, .. }), Outcome::Ended {}) =
            (&self.remove_call(&mut cx.timers, id), &outcome)
        {
            self.skip_watch(cx, lease);
        }
        self.finish(cx, id, outcome);
    }

    /// A response to a try that the call has left.
    fn handle_late_response(
        &mut self,
        cx: &mut Context,
        id: CallId,
        (link, number): (LinkId, u64),
        outcome: Outcome,
    ) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        match outcome {
            Outcome::Failed { error: Error::StoreFull { .. } } => call.tries.void(link, number),
            // A renewal leaves its first seat early, and the next may have no quorum. No other try can win as well.
            Outcome::Value { won: true, .. } if is_renewal(&call.op) => {
                self.cancel(cx, id);
                self.finish(cx, id, outcome);
            }
            _ => {}
        }
    }

    /// Replies to the caller. An internal call has no caller, and is retried if it has failed.
    fn finish(&mut self, cx: &mut Context, call: CallId, outcome: Outcome) {
        if call.0 < FIRST_INTERNAL {
            return cx.outbox.answer(Output::Reply { call, outcome });
        }
        if let Outcome::Failed { .. } = outcome {
            return cx.timers.set(cx.after(cx.settings.retry_after), Timer::Again(call));
        }
        if let Some(Op::Watch { id, .. }) = self.internal.remove(&call)
            && let Some(n) = Lease::of_end(&id).and_then(|lease| own_session(&cx.me, &lease))
        {
            cx.emit(Event::SessionEnded(n));
        }
    }

    fn remove_call(&mut self, timers: &mut Timers, id: CallId) -> Option<Call> {
        let call = self.calls.remove(&id)?;
        self.window.remove(id);
        call.tries.numbers().for_each(|number| _ = self.by_number.remove(&number));
        debug_assert!(!self.calls.is_empty() || self.by_number.is_empty(), "a try has outlived its call");
        timers.cancel(Timer::TryAnotherSeat(id));
        timers.cancel(Timer::Call(id));
        Some(call)
    }

    pub(crate) fn time_out(&mut self, cx: &mut Context, electorate: &Electorate, call: CallId) {
        if self.cancel(cx, call) {
            let error = electorate.timed_out();
            cx.outbox.answer(Output::Reply { call, outcome: Outcome::Failed { error } });
        }
    }

    /// Returns whether the call was in progress.
    pub(crate) fn cancel(&mut self, cx: &mut Context, id: CallId) -> bool {
        let Some(call) = self.remove_call(&mut cx.timers, id) else { return false };
        if let Some(link) = call.link {
            cx.outbox.send(&[link], &Message::Cancel { number: call.number });
        }
        true
    }

    /// Removes calls, and returns those of the handle with their effects so far. The node executes them itself,
    /// because it votes now: all of them if it `is_alone`, and otherwise those that several seats have not answered.
    pub(crate) fn take_back(&mut self, cx: &mut Context, is_alone: bool) -> Vec<(Request, Effect)> {
        let mut calls = self.select(&mut |call| is_alone || call.timeouts > 1 && !is_local(&call.op));
        // These have no timers, so they would never qualify.
        calls.extend(self.window.queued());
        let mut taken = Vec::new();
        for id in calls {
            let is_from_handle = self.internal.remove(&id).is_none();
            let Some(call) = self.remove_call(&mut cx.timers, id) else { continue };
            cx.outbox.send(call.link.as_slice(), &Message::Cancel { number: call.number });
            match call.next_try(cx.rules) {
                Op::End { lease } if !is_from_handle => cx.emit(Event::Unused(lease)),
                // A seat learns the end of every lease, so it needs no internal watch.
                _ if !is_from_handle => {}
                _ if call.unbound.is_some() => {
                    self.finish(cx, id, Outcome::Failed { error: Error::timeout(Effect::Unknown) });
                }
                mut op => {
                    // No other seat answers this put any more, so it may continue in any generation.
                    if let Op::Put { within, .. } = &mut op {
                        *within = None;
                    }
                    let matters = match &op {
                        Op::Put { id, .. } | Op::Swap { id, .. } => !id.is_in(SESSIONS),
                        op => is_write(op),
                    };
                    let effect =
                        if matters && !call.tries.is_empty() { Effect::Unknown } else { Effect::None };
                    let timeout = call.deadline.map(|at| at.saturating_sub(cx.now));
                    taken.push((Request { origin: Origin::Own(id), op, timeout }, effect));
                }
            }
        }
        taken
    }

    pub(crate) fn fail_all(&mut self, cx: &mut Context, error: &Error) {
        self.fail(cx, error, &mut |_| true);
    }

    /// Fails the application's swaps that a seat may have executed. Another cluster lacks their receipts.
    pub(crate) fn fail_sent_swaps(&mut self, cx: &mut Context, error: &Error) {
        self.fail(cx, error, &mut |call| match &call.op {
            Op::Swap { id, .. } | Op::Update { id, .. } | Op::Set { id, .. } => {
                !id.is_system() && !call.tries.is_empty()
            }
            _ => false,
        });
    }

    fn fail(&mut self, cx: &mut Context, error: &Error, pick: &mut dyn FnMut(&mut Call) -> bool) {
        for call in self.select(pick) {
            self.remove_call(&mut cx.timers, call);
            self.finish(cx, call, Outcome::Failed { error: error.clone() });
        }
    }
}
