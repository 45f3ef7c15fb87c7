//! Detection of two processes that run on copies of one store (`docs/internals/protocol.md#copied-stores`).
//!
//! Copies can send identical `Hello`s, so each process also has a random nonce. Seats report theirs, and those of the
//! seats that they are linked to. A report lasts only as long as its link, so nothing here outlives a conflict.

use tracing::warn;

use super::{Link, Membership, Peers};
use crate::replica::runtime::Context;
use crate::sorted::Gather;
use crate::transport::{CloseReason, LinkId};
use crate::types::Seat;
use crate::wire::versions::HAS_RUNS;
use crate::wire::{Claim, Hello, Message, Run};

/// The most runs in one report. Spares count too, so this exceeds the number of seats.
const MAX_RUNS: usize = 64;

/// A peer's latest [`Message::Runs`].
#[derive(Clone)]
pub(super) struct Report {
    own: Run,
    linked: Vec<Run>,
}

/// Whether `run` must not vote beside `rival`. A restart has the highest opening, and a second link the same nonce, so
/// neither is ever excluded.
fn excludes(rival: &Run, run: &Run) -> bool {
    rival.claim.store == run.claim.store && rival.claim.opening >= run.claim.opening && rival != run
}

fn exchanges_runs(cx: &Context, hello: &Hello) -> bool {
    cx.me.seat.is_some() && hello.claim.is_some() && hello.newest >= HAS_RUNS && cx.rules.refuse_copies()
}

/// The reason why a copy is refused. Both sides log it.
pub(crate) fn runs_twice(seat: Seat) -> String {
    format!(
        "{seat} is running twice: its data directory was copied. Each copy may lack votes of the other, so stop \
         both, run `paxoskv replace {}`, and start one node with an empty data directory",
        seat.get()
    )
}

impl Peers {
    fn reports(&self) -> impl Iterator<Item = (LinkId, &Report)> {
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

    /// The runs that this node or one of its peers is linked to.
    fn known_runs(&self) -> impl Iterator<Item = &Run> {
        self.reports().flat_map(|(_, report)| report.linked.iter().chain([&report.own]))
    }

    /// The claim of a peer that exchanges reports with this node.
    fn reporter(&self, cx: &Context, link: LinkId) -> Option<Claim> {
        let link = self.links.get(&link)?;
        link.hello.as_ref().or(link.deferred.as_ref()).filter(|hello| exchanges_runs(cx, hello))?.claim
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
        let Some(claim) = hello.claim.filter(|_| exchanges_runs(cx, hello)) else { return false };
        let is_running = self
            .known_runs()
            .map(|run| run.claim)
            .chain(self.greeted().filter_map(|(_, _, hello)| hello.claim))
            .any(|known| known.store == claim.store && known.opening >= claim.opening);
        let Some(Link { report: None, deferred, .. }) = self.links.get_mut(&link) else { return false };
        if !is_running && claim.store != cx.me.store {
            return false;
        }
        *deferred = Some(hello.clone());
        cx.outbox.send(&[link], &self.own_report());
        true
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
        let (Some(claim), Some(own)) = (self.reporter(cx, link), cx.me.claim()) else { return };
        let (peer, me) = (Run { claim, nonce }, Run { claim: own, nonce: self.nonce });
        if peer == me {
            return self.close(cx, membership, link, CloseReason::Itself);
        }
        // Of two equal copies that meet, one may stay only if no seat has accepted the other.
        let stays = claim == own && linked.is_empty() && !self.seat_links().is_empty();
        if let Some(rival) = linked.iter().chain((!stays).then_some(&peer)).find(|run| excludes(run, &me)) {
            return self.give_way(cx, me, *rival);
        }
        let linked = &linked[..linked.len().min(MAX_RUNS)];
        self.was_accepted |= linked.contains(&me);
        linked.iter().for_each(|rival| self.close_excluded(cx, membership, *rival));
        let rival = self.known_runs().chain([&me]).find(|run| excludes(run, &peer)).copied();
        if let Some(rival) = rival {
            self.send_rival(cx, link, peer, rival);
            // The rival may be linked only to other seats.
            for run in linked.iter().filter(|run| run.claim.store == claim.store && excludes(run, &rival)) {
                for (witness, _) in self.reports().filter(|(_, report)| report.linked.contains(&rival)) {
                    self.send_rival(cx, witness, rival, *run);
                }
            }
            // A deferred link carries no votes. It stays up, because the peer may have a rival to report too.
            if self.hello(link).is_some() {
                self.close(cx, membership, link, CloseReason::Refused(runs_twice(claim.seat)));
            }
            return;
        }
        let Some(from) = self.links.get_mut(&link) else { return };
        let is_first = from.report.replace(Report { own: peer, linked: linked.to_vec() }).is_none();
        if let Some(hello) = from.deferred.take().filter(|_| from.hello.is_none()) {
            self.greet(cx, membership, link, hello);
        }
        if is_first {
            self.send_runs(cx, &self.greeted_links());
        }
    }

    /// Sends this node its last report, and so stops it after the next batch. If its store was not copied but taken
    /// over, as happens between tabs, that batch fails first.
    fn give_way(&self, cx: &mut Context, me: Run, rival: Run) {
        // A copy of a running store passes for a restart, but lacks the votes cast since. So it has to stop as well.
        let is_displaced = self.was_accepted && rival.claim != me.claim;
        let linked = is_displaced.then_some(Run { nonce: me.nonce, ..rival }).into_iter().collect();
        cx.outbox.waiting_to_self().push(Message::Runs { nonce: me.nonce, linked });
    }

    /// Sends the report of [`give_way`](Self::give_way) to the seats, including those whose `Hello` is deferred.
    pub(crate) fn send_last_report(&self, cx: &mut Context, report: &Message) {
        let links: Vec<LinkId> =
            self.links().into_iter().filter(|link| self.reporter(cx, *link).is_some()).gather();
        cx.outbox.send(&links, report);
    }

    /// Closes the links to the peers that another seat's peer excludes. That seat does the same, so if the two have
    /// accepted equal copies, neither stays.
    fn close_excluded(&mut self, cx: &mut Context, membership: &Membership, rival: Run) {
        loop {
            let excluded = self.reports().find(|(_, report)| excludes(&rival, &report.own));
            let Some((link, &Report { own: peer, .. })) = excluded else { return };
            let reason = match peer.claim == rival.claim {
                true => {
                    self.send_rival(cx, link, peer, rival);
                    CloseReason::Refused(runs_twice(peer.claim.seat))
                }
                // If that process still runs, it dials again.
                false if cx.rules.close_restarted() => CloseReason::restarted(),
                false => return,
            };
            self.close(cx, membership, link, reason);
        }
    }

    /// Reports the run that excludes `peer`, which stops when it learns of it.
    fn send_rival(&self, cx: &mut Context, link: LinkId, peer: Run, rival: Run) {
        // An earlier opening may just be a process that has ended since.
        if peer.claim == rival.claim {
            warn!(reason = runs_twice(peer.claim.seat), "refused a peer");
        }
        cx.outbox.send(&[link], &Message::Runs { nonce: self.nonce, linked: vec![rival] });
    }
}
