//! Learning everything that was chosen before some moment.
//!
//! A quorum has voted for each such entry. So it is enough to catch up with a quorum of seats, each of which has first
//! learned the outcome of the votes that it held.
//!
//! 1. A seat sends Sync to all seats, including itself.
//! 2. Each replies with its last change, once the votes that it held on receipt are decided or cannot be chosen.
//! 3. The seat catches up with a quorum of them, of its own epoch.
//!
//! Usually the [fast path](super::reports) finishes first.
// See `docs/internals/protocol.md#listings`.

use super::catch_up::{CatchUp, Progress};
use super::reports::Reports;
use crate::paxos::QueryId;
use crate::replica::peers::{Electorate, Poll};
use crate::replica::registers::{Goal, Records, Registers};
use crate::replica::runtime::{Context, Origin, Sender, Slot};
use crate::sorted::Gather;
use crate::types::{Epoch, KeyVersion, Seat};
use crate::wire::Message;

/// This seat's own sync, and its share in those of others. Syncs are ordered by the numbers of their queries.
#[derive(Clone, Default)]
pub(crate) struct Syncs {
    /// The sync in progress.
    running: Option<Poll<Progress>>,
    /// The lowest number that a sync must have to serve all requests so far.
    wanted: u64,
    /// The last sync that is over.
    finished: u64,
    /// At most one for each seat.
    owed: Vec<Owed>,
    pub(crate) reports: Reports,
}

/// A query that this seat answers once `votes` are decided.
#[derive(Clone)]
struct Owed {
    to: Sender,
    query: QueryId,
    epoch: Epoch,
    votes: Vec<(Slot, KeyVersion)>,
}

impl Syncs {
    /// Asks for a sync that starts after this call. Returns the number to pass to [`is_done`](Self::is_done).
    pub(crate) fn request(&mut self, cx: &Context) -> u64 {
        self.wanted = cx.query + 1;
        self.wanted
    }

    pub(crate) fn is_done(&self, request: u64) -> bool {
        self.finished >= request
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.is_wanted() || !self.owed.is_empty()
    }

    pub(crate) fn is_wanted(&self) -> bool {
        self.finished < self.wanted
    }

    /// Starts a query on the fast path, if a request needs one.
    pub(crate) fn next_report_query(&mut self, cx: &mut Context, electorate: &Electorate) -> Option<QueryId> {
        let can_start = electorate.may_vote() && electorate.has_quorum();
        can_start.then(|| self.reports.start(cx, electorate.epoch(), self.wanted))?
    }

    /// How far this seat has to catch up with another, once that has replied.
    pub(crate) fn reply_of(&self, seat: Seat) -> Option<&Progress> {
        self.running.as_ref()?.reply_of(seat)
    }

    /// Returns whether a sync has just ended.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        records: &Records,
        catch_up: &CatchUp,
    ) -> bool {
        let before = self.finished;
        if let Some(number) = self.reports.latest_learned(electorate, records, before) {
            self.finished = number;
            self.running.take_if(|poll| poll.id().number < number || self.wanted <= number);
        }
        while self.is_wanted() && electorate.may_vote() && electorate.has_quorum() {
            let Some(poll) = self.running.as_ref().filter(|poll| poll.epoch() == electorate.epoch()) else {
                self.running = Some(Poll::start(cx, electorate.epoch()));
                self.send(cx, electorate);
                continue;
            };
            let known = poll.replies().iter().filter(|(_, progress)| catch_up.knows(cx, *progress));
            if known.count() < electorate.quorum() && cx.rules.sync_before_listing() {
                break;
            }
            (self.finished, self.running) = (poll.id().number, None);
        }
        if !self.is_wanted() {
            // A query that stayed would become overdue, and its keys would be read again and again.
            self.reports = Reports::default();
        }
        self.finished > before
    }

    /// Repeats the query, and finishes the votes that it has waited for too long.
    pub(crate) fn retry(&mut self, cx: &mut Context, electorate: &Electorate, registers: &mut Registers) {
        self.send(cx, electorate);
        for id in self.reports.review(cx, electorate.quorum(), registers.records()) {
            registers.submit(cx, &id, Origin::Cluster, Goal::Get);
        }
    }

    /// Repeats the query to a seat that has started to vote.
    pub(crate) fn ask_again(&self, cx: &mut Context, electorate: &Electorate, seat: Seat) {
        if let Some(poll) = &self.running {
            poll.ask_again(cx, electorate, seat, &Message::Sync { query: poll.id() });
        }
    }

    fn send(&self, cx: &mut Context, electorate: &Electorate) {
        if let Some(poll) = &self.running {
            poll.ask(cx, electorate, Message::Sync { query: poll.id() });
        }
    }

    pub(crate) fn handle_reply(&mut self, from: Seat, query: QueryId, epoch: Epoch, progress: Progress) {
        if let Some(poll) = &mut self.running {
            poll.record_of(epoch, from, query, progress);
        }
    }

    pub(crate) fn handle_query(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        to: Sender,
        query: QueryId,
        epoch: Epoch,
    ) {
        let earlier = self.owed.iter().position(|owed| owed.to.seat == to.seat);
        let earlier = earlier.map(|at| self.owed.swap_remove(at));
        let open = || registers.open_votes().filter(|_| cx.rules.sync_waits_for_votes());
        let votes =
            match earlier.filter(|owed| (owed.to.link, owed.query, owed.epoch) == (to.link, query, epoch)) {
                // Later votes must not count, or a busy seat would never reply.
                Some(Owed { mut votes, .. }) => {
                    // A vote that can no longer be chosen stays in its record.
                    while votes.pop_if(|vote| !open().any(|other| other == *vote)).is_some() {}
                    votes
                }
                None => open().gather(),
            };
        debug_assert!(self.owed.iter().all(|owed| owed.to.seat != to.seat));
        self.owed.push(Owed { to, query, epoch, votes });
        self.reply(cx, registers);
    }

    /// Answers the queries whose votes are decided.
    pub(crate) fn reply(&mut self, cx: &mut Context, registers: &mut Registers) {
        for at in (0..self.owed.len()).rev() {
            let votes = &mut self.owed[at].votes;
            let voted = |slot| registers.records().get(slot)?.held().voted_version();
            while votes.pop_if(|(slot, version)| voted(*slot) != Some(*version)).is_some() {}
            if votes.is_empty() {
                let Owed { to, query, epoch, .. } = self.owed.swap_remove(at);
                to.reply(
                    cx,
                    Message::Synced { query, epoch, learned: registers.table.journal.flush_changes() },
                );
            }
        }
    }
}
