//! Detection of two processes that run on copies of one store.
//!
//! Copies can send identical `Hello`s, so each process also has a random nonce. Seats report theirs, and those of the
//! seats that they are linked to. A report lasts only as long as its link. `successors` tells a copy with a higher
//! opening from a restart, and `conflicts` stops the processes.
// See `docs/internals/protocol.md#copied-stores`.

use std::cmp::Ordering;

use super::conflicts::{give_way, log_refusal, runs_twice};
use super::{Link, Membership, Peers};
use crate::replica::runtime::{Context, Identity, Outbox};
use crate::sorted::Gather;
use crate::transport::{CloseReason, LinkId};
use crate::types::{Opening, Seat, StoreId};
use crate::wire::{Claim, Conflict, Hello, Message, Run};

/// The most runs in one report. Spares count too, so this exceeds the number of seats.
const MAX_RUNS: usize = 64;

/// A peer's latest [`Message::Runs`].
#[derive(Clone)]
pub(super) struct Report {
    pub(super) own: Run,
    pub(super) linked: Vec<Run>,
}

/// Whether `run` must not vote beside `rival`. A restart has the highest opening, and a second link the same nonce, so
/// neither is ever excluded.
fn excludes(rival: &Run, run: &Run) -> bool {
    rival.claim.store == run.claim.store && rival.claim.opening >= run.claim.opening && rival != run
}

fn exchanges_runs(cx: &Context, hello: &Hello) -> bool {
    cx.me.seat.is_some() && hello.claim.is_some() && cx.rules.refuse_copies()
}

impl Link {
    /// The peer's `Hello`, whether it was accepted or deferred.
    pub(super) fn any_hello(&self) -> Option<&Hello> {
        self.hello.as_ref().or(self.deferred.as_ref())
    }
}

impl Peers {
    pub(super) fn reports(&self) -> impl Iterator<Item = (LinkId, &Report)> {
        self.greeted().filter_map(|(name, link, _)| Some((name, link.report.as_ref()?)))
    }

    /// The report of a seat's holder. It sends one only after it has accepted this node's `Hello`.
    fn report_of(&self, seat: Seat) -> Option<&Report> {
        self.links.get(&self.electorate.voter(seat)?)?.report.as_ref()
    }

    /// Whether this node's reports include a seat's holder.
    pub(crate) fn reports_link_to(&self, seat: Seat) -> bool {
        self.report_of(seat).is_some()
    }

    /// Whether `seat` reports no link to `other`, although both are linked to this node.
    pub(crate) fn lacks_link(&self, seat: Seat, other: Seat) -> bool {
        let reports = self.report_of(seat).zip(self.report_of(other));
        seat != other && reports.is_some_and(|(seat, other)| !seat.linked.contains(&other.own))
    }

    /// Whether a quorum has no link to a store: this seat, which must have none, and the seats that report none.
    pub(crate) fn is_lost_to_quorum(&self, store: StoreId) -> bool {
        let reports = self.electorate.voters().iter().filter_map(|(seat, _)| self.report_of(*seat));
        let lacking = reports.filter(|report| report.linked.iter().all(|run| run.claim.store != store));
        1 + lacking.count() >= self.electorate.quorum()
    }

    /// The runs that this node or one of its peers is linked to.
    pub(super) fn known_runs(&self) -> impl Iterator<Item = &Run> {
        self.reports().flat_map(|(_, report)| report.linked.iter().chain([&report.own]))
    }

    /// The highest opening of a store that this node or one of its peers is linked to.
    pub(super) fn known_opening(&self, store: StoreId) -> Option<Opening> {
        let greeted = self.greeted().filter_map(|(_, _, hello)| hello.claim);
        let claims = self.known_runs().map(|run| run.claim).chain(greeted);
        claims.filter(|claim| claim.store == store).map(|claim| claim.opening).max()
    }

    /// Whether another process is known to run on the same store.
    fn has_rival(&self, run: &Run) -> bool {
        self.known_runs().any(|known| known.claim.store == run.claim.store && known != run)
    }

    pub(super) fn own_run(&self, me: &Identity) -> Option<Run> {
        Some(Run { claim: me.claim()?, nonce: self.nonce })
    }

    /// The claim of a peer that exchanges reports with this node.
    pub(super) fn reporter(&self, cx: &Context, link: LinkId) -> Option<Claim> {
        self.links.get(&link)?.any_hello().filter(|hello| exchanges_runs(cx, hello))?.claim
    }

    fn own_report(&self) -> Message {
        let linked = self.reports().map(|(_, report)| report.own).take(MAX_RUNS).collect();
        Message::Runs { nonce: self.nonce, linked }
    }

    /// Sends this node's report to the seats among these peers.
    pub(super) fn send_runs(&self, cx: &mut Context, links: &[LinkId]) {
        let is_seat = |link: &LinkId| self.hello(*link).is_some_and(|hello| exchanges_runs(cx, hello));
        let links: Vec<LinkId> = links.iter().copied().filter(is_seat).gather();
        cx.outbox.send(&links, &self.own_report());
    }

    /// Holds back a `Hello` that may be a copy's until the peer's nonce is known. Returns whether it did.
    pub(super) fn defer_greeting(&mut self, cx: &mut Context, link: LinkId, hello: &Hello) -> bool {
        let has_resigned = self.resigned.is_some();
        let Some(claim) = hello.claim.filter(|_| exchanges_runs(cx, hello)) else { return has_resigned };
        let Some(Link { report: None, deferred, .. }) = self.links.get_mut(&link) else { return false };
        *deferred = Some(hello.clone());
        if has_resigned || self.must_wait(cx, link, claim) {
            return true;
        }
        let needs_nonce = claim.store == cx.me.store
            || self.known_opening(claim.store) >= Some(claim.opening)
            || self.conflicts.iter().any(|known| known.run.claim == claim || known.rival.claim == claim);
        if needs_nonce {
            cx.outbox.send(&[link], &self.own_report());
        }
        needs_nonce
    }

    /// Handles a peer's report: stops this node, refuses the peer, or accepts it and refuses those that it excludes.
    pub(crate) fn handle_runs(
        &mut self,
        cx: &mut Context,
        membership: &mut Membership,
        link: LinkId,
        nonce: u64,
        linked: &[Run],
    ) {
        let (Some(claim), Some(me)) = (self.reporter(cx, link), self.own_run(&cx.me)) else { return };
        let (peer, linked) = (Run { claim, nonce }, &linked[..linked.len().min(MAX_RUNS)]);
        if peer == me {
            return self.close(cx, membership, link, CloseReason::Itself);
        }
        if self.enforce_conflicts(cx, link, peer, linked) {
            return;
        }
        if self.must_wait(cx, link, claim) {
            return self.hold_successor(cx, membership, link, peer);
        }
        // Copies of several seats may have accepted one another, which must not stop their originals.
        let is_doubted = self.hello(link).is_none() && self.has_rival(&peer);
        for rival in linked.iter().filter(|run| !is_doubted || run.claim.store == claim.store) {
            if excludes(rival, &me) {
                return give_way(&mut cx.outbox, me, *rival, self.was_accepted_by(claim));
            }
            self.close_excluded(cx, membership, *rival);
        }
        if claim.store == me.claim.store {
            return self.meet_rival(cx, link, me, peer, linked);
        }
        let rival = self.known_runs().find(|run| excludes(run, &peer)).copied();
        if let Some(rival) = rival {
            // Two peers that refuse each other would otherwise answer each other for ever.
            if !linked.iter().any(|run| excludes(run, &me)) {
                self.send_rival(&mut cx.outbox, link, peer, rival);
            }
            // A deferred link carries no votes. It stays up, because the peer may have a conflict to report.
            if self.hello(link).is_some() {
                self.close(cx, membership, link, CloseReason::Refused(runs_twice(claim.seat)));
            }
            return;
        }
        self.accept_report(cx, membership, link, Report { own: peer, linked: linked.to_vec() });
        if linked.contains(&me) {
            self.changed |= self.accepted_by.is_empty();
            match self.accepted_by.iter_mut().find(|run| run.claim.seat == claim.seat) {
                Some(run) => *run = peer,
                None => self.accepted_by.push(peer),
            }
        }
    }

    pub(super) fn was_accepted_by(&self, claim: Claim) -> bool {
        self.accepted_by.iter().any(|run| run.claim == claim)
    }

    fn accept_report(&mut self, cx: &mut Context, membership: &mut Membership, link: LinkId, report: Report) {
        if self.may_be_waiting_at(cx, link) {
            // Such a peer has ignored the addresses, and a seat that accepted them earlier may fail to pass them on.
            self.send_addresses(cx, membership, link);
            self.changed |= self.accepted_by.is_empty();
        }
        let Some(from) = self.links.get_mut(&link) else { return };
        let is_first = from.report.replace(report).is_none();
        if let Some(hello) = from.deferred.take().filter(|_| from.hello.is_none()) {
            self.greet(cx, membership, link, hello);
        }
        if is_first {
            self.send_runs(cx, &self.greeted_links());
            self.share_conflicts(cx, link);
        }
    }

    /// Handles the report of another process on this store. What two processes without votes cannot settle is left to
    /// the seats.
    fn meet_rival(&mut self, cx: &mut Context, link: LinkId, me: Run, peer: Run, linked: &[Run]) {
        let (has_voted, is_vetted) = (cx.outbox.has_voted(), self.expects_copies(cx, link));
        let has_served = has_voted || !self.accepted_by.is_empty();
        match peer.claim.opening.cmp(&me.claim.opening) {
            Ordering::Less if has_voted || !is_vetted => self.send_rival(&mut cx.outbox, link, peer, me),
            Ordering::Less => {}
            // Of two equal copies, one may stay only if no seat has accepted the other.
            Ordering::Equal if has_served && linked.iter().all(|run| self.has_rival(run)) => {
                self.send_rival(&mut cx.outbox, link, peer, me);
            }
            Ordering::Greater if has_served && is_vetted => {
                if has_voted || linked.is_empty() {
                    self.refute(cx, link, me, peer);
                }
            }
            Ordering::Equal => give_way(&mut cx.outbox, me, peer, false),
            Ordering::Greater => give_way(&mut cx.outbox, me, peer, has_served),
        }
    }

    /// Closes the links to the peers that another seat's peer excludes. If the two have accepted equal copies,
    /// neither stays.
    fn close_excluded(&mut self, cx: &mut Context, membership: &Membership, rival: Run) {
        loop {
            let excluded = self.reports().find(|(_, report)| excludes(&rival, &report.own));
            let Some((link, &Report { own: peer, .. })) = excluded else { return };
            if peer.claim == rival.claim {
                return self.record_conflict(cx, membership, Conflict { run: peer, rival, stops_both: true });
            }
            // If that process still runs, it dials again.
            self.close(cx, membership, link, CloseReason::restarted());
        }
    }

    /// Reports the run that excludes `peer`, which stops when it learns of it.
    fn send_rival(&self, outbox: &mut Outbox, link: LinkId, peer: Run, rival: Run) {
        // An earlier opening may just be a process that has ended since.
        if peer.claim == rival.claim {
            log_refusal(peer);
        }
        outbox.send(&[link], &Message::Runs { nonce: self.nonce, linked: vec![rival] });
    }
}
