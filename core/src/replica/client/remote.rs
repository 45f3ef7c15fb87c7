//! What a node without a seat does with a call: it asks a seat, and another one if that does not answer.
//!
//! A request may be done twice. So its entry, leases and request id are fixed before the first try, and a put names the
//! generation that it is for: a seat that was given up on may still be at it when the caller has long been told of
//! another's entry, and must not then put the entry into a later generation.

use std::time::Duration;

use crate::replica::peers::{Electorate, Peers};
use crate::replica::runtime::{Context, Event, Output, Timer, own_session, slow_link_time};
use crate::settings::millis;
use crate::sorted::{Gather, Map};
use crate::transport::LinkId;
use crate::types::{CallId, Error, Generation, Lease, NodeId, SessionId};
use crate::wire::{Message, Op, Outcome};

/// How long the first seat has before another is asked. Each further one has twice as long, up to the second time: what
/// is on its way from a seat that was given up on is lost, and on a slow link it may take longer than that each time.
const ASK_ANOTHER: Duration = Duration::from_secs(2);
const AT_MOST: Duration = Duration::from_secs(30);

/// And how long where the answer may be long in coming: not for ever, since the seat may be cut off from the others.
const WATCH_ELSEWHERE: Duration = Duration::from_secs(10);
const WAIT_ELSEWHERE: Duration = Duration::from_secs(30);

/// Calls from here on are the node's own.
const INTERNAL: u64 = 1 << 63;

/// How long a seat has, after so many had not long enough.
fn patience(op: &Op, late: u32) -> Duration {
    match op {
        Op::Watch { .. } | Op::Changes { .. } => WATCH_ELSEWHERE,
        // Another seat does not have it.
        Op::Backup { .. } => WAIT_ELSEWHERE.saturating_mul(2u32.pow(late.min(5))),
        // At another seat it is the last again, so it has ever longer where many wait.
        Op::Put { turn: Some(_), .. } => WAIT_ELSEWHERE.saturating_mul(2u32.pow(late.min(5))),
        op => {
            // A long value takes its time on a slow link, and would come twice.
            let length = if let Op::Put { entry, .. } = op { entry.value.cbor().len() } else { 0 };
            let first = ASK_ANOTHER + slow_link_time(length);
            first.saturating_mul(2u32.saturating_pow(late)).min(AT_MOST.max(first))
        }
    }
}

/// Whether a seat answers it with what it knows itself, and asks nobody.
pub(crate) fn is_local(op: &Op) -> bool {
    matches!(op, Op::Status {} | Op::Peek { .. } | Op::Keys { .. } | Op::Backup { .. })
}

/// The place among the seats of the one that is asked first.
///
/// A query for one seat's own view goes to the seat that was found first: a user that names one address wants to hear that seat,
/// even when it has named the others meanwhile. Entries go to their keys' home seats, which would be asked to propose them anyway.
/// A watcher of many keys stays at one seat: any other one does not know how far it has come, and would tell it all anew, at once.
/// All else is spread over the seats.
fn first_seat(electorate: &Electorate, me: NodeId, call: CallId, op: &Op) -> usize {
    let home = match op {
        op if is_local(op) => return 0,
        Op::Put { id, .. } => electorate.home_index(id),
        // A thief's put has to be in the queue before the thief learns whom to end.
        Op::Get { id } if id.is_in("$lock") => electorate.home_index(id),
        Op::End { lease } => electorate.home_index(&lease.end()),
        Op::Changes { .. } => Some(me.0[0].into()),
        _ => None,
    };
    home.unwrap_or_else(|| usize::try_from(call.0 % 1_000_003).unwrap_or(0))
}

/// The calls that seats are asked to do.
#[derive(Clone)]
pub(crate) struct Remote {
    calls: Map<CallId, Call>,
    by_number: Map<u64, CallId>,
    /// The node's own calls: what each asks for, until it is done.
    internal: Map<CallId, Op>,
    next_internal: u64,
    /// The number of the last backup, and the link to the seat that has it.
    backup: Option<(u64, LinkId)>,
}

/// A call that a seat is asked to do.
#[derive(Clone)]
struct Call {
    op: Op,
    deadline: Option<Duration>,
    link: Option<LinkId>,
    /// The number of the request that was sent last. Responses to earlier ones are of no use any more.
    number: u64,
    tries: usize,
    /// How many seats had not long enough.
    late: u32,
    /// How many seats have refused it.
    refused: usize,
}

impl Call {
    /// Whether an outcome says how it is in a cluster, and not at a seat alone, which may be in none yet.
    fn is_of_cluster(&self, outcome: &Outcome) -> bool {
        match outcome {
            Outcome::Failed { .. } | Outcome::Status { .. } | Outcome::Clock { .. } => false,
            Outcome::Keys { items, .. } => !items.is_empty(),
            Outcome::Absent { .. } => !matches!(self.op, Op::Peek { .. }),
            _ => true,
        }
    }
}

impl Default for Remote {
    fn default() -> Self {
        Self {
            calls: Map::new(),
            by_number: Map::new(),
            internal: Map::new(),
            next_internal: INTERNAL,
            backup: None,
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
    /// Has a seat do something.
    pub(crate) fn call(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        call: CallId,
        op: Op,
        timeout: Option<Duration>,
    ) {
        if self.calls.len() >= cx.settings.max_requests && call.0 < INTERNAL {
            let error = Error::Overloaded { limit: cx.settings.max_requests as u64 };
            return cx.outbox.answer(Output::Reply { call, outcome: Outcome::Failed { error } });
        }
        let deadline = timeout.map(|timeout| cx.after(timeout));
        if let Some(at) = deadline {
            cx.timers.set(at, Timer::Call(call));
        }
        let op = match op {
            // A put that waits is never told of another's entry, and may go on in any generation.
            Op::Put { id, entry, within: None, turn: None } if cx.rules.bind_to_generation() => {
                Op::Put { id, entry, within: Some(Generation(0)), turn: None }
            }
            op => op,
        };
        let tries = first_seat(electorate, cx.me.incarnation().node, call, &op);
        self.calls.insert(call, Call { op, deadline, link: None, number: 0, tries, late: 0, refused: 0 });
        self.ask(cx, electorate, call);
    }

    /// Has a seat do something for the node itself, until it is done.
    pub(crate) fn call_for_itself(&mut self, cx: &mut Context, electorate: &Electorate, op: Op) {
        self.next_internal += 1;
        let call = CallId(self.next_internal);
        self.internal.insert(call, op.clone());
        self.call(cx, electorate, call, op, None);
    }

    /// A call that the node makes for itself failed a moment ago.
    pub(crate) fn call_again(&mut self, cx: &mut Context, electorate: &Electorate, call: CallId) {
        if let Some(op) = self.internal.get(&call).cloned() {
            self.call(cx, electorate, call, op, None);
        }
    }

    fn ask(&mut self, cx: &mut Context, electorate: &Electorate, id: CallId) {
        let seats = electorate.claimants();
        let number = if cx.rules.match_requests() { cx.next_query().number } else { id.0 };
        let Some(call) = self.calls.get_mut(&id) else { return };
        self.by_number.remove(&call.number);
        if let Some(link) = call.link.take() {
            cx.outbox.send(&[link], &Message::Cancel { number: call.number });
        }
        call.number = number;
        self.by_number.insert(number, id);
        cx.timers.cancel(Timer::TryAnotherSeat(id));
        let Some(first) = seats.iter().map(|(_, link)| *link).min() else { return };
        let asks_first = call.tries == 0 && is_local(&call.op);
        let has_it = |(number, link): &(u64, LinkId)| {
            matches!(call.op, Op::Backup { number: Some(wanted), .. } if wanted == *number)
                && seats.iter().any(|(_, other)| other == link)
        };
        if !asks_first && cx.is_catching_up(seats[call.tries % seats.len()].1) {
            let in_turn = seats.iter().cycle().skip(call.tries % seats.len()).take(seats.len());
            call.tries =
                call.tries.wrapping_add(in_turn.take_while(|(_, link)| cx.is_catching_up(*link)).count());
        }
        let link = match self.backup.filter(has_it) {
            Some((_, link)) => link,
            None if asks_first => first,
            None => seats[call.tries % seats.len()].1,
        };
        call.tries = call.tries.wrapping_add(1);
        call.link = Some(link);
        cx.timers.set(cx.after(patience(&call.op, call.late)), Timer::TryAnotherSeat(id));
        // The seat gives up a little before this node does, and can then say why.
        let left = call.deadline.map(|at| at.saturating_sub(cx.now));
        let patience = left.map(|left| left.saturating_sub((left / 10).min(Duration::from_millis(200))));
        let patience = patience.map(millis);
        cx.outbox.send(&[link], &Message::Request { number, op: call.op.clone(), patience });
    }

    /// Links or the roster have changed: calls that found no seat ask one.
    pub(crate) fn ask_seats(&mut self, cx: &mut Context, electorate: &Electorate) {
        let waiting: Vec<CallId> =
            self.calls.iter().filter(|(_, call)| call.link.is_none()).map(|(id, _)| *id).gather();
        for call in waiting {
            self.ask(cx, electorate, call);
        }
    }

    /// A link is down: what was asked there is asked elsewhere.
    pub(crate) fn ask_elsewhere(&mut self, cx: &mut Context, electorate: &Electorate, lost: LinkId) {
        let mut waiting = Vec::new();
        for (id, call) in &mut self.calls {
            if call.link == Some(lost) {
                call.link = None;
                waiting.push(*id);
            }
        }
        for call in waiting {
            self.ask(cx, electorate, call);
        }
    }

    /// A seat has yet to copy what it needs, and others are quicker. It has the calls until they are asked; all of them once at most, since
    /// they may be no better.
    pub(crate) fn avoid_catching_up(&mut self, cx: &mut Context, peers: &Peers, slow: LinkId) {
        let electorate = peers.electorate();
        let others = electorate.claimants().len().saturating_sub(1);
        let is_there =
            |call: &&mut Call| call.link == Some(slow) && call.refused < others && !is_local(&call.op);
        let mut calls = Vec::new();
        for (id, call) in &mut self.calls {
            if let Some(call) = Some(call).filter(is_there) {
                call.refused += 1;
                calls.push(*id);
            }
        }
        for call in calls {
            self.ask(cx, electorate, call);
        }
    }

    /// A seat has had a call for long enough.
    pub(crate) fn ask_another(&mut self, cx: &mut Context, electorate: &Electorate, id: CallId) {
        if let Some(call) = self.calls.get_mut(&id) {
            // No seat has it where all have refused it.
            call.late = call.late.saturating_add(call.link.is_some().into());
            self.ask(cx, electorate, id);
        }
    }

    /// A seat has answered.
    pub(crate) fn handle_response(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        Response { link, number, outcome, is_from_cluster }: Response,
    ) {
        let Some(id) = self.by_number.get(&number).copied() else { return };
        let Some(call) = self.calls.get_mut(&id) else { return };
        if call.is_of_cluster(&outcome) && !is_from_cluster {
            return; // This is how it is in another cluster, perhaps.
        }
        if let Outcome::Moved { generation } = &outcome {
            if let (true, Op::Put { within: Some(within), .. }) = (call.link == Some(link), &mut call.op) {
                *within = (*within).max(*generation);
                // The same seat knows best.
                call.tries = call.tries.wrapping_sub(1);
                self.ask(cx, electorate, id);
            }
            return;
        }
        if call.link == Some(link)
            && matches!(outcome, Outcome::Failed { error: Error::Refused { .. } })
            && !matches!(call.op, Op::Send { .. })
        {
            // Its node waits for a seat. Others have one.
            call.refused += 1;
            if call.refused < electorate.claimants().len() {
                return self.ask(cx, electorate, id);
            }
            // Or they wait for theirs, too, and get them in a moment.
            if !is_local(&call.op) {
                (call.refused, call.link) = (0, None);
                return cx.timers.set(cx.after(cx.settings.retry_after), Timer::TryAnotherSeat(id));
            }
        }
        if call.link == Some(link) {
            if let Outcome::Backup { number, .. } = &outcome {
                self.backup = Some((*number, link));
            }
            self.forget(cx, id);
            self.finish(cx, id, outcome);
        }
    }

    /// A call has its outcome.
    fn finish(&mut self, cx: &mut Context, call: CallId, outcome: Outcome) {
        if call.0 < INTERNAL {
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

    fn forget(&mut self, cx: &mut Context, id: CallId) -> Option<Call> {
        let call = self.calls.remove(&id)?;
        self.by_number.remove(&call.number);
        cx.timers.cancel(Timer::TryAnotherSeat(id));
        cx.timers.cancel(Timer::Call(id));
        Some(call)
    }

    /// A call has run out of time.
    pub(crate) fn time_out(&mut self, cx: &mut Context, electorate: &Electorate, call: CallId) {
        if self.cancel(cx, call) {
            let error = electorate.timed_out();
            cx.outbox.answer(Output::Reply { call, outcome: Outcome::Failed { error } });
        }
    }

    /// A call is not wanted any more; true if it was under way.
    pub(crate) fn cancel(&mut self, cx: &mut Context, id: CallId) -> bool {
        let Some(call) = self.forget(cx, id) else { return false };
        if let Some(link) = call.link {
            cx.outbox.send(&[link], &Message::Cancel { number: call.number });
        }
        true
    }

    /// This node votes, and no other seat is there to do its calls: it does them itself. These are the calls, with the time that they
    /// have left.
    pub(crate) fn take_back(&mut self, cx: &mut Context) -> Vec<(CallId, Op, Option<Duration>)> {
        let calls: Vec<CallId> = self.calls.keys().copied().gather();
        let mut taken = Vec::new();
        for id in calls {
            let is_own = self.internal.remove(&id).is_none();
            let Some(call) = self.forget(cx, id) else { continue };
            match call.op {
                Op::End { lease } if !is_own => {
                    let incarnation = cx.me.incarnation();
                    let session = own_session(&cx.me, &lease).map(|n| SessionId { incarnation, n });
                    session.into_iter().for_each(|session| cx.emit(Event::SessionClosed(session)));
                }
                // A seat learns of all ends.
                _ if !is_own => {}
                mut op => {
                    // Nobody else answers for a put any more, so it may go on in any generation.
                    if let Op::Put { within, .. } = &mut op {
                        *within = None;
                    }
                    taken.push((id, op, call.deadline.map(|at| at.saturating_sub(cx.now))));
                }
            }
        }
        taken
    }

    /// All calls fail.
    pub(crate) fn fail_all(&mut self, cx: &mut Context, error: &Error) {
        let calls: Vec<CallId> = self.calls.keys().copied().gather();
        for call in calls {
            self.forget(cx, call);
            self.finish(cx, call, Outcome::Failed { error: error.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Bucket;

    #[test]
    fn a_watcher_of_many_keys_stays_at_one_seat() {
        let (electorate, me) = (Electorate::of_three(), NodeId([7; 16]));
        let op = Op::Changes { bucket: Bucket::default(), prefix: String::new(), after: None };
        let places = [1, 2, 3].map(|call| first_seat(&electorate, me, CallId(call), &op));
        assert_eq!(places, [places[0]; 3]);
    }
}
