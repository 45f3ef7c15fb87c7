//! Stalled disks, comparisons with other stores, and the report on both.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::client::{self, Request};
use crate::replica::health::{Reporter, releases};
use crate::replica::runtime::Event;
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Error, Health, Lease};
use crate::wire::{Claim, DigestPage, Message, Op, Outcome, Report, group};

/// The limit, in bytes, of the rows that wait for a stalled disk. Only a batch frees those of erased keys.
const MAX_UNWRITTEN: usize = 32 << 20;

/// The limit of the messages to itself that a stalled seat keeps.
const MAX_HELD: usize = 1 << 16;

pub(super) fn stalled() -> CloseReason {
    CloseReason::Faulty("the disk is stalled".into())
}

impl Replica {
    /// Notices a stalled disk, and limits what accumulates behind a slow one.
    pub(super) fn check_disk(&mut self) {
        self.stall.tick(self.cx.now);
        let (held, attempts) = (self.cx.outbox.waiting_to_self(), &self.registers.attempts);
        let is_full = self.stall.is_stalled() && held.len() > MAX_HELD;
        held.retain(|event| match event {
            Event::ToSelf(message) => match message.replies_to() {
                // A proposer never asks its own acceptor again.
                Some(query) => attempts.queried(query.number).is_some(),
                None => !is_full,
            },
            // Nor does a state transfer ask its own store again.
            Event::Sealed(_) | Event::VotesIn(_) => true,
            _ => !is_full,
        });
        let table = &self.registers.table;
        if self.stall.is_stalled()
            && !self.stall.is_withdrawn()
            && table.journal.unwritten_bytes(&table.records) > MAX_UNWRITTEN
        {
            self.stall.withdraw();
        }
        if self.stall.may_disconnect(self.cx.now)
            && self.peers.has_voting_quorum(&self.cx, &self.membership)
            && self.sessions.answered_until() < Some(self.cx.now)
        {
            self.stall.disconnect();
            for link in self.peers.links() {
                self.peers.close(&mut self.cx, &self.membership, link, stalled());
            }
        }
    }

    /// Whether even a withdrawn seat handles a message of another seat. Holders need its acknowledgements, which count
    /// only for the latest roster, and its own holders need their releases.
    pub(super) fn is_needed_by_holders(&self, message: &Message) -> bool {
        let queried = message.replies_to().and_then(|query| self.registers.attempts.queried(query.number));
        let queried = queried.and_then(|slot| self.registers.records().id(slot));
        match (message, message.register().map(|register| &register.id).or(queried)) {
            (group!(liveness), _) => true,
            (Message::Chosen { .. }, Some(id)) if Bootstrap::decides_seats(id) => true,
            (_, id) => id.is_some_and(|id| Lease::of_end(id).is_some() && self.registers.has_attempt(id)),
        }
    }

    /// When the batch in flight counts as stalled.
    pub(crate) fn stalls_at(&self) -> Option<Duration> {
        self.stall.deadline()
    }

    /// The claim of a voter whose entries this seat can compare with its own.
    fn comparable(&self, link: LinkId) -> Option<Claim> {
        let claim = self.peers.hello(link)?.claim?;
        let is_holder = self.membership.roster().holder(claim.seat) == Some(claim.store);
        (is_holder && self.votes()).then_some(claim)
    }

    /// Requests the pages of digests that are due.
    pub(super) fn compare_stores(&mut self) {
        self.digests.forget_removed(self.membership.roster());
        for link in self.peers.electorate().voter_links() {
            if let Some(claim) = self.comparable(*link).filter(|_| !self.peers.abstains(*link)) {
                let has_caught_up = self.catch_up.has_caught_up(claim.store, 1);
                self.digests.pass(claim).advance(
                    &mut self.cx,
                    *link,
                    self.store.seen(claim.store),
                    has_caught_up,
                );
            }
        }
    }

    pub(super) fn handle_digests(&mut self, link: LinkId, page: &DigestPage) {
        let Some(claim) = self.comparable(link) else { return };
        self.digests.pass(claim).handle_page(&self.cx, self.registers.records(), page);
        // Only a pass for `paxoskv check` continues at once.
        self.compare_stores();
    }

    /// Answers a request for the report, or a put that a withdrawn seat has no memory for. Returns whether it did.
    pub(super) fn answer_by_health(&mut self, Request { origin, op, .. }: &Request) -> bool {
        let outcome = match (op, self.cx.me.seat) {
            // A call that was taken back from another seat may have had an effect.
            (Op::Put { .. }, _) if self.stall.is_withdrawn() && !self.requests.is_repeated(*origin) => {
                Outcome::Failed { error: Error::Overloaded { limit: self.cx.settings.max_requests as u64 } }
            }
            (Op::Report { report: Report::Health { compare } }, Some(seat)) => {
                if *compare {
                    self.compare_stores();
                    self.digests.hurry();
                    self.compare_stores();
                }
                Outcome::report(&Health {
                    seat,
                    is_stalled: self.stall.is_stalled(),
                    not_voting: self.peers.not_voting(&self.cx.me, &self.membership),
                    comparisons: self.digests.report(),
                })
            }
            (Op::Report { report: Report::Findings }, Some(_)) => {
                let Self { cx, quotas, registers, peers, membership, .. } = &*self;
                Outcome::report(
                    &Reporter { cx, quotas, size: &registers.records().size, peers, membership }.findings(),
                )
            }
            (Op::Report { report: Report::Releases }, Some(_)) => {
                Outcome::report(&releases::report(&self.cx.me, &self.peers, &self.quotas))
            }
            _ => return false,
        };
        client::respond(&mut self.cx.outbox, *origin, outcome);
        true
    }
}
