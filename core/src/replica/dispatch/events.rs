//! Events that components emit for one another.

use std::time::Duration;

use crate::replica::Replica;
use crate::replica::liveness::{expiry, extension};
use crate::replica::peers::Overlap;
use crate::replica::reconfig::bootstrap;
use crate::replica::registers::Goal;
use crate::replica::runtime::{Event, Origin, Output, Sender, Slot};
use crate::transport::{LinkId, weak_secret};
use crate::types::{
    Bootstrap, Entry, Error, Founding, Generation, KeyId, Lease, Register, Retired, RetiringRoster, Seat,
    SessionId,
};
use crate::wire::{Beat, Claim, Hello, Message, Op};

impl Replica {
    pub(super) fn handle_event(&mut self, mut event: Event) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        match event {
            Event::ToSelf(Message::HeartbeatAck { number, seat, terms }) => match Beat::from_wire(number) {
                Beat::Echo(echo) => self.record_echo(echo, seat),
                Beat::Sessions(number) => self.sessions.handle_ack(cx, number, seat, terms),
            },
            Event::ToSelf(Message::Heartbeat { number, .. }) => self.acknowledge_own(number),
            Event::Sealed(epoch) => self.transfer.persisted(cx, epoch, false),
            Event::VotesIn(epoch) => self.transfer.persisted(cx, epoch, true),
            Event::SeatVotes(seat) => self.repeat_polls(seat),
            Event::Outranked(conflict) => self.peers.resign(cx, &self.membership, conflict),
            Event::Copied => self.stop_as_copy(),
            Event::WeakSecret => self.stop_refused(weak_secret()),
            Event::ToSelf(ref mut message) => {
                if let Some(seat) = cx.me.seat {
                    self.handle_seat(Sender { seat, link: None }, message);
                }
            }
            Event::Answer(origin, outcome) => self.requests.answer(cx, origin, outcome),
            Event::Held(link, number) => self.report_held(link, number),
            Event::BackupWanted(origin) => self.backups.request(origin),
            Event::Learned(slot, generation) => self.handle_learned(slot, generation),
            Event::CaughtUp(link) => self.ask_for_timers(link, None),
            Event::Accepted(leases) => {
                self.detector.check_owners(cx, electorate, &mut self.registers, &self.watches, &leases);
            }
            Event::Linked(link, hello) => self.handle_linked(link, &hello),
            Event::LinkLost(link, hello, since) => self.handle_link_lost(link, hello.as_ref(), since),
            Event::PeerLacksRoster(link) => {
                if let Some(hello) = self.peers.hello(link) {
                    bootstrap::send_rosters(
                        &mut cx.outbox,
                        &self.membership,
                        self.registers.records(),
                        link,
                        hello,
                    );
                }
                // Until it was in a cluster, that seat ignored the heartbeats of sessions that are being opened.
                self.sessions.seats_changed(cx, electorate);
            }
            Event::Left(incarnation) if cx.me.seat.is_some() => {
                // Other seats may have had no link to that node. They must know before the suspicion query arrives.
                cx.outbox.send(electorate.claimant_links(), &Message::Left { incarnation });
                self.detector.record_left(cx, electorate, &mut self.registers, &self.watches, incarnation);
            }
            Event::Left(_) => {}
            Event::ElectorateChanged => {
                self.record_activity();
                self.update_probed_seats();
                self.quota_handler().review_quotas();
                self.adopt_settings();
                self.propose_seats();
                self.spare.retry_if_lost(&mut self.cx, &self.membership, &self.peers);
                self.registers.repeat_places(&mut self.cx, self.peers.electorate());
                self.remote.ask_seats(&mut self.cx, self.peers.electorate());
            }
            Event::Refused(error) => self.handle_refused(&error),
            Event::SessionOpened(session) => {
                // A seat learns the end of every lease. Other nodes have to watch for it.
                if self.forwards_calls() {
                    self.remote.watch_session(&mut self.cx, session);
                }
            }
            Event::SessionClosed(session) => self.end_lease(session.lease()),
            Event::Unused(lease) => self.end_lease(lease),
            Event::SessionEnded(n) => self.sessions.record_end(n),
        }
    }

    /// A seat never suspects itself, but its successors would, so its own extensions have to be decided too.
    fn acknowledge_own(&mut self, number: u64) {
        let (me, cx, electorate) = (self.cx.me.incarnation(), &mut self.cx, self.peers.electorate());
        let Some(seat) = electorate.own() else { return };
        for terms in extension::grant(cx, electorate, &mut self.registers, me, number).terms(cx, electorate) {
            cx.send_to_self(Message::HeartbeatAck { number, seat, terms });
        }
    }

    fn handle_learned(&mut self, slot: Slot, generation: Generation) {
        self.registers.relay_decision(&mut self.cx.outbox, self.peers.electorate(), slot, generation);
        let (cx, records) = (&mut self.cx, &self.registers.table.records);
        let stamp = records.learned(slot, generation).and_then(Entry::stamp);
        let id = records.id(slot);
        let system_id = id.filter(|id| id.is_system());
        if let Some(stamp) = stamp {
            if stamp.is_tombstone {
                self.registers.undecided.add_new(cx, slot, stamp.revision, 0);
            } else if let Some(session) = system_id.and_then(SessionId::of_state) {
                expiry::start_timer(&cx.me, &mut self.store.ttl_timers, records, session);
            }
        } else if let Some(session) = system_id.and_then(Lease::of_end).and_then(|lease| lease.session()) {
            self.store.ttl_timers.remove(session);
        }
        let Some(id) = id.filter(|id| self.catch_up.is_busy() || Bootstrap::decides_seats(id)) else {
            return;
        };
        let register = Register { id: id.clone(), generation };
        self.catch_up.record_known(cx, &mut self.store, &register, stamp.map_or(0, |stamp| stamp.revision));
        let entry = records.learned(slot, generation).filter(|_| Bootstrap::decides_seats(id));
        let Some(entry) = entry.cloned() else { return };
        if let Some(roster) = RetiringRoster::of(&register.id, &entry.value) {
            self.retire(&roster.retired);
        }
        if Bootstrap::decides(&register.id) {
            self.derive_upgrade(&entry);
        }
        let (cx, membership, table) = (&mut self.cx, &mut self.membership, &mut self.registers.table);
        let before = membership.epoch();
        if bootstrap::apply_decision(cx, membership, &self.peers, table, &register, &entry) {
            let electorate = self.peers.electorate();
            if membership.epoch() != before && electorate.may_vote() && !membership.bridges_epochs() {
                let (until, last_change) = (cx.after(cx.settings.overlap()), table.journal.last_change());
                membership.overlap =
                    Some(Overlap { epoch: before, quorum: electorate.quorum(), until, last_change });
            }
            table.records.resize(membership.seats());
            self.peers.review(cx, membership);
            self.registers.wake_all();
            if membership.epoch() != before {
                self.start_epoch();
            }
        }
    }

    /// Derives the upgrade key of a new cluster, in the batch that has its bootstrap.
    fn derive_upgrade(&mut self, bootstrap: &Entry) {
        if let Some(protocol) = Founding::from_value(&bootstrap.value).and_then(|founding| founding.finished)
        {
            let slot = self.registers.table.records.open(&KeyId::of_upgrade(protocol));
            self.registers.learner(&mut self.cx).learn(slot, Generation(0), Entry::of_upgrade());
            self.registers.table.records.close(slot);
        }
    }

    fn retire(&mut self, retired: &Retired) {
        self.registers.learner(&mut self.cx).retire(retired);
        for page in &retired.pages {
            self.sessions.check_ends(&self.cx.me, self.registers.records(), page);
        }
    }

    /// This seat has learned a later roster. It never again answers or counts anything of the previous epoch.
    fn start_epoch(&mut self) {
        let cx = &mut self.cx;
        if cx.rules.queries_end_with_epoch() {
            self.registers.start_epoch();
            self.detector.start_epoch();
            self.round_zero.start_epoch();
        }
        if !self.membership.keeps_its_quorums() {
            self.registers.attempts.end_term(&self.registers.table.records);
        }
        self.backups.abandon(&mut self.registers.table.records);
        self.compaction.start_epoch(cx);
        // The deferred proposals are of the previous epoch.
        drop(self.pause.end(&mut self.registers));
        // A peer whose own Hello is still on its way has also been told the old epoch.
        for link in self.peers.links() {
            self.peers.send_hello(cx, &self.membership, link);
        }
        self.transfer_handler().seal();
    }

    /// The state transfer is complete, and this seat votes under the latest roster from now on.
    pub(super) fn start_voting(&mut self) {
        let has_other_stores = !self.membership.keeps_its_quorums();
        if has_other_stores
            && self.cx.rules.grace_is_inherited()
            && let Some(grace) = self.quota_handler().longer_grace()
        {
            self.outwait_grace(grace);
        }
        let (cx, membership) = (&mut self.cx, &mut self.membership);
        self.transfer.adopt_revisions(cx, &mut self.registers);
        if has_other_stores {
            self.detector.inherit_extensions(cx, self.registers.records());
        }
        membership.start_voting();
        self.store.vote_in(cx.rules, membership.epoch());
        self.registers.table.dropped.start_voting(cx.rules);
        self.registers.table.raise_floor(cx.rules, membership.roster().floor);
        if cx.rules.grace_from_take_over() {
            self.detector.restart_grace(cx);
            if has_other_stores {
                self.detector.outwait_overlap(&cx.settings);
            }
        }
        self.peers.review(cx, membership);
        self.registers.wake_all();
        self.transfer_handler().finish();
    }

    /// A seat drops queries while it is sealed. A repeat at the next tick could meet the next compaction, and so on.
    fn repeat_polls(&mut self, seat: Seat) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        if electorate.may_vote() && cx.rules.new_voters_are_asked_again() {
            self.requests.scans.ask_again(cx, electorate, seat);
            self.watches.walks.syncs.ask_again(cx, electorate, seat);
            self.backups.coordinator.ask_again(cx, electorate, seat);
        }
    }

    /// A peer's Hello was accepted.
    fn handle_linked(&mut self, link: LinkId, hello: &Hello) {
        let (cx, electorate, records) = (&mut self.cx, self.peers.electorate(), self.registers.records());
        self.detector.linked(cx, hello.incarnation());
        let Some(claim) = hello.claim else {
            self.quota_handler().send_settings(link);
            return self.report_isolation(link);
        };
        bootstrap::send_rosters(&mut cx.outbox, &self.membership, records, link, hello);
        if electorate.own() != Some(claim.seat) {
            self.registers.attempts.resend_to(cx, records, link);
        }
        self.round_zero.request_fences(cx, electorate);
        self.sessions.seats_changed(cx, electorate);
        self.end_term_if_restarted(claim);
        self.quota_handler().send_quotas(link);
    }

    /// A restarted seat can reply only on a new link, so its Hello ends the term in time.
    fn end_term_if_restarted(&mut self, claim: Claim) {
        let attempts = &mut self.registers.attempts;
        if attempts.record_claim(claim) && self.membership.holds(self.cx.rules, claim.seat, claim.store) {
            attempts.end_term(&self.registers.table.records);
        }
    }

    fn handle_link_lost(&mut self, link: LinkId, hello: Option<&Hello>, silent_since: Duration) {
        self.registers.attempts.link_lost(&self.registers.table.records, link);
        let deferred = self.pause.link_lost(&mut self.registers, link);
        self.replay(deferred);
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        if let Some(hello) = hello {
            self.detector.unlinked(cx, hello.incarnation(), silent_since);
        }
        self.requests.drop_observer(cx, &mut self.registers, &mut self.watches, link);
        self.remote.ask_elsewhere(cx, electorate, link);
        self.mailboxes.link_lost(cx, link);
        self.sessions.link_lost(link);
        self.adoption.link_lost(link);
        self.catch_up.link_lost(link, hello.and_then(|hello| hello.claim).map(|claim| claim.store));
        self.transfer.link_lost(link);
        self.snapshots.forget(link);
        let Some(hello) = hello else { return };
        let Some(claim) = hello.claim else { return };
        self.sessions.seats_changed(cx, electorate);
        // The same incarnation may have another link. A later one knows nothing of what was forwarded to this one.
        let current = electorate.voter(claim.seat).and_then(|link| self.peers.hello(link));
        if current.is_none_or(|current| current.incarnation() != hello.incarnation()) {
            self.registers.attempts.home_lost(&self.registers.table.records, claim.seat);
        }
    }

    /// Proposes the bootstrap, or holders for empty seats.
    pub(super) fn propose_seats(&mut self) {
        let (cx, membership, peers) = (&mut self.cx, &self.membership, &self.peers);
        if peers.electorate().may_vote() {
            bootstrap::fill_seats(cx, membership, peers, &mut self.registers);
        } else {
            self.bootstrapper.propose_if_ready(cx, membership, peers, &mut self.registers);
        }
    }

    /// Every reachable seat has refused this node. If its store was removed, no peer needs it either, so it stops.
    fn handle_refused(&mut self, error: &Error) {
        match self.membership.roster().has_removed(self.cx.me.store) {
            true => self.stop(error.clone()),
            false => self.fail_all(error),
        }
        self.cx.outbox.output(Output::Refused(error.clone()));
    }

    /// Ends a lease that this node no longer uses. No client waits for the outcome.
    fn end_lease(&mut self, lease: Lease) {
        if self.forwards_calls() {
            self.remote.call_for_itself(&mut self.cx, self.peers.electorate(), Op::End { lease });
        } else {
            self.registers.submit(&self.cx, &lease.end(), Origin::Cluster, Goal::End(Entry::of_end()));
        }
    }
}
