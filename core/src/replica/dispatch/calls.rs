//! Client requests: this node executes them, or sends them to a seat.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::client::{self, Request, status};
use crate::replica::liveness::Outgoing;
use crate::replica::runtime::Origin;
use crate::transport::LinkId;
use crate::types::{CallId, Effect, Error, Generation, Release, SESSIONS};
use crate::wire::{Op, Outcome, Report, Signal};

/// Whether a node with a store answers this itself, even before it can vote.
fn is_about_node(op: &Op) -> bool {
    match op {
        Op::Status {} => true,
        Op::Report { report } => {
            matches!(report, Report::Usage | Report::Findings | Report::Health { .. } | Report::Releases)
        }
        Op::Peek { id } => id.is_in(SESSIONS),
        _ => false,
    }
}

impl Replica {
    /// Whether this node sends its calls to other seats: it has no seat, waits for one, or is still catching up.
    pub(super) fn forwards_calls(&self) -> bool {
        let (membership, me) = (&self.membership, &self.cx.me);
        me.seat.is_none()
            || !membership.may_bootstrap() && (!membership.is_member(me) || membership.is_catching_up(me))
    }

    /// A call of this node's own handle.
    pub(super) fn handle_call(&mut self, call: CallId, op: Op, timeout: Option<Duration>) {
        if let Op::StoreStatus { within, is_recovering } = op {
            return self.room_handler().report_store_status(call, within, is_recovering);
        }
        let is_local = !self.forwards_calls() || self.cx.me.seat.is_some() && is_about_node(&op);
        let request = Request { origin: Origin::Own(call), op, timeout };
        if is_local {
            let early = self.membership.may_bootstrap().then(|| request.op.clone());
            self.handle_request(request);
            early.into_iter().for_each(|op| self.requests.record_early(&self.cx, call, op, timeout));
        } else if let Some(request) = self.handle_mail(request) {
            self.cx.counters.requests += 1;
            let seat = client::preferred_seat(&self.peers, &request.op);
            self.remote.call(&mut self.cx, self.peers.electorate(), call, request.op, timeout, seat);
        }
    }

    /// Holds back unsent calls while several seats greet this node, or all would go to the first.
    pub(crate) fn defer_calls(&mut self, is_deferred: bool) {
        self.remote.is_deferred = is_deferred;
        self.remote.ask_seats(&mut self.cx, self.peers.electorate());
    }

    /// Moves pending calls between this node and other seats when its role changes.
    pub(in crate::replica) fn hand_over_calls(&mut self) {
        if self.requests.has_early() && !self.membership.may_bootstrap() {
            let (forwards_calls, early) = (self.forwards_calls(), self.requests.take_early());
            for (call, (op, deadline)) in early.into_iter().filter(|_| forwards_calls) {
                // The call has had no effect yet, because a node proposes nothing until it is in a cluster.
                let (cx, registers) = (&mut self.cx, &mut self.registers);
                self.requests.cancel(cx, registers, &mut self.watches, Origin::Own(call));
                let timeout = deadline.map(|at| at.saturating_sub(cx.now));
                self.remote.call(cx, self.peers.electorate(), call, op, timeout, None);
            }
        }
        let electorate = self.peers.electorate();
        if electorate.may_vote() && electorate.claimants().is_empty() {
            self.take_back_calls(true);
        }
        self.remote.fill_window(&mut self.cx, self.peers.electorate());
    }

    /// Executes calls that this seat has sent to others before it could vote. It may be the only one with a quorum.
    pub(super) fn take_back_calls(&mut self, is_alone: bool) {
        for (request, effect) in self.remote.take_back(&mut self.cx, is_alone) {
            if effect == Effect::Unknown && self.cx.rules.taken_calls_may_have_won() {
                self.requests.mark_repeated(request.origin);
            }
            self.handle_request(request);
        }
    }

    /// A request that this node is to execute, for its own handle or for an observer.
    pub(super) fn handle_request(&mut self, request: Request) {
        if self.answer_by_health(&request) {
            return;
        }
        if let Op::Guess { id } = request.op {
            let outcome = match (client::peek(self.registers.records(), &id), request.origin) {
                (known, _) if self.may_guess() => known,
                // After a refusal, an observer would need another trip to read the key.
                (Outcome::Value { .. }, Origin::Observer(..)) => {
                    return self.handle_request(Request { op: Op::Get { id }, ..request });
                }
                _ => Outcome::Absent { generation: Generation(0) },
            };
            return client::respond(&mut self.cx.outbox, request.origin, outcome);
        }
        let Some(request) = self.handle_mail(request) else { return };
        let (cx, origin) = (&mut self.cx, request.origin);
        if matches!(request.op, Op::Status {}) && cx.me.seat.is_some() {
            let status = status::current(cx, &self.membership, &self.peers);
            return client::respond(&mut cx.outbox, origin, Outcome::Status { status });
        }
        if let Origin::Observer(link, _) = origin {
            if self.membership.waits(cx.rules, &cx.me) {
                let why =
                    "this node is waiting for a seat and cannot serve requests: use another node".into();
                return client::respond(
                    &mut cx.outbox,
                    origin,
                    Outcome::Failed { error: Error::Refused { why } },
                );
            }
            let electorate = self.peers.electorate();
            // An observer repeats a waiting put to find out whether it should stay here.
            if matches!(request.op, Op::Put { turn: Some(_), .. })
                && !(electorate.may_vote() && electorate.has_quorum())
                && self.requests.has(origin)
            {
                return client::respond(&mut cx.outbox, origin, Signal::SendAgain.into());
            }
            if !client::is_local(&request.op) {
                self.peers.send_catching_up(cx, &self.membership, link);
            }
        }
        if let Op::Backup { number: Some(number), after } = request.op {
            return self.backups.readers.request(cx, &mut self.registers.table, origin, number, after);
        }
        self.requests.start(cx, self.peers.electorate(), &mut self.registers, &mut self.watches, request);
    }

    /// Whether a swap from this seat's entry can be told of its loss, if that entry is outdated. That takes receipts
    /// that have not expired, and seats that remember the end of its generation.
    fn may_guess(&self) -> bool {
        let electorate = self.peers.electorate();
        let is_in_step = |link: &LinkId| {
            let claim = self.peers.hello(*link).and_then(|hello| hello.claim);
            claim.is_some_and(|claim| {
                self.catch_up.has_pulled_all_of(claim.store)
                    && self.quotas.release_of(claim) >= Some(Release::ABSTAINS)
            }) && !self.cx.avoids(*link)
        };
        electorate.may_vote()
            && !self.stall.is_stalled()
            && electorate.links_all_seats()
            && electorate.voter_links().iter().all(is_in_step)
    }

    /// Executes a request about messages between members. Returns any other request.
    fn handle_mail(&mut self, Request { origin, op, timeout }: Request) -> Option<Request> {
        let (cx, sessions) = (&mut self.cx, &self.sessions);
        match (op, origin) {
            (Op::Send { mail }, _) => {
                let outgoing = Outgoing { origin, mail, timeout };
                self.mailboxes.send(cx, &self.peers, sessions, self.registers.records(), outgoing);
            }
            (Op::Receive { n }, Origin::Own(_)) => self.mailboxes.receive(cx, sessions, origin, n),
            (Op::Answer { number, value }, Origin::Own(_)) => {
                self.mailboxes.answer(cx, origin, number, value)
            }
            (op, _) => return Some(Request { origin, op, timeout }),
        }
        None
    }
}
