//! The messages that only a seat may send, from a peer or from this seat itself.

use std::mem::take;

use super::misrouted;
use crate::paxos::QueryId;
use crate::replica::Replica;
use crate::replica::client::scans;
use crate::replica::durability::catch_up::{self, DecisionPage, Progress};
use crate::replica::durability::{digests, reports};
use crate::replica::liveness::{extension, failure_detector};
use crate::replica::maintenance::{Ack, Deferred, Step};
use crate::replica::reconfig::{Head, Part};
use crate::replica::runtime::{Sender, Timer};
use crate::transport::LinkId;
use crate::types::Seat;
use crate::wire::{EndedLeases, Message, group, outside};

impl Replica {
    /// Borrows the message, which is too large to move from call to call, and may take its contents.
    pub(super) fn handle_seat(&mut self, from: Sender, message: &mut Message) {
        if self.cx.me.seat.is_none() {
            return; // An observer has no acceptor, and learns nothing.
        }
        if self.stall.is_withdrawn() && from.link.is_some() && !self.is_needed_by_holders(message) {
            return; // This is as safe as the loss of the message.
        }
        if message.is_query()
            && from
                .link
                .is_some_and(|link| !self.peers.is_in_same_epoch(self.cx.rules, &self.membership, link))
        {
            return; // One of the two has not learned the latest roster yet.
        }
        // Fences and pauses are kept by seat, but their openings and query numbers are those of one store.
        if matches!(message, Message::Fence { .. } | Message::Pause { .. } | Message::Bind { .. })
            && !self.is_current_holder(from)
            && self.cx.rules.current_holder_only()
        {
            return;
        }
        if !self.pause.admit(self.cx.rules, from, message) {
            return;
        }
        match (&*message, from.link) {
            (group!(register) | group!(decision), _) => self.handle_about_register(from, message),
            (group!(reply), _) => self.handle_reply(from, message),
            (group!(poll), _) => self.handle_poll(from, message),
            (group!(liveness), Some(link)) => self.handle_liveness(from.seat, link, message),
            (group!(transfer), Some(link)) => self.handle_transfer(from, link, message),
            (group!(queue), Some(link)) => self.handle_announcement(from.seat, link, message),
            // Only a faulty promise makes this seat propose a revision that its own acceptor has to fetch.
            (_, None) if matches!(*message, Message::Fetch { .. }) => {}
            // A seat never sends the others to itself.
            (group!(liveness) | group!(transfer) | group!(queue), None) => misrouted(),
            (group!(handshake) | group!(peer), _) => misrouted(),
        }
    }

    /// Handles the proposals that a pause has deferred.
    pub(super) fn replay(&mut self, deferred: Vec<Deferred>) {
        for Deferred { from, mut message } in deferred {
            self.handle_seat(from, &mut message);
        }
    }

    /// False for a store that has lost its seat, and stays linked until the state transfer is over.
    fn is_current_holder(&self, from: Sender) -> bool {
        from.link.is_none_or(|link| {
            let claim = self.peers.hello(link).and_then(|hello| hello.claim);
            claim.is_some_and(|claim| self.membership.holds(self.cx.rules, claim.seat, claim.store))
        })
    }

    /// Starts to catch up with a seat's changes up to `learned`, unless it is this seat. Returns the target.
    pub(super) fn catch_up_with(&mut self, from: Sender, learned: u64) -> Option<Progress> {
        let Some(link) = from.link else { return Some(Progress { store: self.cx.me.store, learned }) };
        let claim = self.peers.hello(link)?.claim?;
        self.catch_up.pull_if_behind(&mut self.cx, &self.store, link, claim, learned);
        Some(Progress { store: claim.store, learned })
    }

    /// The questions that a seat also puts to itself, and their replies. Only a voter answers them.
    fn handle_poll(&mut self, from: Sender, message: &mut Message) {
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        let (syncs, own_epoch) = (&mut self.watches.walks.syncs, electorate.epoch());
        if from.link.is_none()
            && matches!(message, Message::Pause { .. } | Message::Bind { .. } | Message::Paused { .. })
        {
            // The next step is taken after the next input. A cluster of one seat might wait long for one.
            cx.timers.set(cx.now, Timer::Pause);
        }
        match *message {
            Message::Pause { .. }
            | Message::Scan { .. }
            | Message::Sync { .. }
            | Message::AskReport { .. }
                if !electorate.may_vote() => {}
            Message::Pause { query, step } => {
                let Some(step) = Step::from_wire(step) else { return };
                let deferred = self.pause.handle(cx, registers, from, query, step);
                self.replay(deferred);
            }
            Message::Bind { query, learned } => {
                if let Some(coordinator) = self.catch_up_with(from, learned) {
                    self.pause.handle_freeze(from, query, coordinator);
                }
            }
            Message::Paused { query, step, learned } => {
                if let Some((progress, step)) = self.catch_up_with(from, learned).zip(Step::from_wire(step)) {
                    let ack = Ack { query, step, seat: from.seat, progress };
                    self.backups.coordinator.record(ack);
                    self.compaction.coordinator.record(ack);
                }
            }
            Message::Scan { query, session, ref after } => {
                let keys = scans::attached(&registers.table, session, after.as_ref());
                from.reply(cx, Message::Scanned { query, epoch: own_epoch, keys });
            }
            Message::Scanned { query, epoch, ref mut keys } => {
                self.requests.scans.handle_reply(cx, electorate, from.seat, query, epoch, take(keys));
            }
            Message::Sync { query } => syncs.handle_query(cx, registers, from, query, own_epoch),
            Message::Synced { query, epoch, learned } => {
                if let Some(progress) = self.catch_up_with(from, learned) {
                    self.watches.walks.syncs.handle_reply(from.seat, query, epoch, progress);
                }
            }
            Message::AskReport { query, after } => {
                if let Some(report) = reports::report(cx, registers, query, own_epoch, after) {
                    from.reply(cx, report);
                }
            }
            Message::Report { query, epoch, ref mut items, ref ended } => {
                if self.merge_ended(ended) {
                    self.watches.walks.syncs.reports.record(from.seat, query, epoch, take(items));
                }
            }
            outside!(poll) => misrouted(),
        }
    }

    /// The messages by which leases end.
    fn handle_liveness(&mut self, seat: Seat, link: LinkId, message: &Message) {
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        match *message {
            Message::Left { incarnation } => {
                self.detector.record_left(cx, electorate, registers, &self.watches, incarnation);
            }
            Message::RelayedHeartbeat { incarnation, number } => {
                let granted = extension::grant(cx, electorate, registers, incarnation, number);
                self.detector.handle_relayed(cx, electorate, link, granted);
            }
            Message::RelayedHeartbeatAck { incarnation, number, terms } => {
                failure_detector::handle_relayed_ack(
                    &mut cx.outbox,
                    &self.peers,
                    seat,
                    incarnation,
                    number,
                    terms,
                );
            }
            Message::SuspicionQuery { query, incarnation } => {
                self.detector.handle_query(cx, &self.peers, link, query, incarnation);
            }
            Message::SuspicionReply { query, lost_for } => {
                self.detector.handle_reply(cx, electorate, registers, &self.watches, (seat, query), lost_for);
            }
            Message::ClockQuery { .. } if !electorate.may_vote() => {}
            Message::ClockQuery { query } => {
                let unix_ms = cx.unix_ms();
                cx.outbox.send(&[link], &Message::ClockReply { query, unix_ms });
            }
            Message::ClockReply { query, unix_ms } => {
                if !self.requests.clock.record(cx, seat, query, unix_ms) {
                    self.detector.handle_clock_reply(cx, electorate, registers, seat, query, unix_ms);
                }
            }
            Message::AskTimers { after } => self.send_timers(link, after),
            Message::Timers { clock, ref timers } => self.adopt_timers(link, clock, timers),
            outside!(liveness) => misrouted(),
        }
    }

    /// The messages by which a store obtains or checks what another has.
    fn handle_transfer(&mut self, from: Sender, link: LinkId, message: &mut Message) {
        if let Message::Pull { .. } = message {
            self.room_handler().send_copy_age(link);
        }
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        match *message {
            Message::Pull { .. } | Message::Fetch { .. } if !electorate.is_bootstrapped() => {}
            Message::Pull { after } => {
                let copied = catch_up::handle_pull(cx, &mut registers.table, link, after);
                self.peers.record_catch_up_percent(link, after, copied);
            }
            Message::RevisedPage { after, upto, more, ref mut items, ref ended, ref mut revisions } => {
                let page = DecisionPage { after, upto, more, items: take(items), revisions: take(revisions) };
                self.handle_page(link, page, ended);
            }
            Message::Fetch { registers: ref mut wanted } => {
                let first = wanted.first().map(|register| register.id.clone());
                catch_up::handle_fetch(&mut cx.outbox, registers.records(), link, take(wanted));
                first
                    .inspect(|id| registers.attempts.resend_revision(cx, &registers.table.records, id, from));
            }
            Message::Fence { .. } if !electorate.may_vote() => {}
            Message::Fence { query } => registers.acceptor(cx).handle_fence(from, query),
            Message::Fenced { query, learned } => self.handle_fenced(from, query, learned),
            Message::AskState {} => self.transfer_handler().handle_request(link, None),
            Message::AskStatePart { number, part } => {
                self.transfer_handler().handle_request(link, Some(Part { number, index: part }));
            }
            Message::State { number, part, more, epoch, votes, learned, ref mut undecided } => {
                let head = Head { number, part, more, epoch, votes, learned };
                self.transfer_handler().handle_state(link, head, take(undecided));
            }
            Message::Compare { pass, after, upto } => {
                let is_loaded = self.catch_up.is_loaded(cx.now);
                let page = digests::page(&cx.settings, &registers.table, pass, after, upto, is_loaded);
                cx.outbox.send(&[link], &Message::Digests { page });
            }
            Message::Digests { ref page } => self.handle_digests(link, page),
            outside!(transfer) => misrouted(),
        }
    }

    fn handle_page(&mut self, link: LinkId, page: DecisionPage, ended: &[EndedLeases]) {
        if !self.merge_ended(ended) {
            return self.cx.outbox.send(&[link], &Message::Pull { after: page.after });
        }
        self.catch_up.handle_page(&mut self.cx, &mut self.store, self.registers.records(), link, page);
    }

    /// Merges another seat's pages of ended leases. Returns false if they are too many for one cycle.
    pub(super) fn merge_ended(&mut self, ended: &[EndedLeases]) -> bool {
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        let is_merged = !cx.rules.catch_up_with_ends() || registers.learner(cx).merge_ended(ended);
        ended.iter().for_each(|row| self.sessions.check_ends(&cx.me, registers.records(), &row.page));
        is_merged
    }

    fn handle_fenced(&mut self, from: Sender, query: QueryId, learned: u64) {
        if let Some(progress) = self.catch_up_with(from, learned) {
            self.round_zero.record(from.seat, query, progress);
        }
    }
}
