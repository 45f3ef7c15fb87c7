//! What runs after each input: components that wait for a condition check it, and changes are published.

use crate::replica::Replica;

impl Replica {
    /// Tells peers whether this seat can vote. If links or the roster have changed, publishes the status and returns
    /// true.
    pub(in crate::replica) fn publish_status(&mut self) -> bool {
        self.publish_vote();
        let has_changed = self.peers.take_changed();
        if has_changed {
            self.status.publish(&mut self.cx, &self.membership, &self.peers);
        }
        has_changed
    }

    pub(in crate::replica) fn publish_vote(&mut self) {
        let can_vote =
            self.peers.electorate().may_vote() && !self.pause.is_frozen() && !self.stall.is_stalled();
        self.peers.set_can_vote(&mut self.cx, can_vote);
    }

    /// Resumes the attempts and restarts failure detection if a quorum of seats has just become linked.
    pub(in crate::replica) fn check_quorum(&mut self) {
        let has_quorum =
            self.peers.electorate().has_quorum() && !self.membership.waits(self.cx.rules, &self.cx.me);
        let is_new = has_quorum && !self.detector.has_quorum();
        self.detector.set_quorum(&self.cx, has_quorum);
        if is_new {
            self.registers.wake_all();
            self.process_events();
        }
    }

    /// Advances the procedures whose next step depends on the state of other components.
    pub(in crate::replica) fn advance(&mut self) {
        self.advance_transfer();
        self.advance_maintenance();
        let (cx, electorate, catch_up) = (&mut self.cx, self.peers.electorate(), &self.catch_up);
        self.requests.answer_clocks(cx, electorate);
        if self.round_zero.check(cx, electorate, catch_up) {
            self.registers.attempts.allow_round_zero();
        }
    }

    /// Under load, pulls the other voters' changes without waiting for their pings.
    pub(super) fn keep_up(&mut self) {
        if self.stopped.is_some() || !self.catch_up.take_early_pull(&self.cx, &mut self.registers.table) {
            return;
        }
        for (_, link) in self.peers.electorate().voters() {
            let claim = self.peers.hello(*link).and_then(|hello| hello.claim);
            // The first pull on a link is left to the pings, which check the peer's roster.
            if let Some(claim) = claim.filter(|claim| self.catch_up.has_caught_up(claim.store, 1)) {
                self.catch_up.pull_if_behind(&mut self.cx, &self.store, *link, claim, u64::MAX);
            }
        }
    }

    fn advance_transfer(&mut self) {
        let (cx, membership) = (&mut self.cx, &mut self.membership);
        if !membership.is_sealed() {
            if self.transfer.has_quorum_of_voters(membership) {
                membership.forget_previous();
                self.peers.review(cx, membership);
                self.process_events();
            }
        } else if membership.is_member(&cx.me) {
            self.transfer.catch_up(cx, &mut self.catch_up, &self.store);
            if self.transfer.is_complete(cx, membership, &self.catch_up) {
                self.start_voting();
                self.process_events();
            }
        }
    }

    /// Notifies watchers, session holders and receivers of messages of what has changed.
    pub(in crate::replica) fn publish(&mut self) {
        self.watches.notify_all(&mut self.cx, self.peers.electorate(), &mut self.registers, &self.catch_up);
        self.drive_sync();
        self.sessions.publish(&mut self.cx.outbox);
        self.mailboxes.close_ended(&mut self.cx, &mut self.sessions);
    }
}
