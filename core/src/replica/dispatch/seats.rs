//! The messages that only a seat may send, from a peer or from this seat itself.

use std::mem::{replace, take};

use crate::paxos::QueryId;
use crate::replica::Replica;
use crate::replica::client::scans;
use crate::replica::durability::catch_up::{self, DecisionPage, Progress};
use crate::replica::liveness::{extension, failure_detector};
use crate::replica::maintenance::{Ack, Deferred, Step};
use crate::replica::reconfig::{Head, Part, bootstrap};
use crate::replica::registers::{Query, Reply, Vote};
use crate::replica::runtime::{Sender, Slot, Timer};
use crate::transport::LinkId;
use crate::types::{Bootstrap, KeyVersion, Register, is_page};
use crate::wire::{Asked, EndedLeases, Flags, Message};

impl Replica {
    /// Borrows the message, which is too large to move from call to call, and may take its contents.
    pub(super) fn handle_seat(&mut self, from: Sender, message: &mut Message) {
        if self.cx.me.seat.is_none() {
            return; // An observer has no acceptor, and learns nothing.
        }
        if message.is_query()
            && from.link.is_some_and(|link| !self.peers.is_in_same_epoch(&self.cx, &self.membership, link))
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
        if !self.pause.admit(&self.cx, from, message) {
            return;
        }
        if let Some(id) = message.register().map(|register| &register.id) {
            if is_page(id) {
                return; // Pages of ended leases are local to each store.
            }
            self.cx.probes.record_message();
            let slot = self.registers.table.records.open(id);
            let needs_no_vote = matches!(
                message,
                Message::Chosen { .. }
                    | Message::Stale { .. }
                    | Message::Decided { .. }
                    | Message::DecidedRevision { .. }
            );
            if needs_no_vote
                || self.peers.electorate().votes_on(id)
                || bootstrap::helps_finish(&self.cx, &self.membership, self.registers.records(), message)
            {
                self.handle_register(from, slot, message);
            } else if let (Message::Forward { .. }, Some(link)) = (&message, from.link) {
                self.peers.send_catching_up(&mut self.cx, &self.membership, link);
            }
            self.registers.table.records.close(slot);
        } else if let Some(query) = message.replies_to() {
            if let Some(link) = from.link {
                self.cx.probes.record_progress(self.cx.now, link);
            }
            if let Some(slot) = self.registers.attempts.queried(query.number)
                && query.opening == self.cx.me.opening
                && !(self.pause.is_frozen()
                    && self.would_stay_frozen(self.registers.records().id(slot), message))
            {
                self.handle_reply(Reply { from: from.seat, query, slot }, message);
            }
        } else if matches!(message, Message::Pause { .. } | Message::Paused { .. } | Message::Bind { .. }) {
            self.handle_pause(from, message);
        } else if matches!(message, Message::Scan { .. } | Message::Scanned { .. }) {
            self.handle_scan(from, message);
        } else if message.is_of_sync() {
            self.handle_sync(from, message);
        } else if let Some(link) = from.link {
            match replace(message, Message::Goodbye {}) {
                message @ (Message::Compare { .. } | Message::Digests { .. }) => {
                    self.handle_comparison(link, message)
                }
                message @ (Message::Waiting { .. }
                | Message::RelayedWaiting { .. }
                | Message::Queued { .. }) => self.handle_announcement(from.seat, link, &message),
                Message::AskTimers { after } => self.send_timers(link, after),
                Message::Timers { clock, timers } => self.adopt_timers(link, clock, &timers),
                message => self.handle_other(link, from, message),
            }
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

    /// Whether a query's ballot is its sender's, and the query belongs to the current epoch.
    fn is_current(&self, from: Sender, message: &Message) -> bool {
        let (register, epoch) = match message {
            Message::Prepare { ballot, .. }
            | Message::PrepareRevision { ballot, .. }
            | Message::Accept { ballot, .. }
                if ballot.seat != from.seat =>
            {
                return false;
            }
            Message::Prepare { register, ballot, .. }
            | Message::PrepareRevision { register, ballot, .. }
            | Message::Voted { register, ballot, .. }
            | Message::Accept { register, ballot, .. } => (register, ballot.epoch),
            Message::Read { register, epoch, .. } => (register, *epoch),
            _ => return true,
        };
        let current = self.membership.epoch();
        // The roster that follows an epoch is decided by the seats of that epoch.
        (epoch == current || !self.cx.rules.epochs_match())
            && Bootstrap::ends_epoch(&register.id).is_none_or(|ends| ends == current)
    }

    /// A message about one register, whose key is open in `slot`.
    fn handle_register(&mut self, from: Sender, slot: Slot, message: &Message) {
        if !self.is_current(from, message) {
            return;
        }
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        if let Message::Prepare { register, .. }
        | Message::PrepareRevision { register, .. }
        | Message::Accept { register, .. }
        | Message::Read { register, .. }
        | Message::Forward { register, .. } = message
        {
            let generation = registers.records().lifted(slot, register.generation);
            if generation > register.generation {
                return from.reply(cx, Message::Stale { register: register.clone(), generation });
            }
        }
        let query =
            |id: &QueryId, register: &Register| Query { from, id: *id, register: register.clone(), slot };
        match message {
            Message::Prepare { query: id, register, ballot, asked } => {
                registers.acceptor(cx).handle_prepare(
                    query(id, register),
                    *ballot,
                    &Asked::from_wire(asked.clone()),
                );
            }
            Message::PrepareRevision { query: id, register, ballot, base } => {
                registers.learner(cx).learn(slot, register.generation, base.clone());
                registers.acceptor(cx).handle_prepare_revision(query(id, register), *ballot, base);
            }
            Message::Accept { query: id, register, ballot, entry } => {
                // Since a roster was first proposed, too many of its stores may have been lost.
                let is_roster = Bootstrap::ends_epoch(&register.id).is_some();
                if !is_roster || self.peers.is_roster_viable(cx, &self.membership, &entry.value) {
                    registers.acceptor(cx).handle_accept(query(id, register), *ballot, entry.clone());
                }
            }
            Message::Read { query: id, register, asked, .. } => {
                registers.acceptor(cx).handle_read(query(id, register), &Asked::from_wire(asked.clone()));
            }
            Message::Forward { register, entry } => {
                registers.acceptor(cx).handle_forward(from, slot, register.clone(), entry.clone());
            }
            Message::ShareVote { to, .. } => {
                registers.acceptor(cx).share_vote(self.peers.electorate(), slot, *to)
            }
            _ => self.handle_decision(from, slot, message),
        }
    }

    fn handle_decision(&mut self, from: Sender, slot: Slot, message: &Message) {
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        match *message {
            Message::Decided { ref register, ballot, in_force } => {
                let unlinked = self.unlinked_waiters(from.seat, slot);
                let mut learner = self.registers.learner(&mut self.cx);
                learner.handle_decided(from, slot, register.clone(), 0, ballot, in_force);
                unlinked.into_iter().for_each(|link| self.relay_decision(link, slot, register));
            }
            Message::DecidedRevision { ref register, revision, ballot, in_force } => {
                registers.learner(cx).handle_decided(
                    from,
                    slot,
                    register.clone(),
                    revision,
                    ballot,
                    in_force,
                );
            }
            Message::Voted { ref register, revision, ballot, flagged } => {
                let vote = Vote {
                    version: KeyVersion { generation: register.generation, revision },
                    ballot,
                    flagged,
                };
                registers.learner(cx).handle_voted(
                    from,
                    slot,
                    register,
                    vote,
                    self.peers.electorate().quorum(),
                );
            }
            Message::Stale { ref register, generation } => {
                registers.learner(cx).handle_stale(slot, register.generation, generation);
                self.catch_up.record_known(cx, &mut self.store, register, u64::MAX);
            }
            Message::Chosen { ref register, ref entry } => {
                registers.learner(cx).learn(slot, register.generation, entry.clone());
                self.catch_up.record_known(cx, &mut self.store, register, entry.revision());
            }
            _ => {}
        }
    }

    fn handle_reply(&mut self, reply: Reply, message: &mut Message) {
        let mut replies = self.registers.replies(&mut self.cx, self.peers.electorate());
        match message {
            Message::Promise { state, ended, .. } => {
                replies.handle_promise(reply, state.clone(), Flags::from_wire(take(ended)))
            }
            Message::Accepted { flagged, .. } => replies.handle_accepted(reply, *flagged),
            Message::Rejected { promised, .. } => replies.handle_rejected(reply, *promised),
            Message::ReadReply { state, ended, .. } => {
                replies.handle_read_reply(reply, state.clone(), Flags::from_wire(take(ended)))
            }
            _ => {}
        }
    }

    fn handle_scan(&mut self, from: Sender, message: &mut Message) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        match message {
            Message::Scan { query, session, after } if electorate.may_vote() => {
                let keys = scans::attached(&self.registers.table, *session, after.as_ref());
                from.reply(cx, Message::Scanned { query: *query, epoch: electorate.epoch(), keys });
            }
            Message::Scanned { query, epoch, keys } => {
                self.requests.scans.handle_reply(cx, electorate, from.seat, *query, *epoch, take(keys));
            }
            _ => {}
        }
    }

    fn handle_pause(&mut self, from: Sender, message: &Message) {
        if from.link.is_none() {
            // The next step is taken after the next input. A cluster of one seat might wait long for one.
            self.cx.timers.set(self.cx.now, Timer::Pause);
        }
        match *message {
            Message::Pause { query, step } if self.peers.electorate().may_vote() => {
                let Some(step) = Step::from_wire(step) else { return };
                let deferred = self.pause.handle(&mut self.cx, &mut self.registers, from, query, step);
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
            _ => {}
        }
    }

    /// Starts to catch up with a seat's changes up to `learned`, unless it is this seat. Returns the target.
    pub(super) fn catch_up_with(&mut self, from: Sender, learned: u64) -> Option<Progress> {
        let Some(link) = from.link else { return Some(Progress { store: self.cx.me.store, learned }) };
        let claim = self.peers.hello(link)?.claim?;
        self.catch_up.pull_if_behind(&mut self.cx, &self.store, link, claim, learned);
        Some(Progress { store: claim.store, learned })
    }

    /// Another seat's message that is not about one register.
    fn handle_other(&mut self, link: LinkId, from: Sender, message: Message) {
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        let seat = from.seat;
        match message {
            Message::Left { incarnation } => {
                self.detector.record_left(cx, electorate, registers, &self.watches, incarnation);
            }
            Message::RelayedHeartbeat { incarnation, number } => {
                let granted = extension::grant(cx, electorate, &mut self.registers, incarnation, number);
                self.detector.handle_relayed(cx, electorate, link, granted);
            }
            Message::RelayedHeartbeatAck { incarnation, number, terms } => {
                failure_detector::handle_relayed_ack(cx, &self.peers, seat, incarnation, number, terms);
            }
            Message::SuspicionQuery { query, incarnation } => {
                self.detector.handle_query(cx, &self.peers, link, query, incarnation);
            }
            Message::SuspicionReply { query, lost_for } => {
                self.detector.handle_reply(cx, electorate, registers, &self.watches, (seat, query), lost_for);
            }
            Message::ClockQuery { query } if electorate.may_vote() => {
                let unix_ms = cx.unix_ms();
                cx.outbox.send(&[link], &Message::ClockReply { query, unix_ms });
            }
            Message::ClockReply { query, unix_ms }
                if !self.requests.clock.record(cx, seat, query, unix_ms) =>
            {
                self.detector.handle_clock_reply(cx, electorate, registers, seat, query, unix_ms);
            }
            Message::AskState {} => self.transfer_handler().handle_request(link, None),
            Message::AskStatePart { number, part } => {
                self.transfer_handler().handle_request(link, Some(Part { number, index: part }));
            }
            Message::State { number, part, more, epoch, votes, learned, undecided } => {
                let head = Head { number, part, more, epoch, votes, learned };
                self.transfer_handler().handle_state(link, head, undecided);
            }
            Message::Pull { after } if electorate.is_bootstrapped() => {
                let copied = catch_up::handle_pull(cx, &mut registers.table, link, after);
                self.peers.record_catch_up_percent(link, after, copied);
            }
            Message::RevisedPage { after, upto, more, items, ended, revisions } => {
                self.handle_page(link, DecisionPage { after, upto, more, items, revisions }, &ended);
            }
            Message::Fetch { registers: wanted } if electorate.is_bootstrapped() => {
                let first = wanted.first().map(|register| register.id.clone());
                catch_up::handle_fetch(cx, registers.records(), link, wanted);
                first
                    .inspect(|id| registers.attempts.resend_revision(cx, &registers.table.records, id, from));
            }
            // That seat drops what is forwarded to it, so this one proposes it itself.
            Message::Copying {} => _ = registers.attempts.home_lost(&registers.table.records, seat),
            Message::Fence { query } if electorate.may_vote() => {
                registers.acceptor(cx).handle_fence(from, query)
            }
            Message::Fenced { query, learned } => self.handle_fenced(from, query, learned),
            _ => {}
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
        ended.iter().for_each(|row| self.sessions.check_ends(cx, registers.records(), &row.page));
        is_merged
    }

    fn handle_fenced(&mut self, from: Sender, query: QueryId, learned: u64) {
        if let Some(progress) = self.catch_up_with(from, learned) {
            self.round_zero.record(from.seat, query, progress);
        }
    }
}
