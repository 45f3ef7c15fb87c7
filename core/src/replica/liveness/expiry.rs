//! Expiry of TTL sessions (`docs/internals/protocol.md#ttl-sessions`).
//!
//! Each seat measures, on its own steady clock, how long a session's state has had the same revision. It learned that
//! revision after the client sent the renewal, so it cannot be early.

use std::time::Duration;

use crate::replica::client::Watches;
use crate::replica::peers::Electorate;
use crate::replica::registers::{Goal, Records, Registers, Swap};
use crate::replica::runtime::{Context, Origin};
use crate::settings::millis;
use crate::sorted::{Gather, Map, Set};
use crate::types::{Lease, NodeId, RequestId, SessionId, SessionInfo, TTLS};

/// How much longer other seats wait than the key's home seat, so that normally only one seat proposes.
const STAGGER: Duration = Duration::from_millis(300);

/// How often a review starts. It finds the sessions without a timer, such as those that have no state.
const REVIEW_INTERVAL: Duration = Duration::from_secs(5);

/// The most sessions with attached keys that one check reviews, and the most timers that it visits.
const REVIEW_STEP: usize = 8_192;

/// The most sessions that one check starts to expire, so that renewals of the others do not wait long.
const MAX_AT_ONCE: usize = 2_500;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Expiry {
    /// The timer of each session's latest learned revision.
    due: Map<SessionId, Due>,
    /// The same sessions by [`Due::at`], in milliseconds.
    queue: Set<(u64, Lease)>,
    /// The sum of all discounted outages, and the end of the last.
    outages: Duration,
    resumed: Duration,
    /// Where the review in progress continues.
    review_from: Option<Lease>,
    next_review: Duration,
    /// When this seat last ran with a quorum.
    checked: Duration,
}

#[derive(Clone, Copy)]
struct Due {
    /// The earliest expiry. Later outages are added only then, so that resuming visits no timer.
    at: Duration,
    lifetime: Duration,
    /// The part of [`Expiry::outages`] that `at` allows for.
    outages: Duration,
}

impl Expiry {
    /// Discounts an outage, in which clients may have had no way to renew. Starting each TTL again would keep a session
    /// alive for ever if every seat stalls once per TTL.
    pub(crate) fn resume(&mut self, cx: &Context) {
        let outage = cx.now.saturating_sub(std::mem::replace(&mut self.checked, cx.now));
        // One check interval counts, or a seat that is paused between any two checks would expire nothing.
        let outage = outage.saturating_sub(cx.settings.look_every());
        if cx.rules.restart_ttl_timers() {
            (self.outages, self.resumed) = (self.outages.saturating_add(outage), cx.now);
        }
    }

    /// Restarts the timer of a session whose state has a new revision.
    pub(crate) fn renewed(&mut self, cx: &Context, records: &Records, session: SessionId) {
        if !records.has_ended(&session.lease()) {
            let lifetime = lifetime(cx, records, session);
            self.set(session, cx.after(lifetime), lifetime);
        }
    }

    fn set(&mut self, session: SessionId, at: Duration, lifetime: Duration) {
        self.record_end(session);
        self.due.insert(session, Due { at, lifetime, outages: self.outages });
        self.queue.insert((millis(at), session.lease()));
    }

    pub(crate) fn record_end(&mut self, session: SessionId) {
        if let Some(due) = self.due.remove(&session) {
            self.queue.remove(&(millis(due.at), session.lease()));
        }
    }

    /// Drops the timers of ended sessions once they are the majority. An end that arrives as a mere bit leaves one.
    pub(crate) fn prune(&mut self, registers: &Registers) {
        if self.due.len() > 2 * registers.table.leases.len() {
            let ended = self.due.keys().filter(|session| registers.records().has_ended(&session.lease()));
            ended
                .take(REVIEW_STEP)
                .copied()
                .gather()
                .into_iter()
                .for_each(|session| self.record_end(session));
        }
    }

    /// Starts to expire the sessions that are due.
    pub(crate) fn check(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
    ) {
        if !electorate.may_vote() || !electorate.has_quorum() {
            return;
        }
        self.checked = cx.now;
        self.review(cx, registers, watches);
        for session in self.take_due(cx.now) {
            expire(cx, registers, session);
        }
    }

    fn take_due(&mut self, now: Duration) -> Vec<SessionId> {
        let first = self.queue.iter().take(REVIEW_STEP).take_while(|(at, _)| *at <= millis(now));
        let mut expired = Vec::new();
        for session in first.filter_map(|(_, lease)| lease.session()).gather() {
            let Some(&Due { at, lifetime, outages }) = self.due.get(&session) else { continue };
            // A timer that started during an outage gets no more than its lifetime after it.
            let latest = at.max(self.resumed.saturating_add(lifetime));
            let at = at.saturating_add(self.outages.saturating_sub(outages)).min(latest);
            if at > now {
                self.set(session, at, lifetime);
            } else if expired.len() < MAX_AT_ONCE {
                self.record_end(session);
                expired.push(session);
            }
        }
        expired
    }

    fn review(&mut self, cx: &Context, registers: &Registers, watches: &Watches) {
        if self.review_from.is_none() && cx.now >= self.next_review {
            self.next_review = cx.after(REVIEW_INTERVAL);
            self.review_from = Some(Lease::Session { node: NodeId([0; 16]), boot: 0, n: 0 });
            for owner in watches.monitored_incarnations() {
                for lease in watches.monitored_sessions(owner) {
                    self.ensure_timer(cx, registers.records(), &lease);
                }
            }
        }
        let Some(first) = self.review_from.take() else { return };
        let rest = first..=Lease::Session { node: NodeId([u8::MAX; 16]), boot: u64::MAX, n: u64::MAX };
        for (count, lease) in registers.table.leases.among(&rest).enumerate() {
            if count == REVIEW_STEP {
                self.review_from = Some(lease.clone());
                break;
            }
            self.ensure_timer(cx, registers.records(), lease);
        }
    }

    fn ensure_timer(&mut self, cx: &Context, records: &Records, lease: &Lease) {
        if let Some(session) = lease.session().filter(|it| it.has_ttl() && !self.due.contains_key(it)) {
            self.renewed(cx, records, session);
        }
    }
}

/// How long this seat lets a session's current revision last.
fn lifetime(cx: &Context, records: &Records, session: SessionId) -> Duration {
    let record = records.by_id(&session.state_key());
    let state = record.and_then(|record| record.held().newest_learned());
    let ttl = state.map_or(*TTLS.start(), |state| SessionInfo::of(state).ttl);
    let is_home = record.is_some_and(|record| Some(records.home(record)) == cx.me.seat);
    ttl + SessionInfo::margin(ttl) + if is_home { Duration::ZERO } else { STAGGER }
}

fn expire(cx: &mut Context, registers: &mut Registers, session: SessionId) {
    if registers.records().has_ended(&session.lease()) {
        return;
    }
    if !cx.rules.expire_by_swap() {
        return registers.propose_end(cx, &session.lease());
    }
    // All seats use the same ID, so that a seat's repeated proposals are recognised as one.
    let (id, request) = (session.state_key(), RequestId([0; 16]));
    let held = registers.records().by_id(&id).map(|record| record.held());
    let goal = match held.and_then(|held| Some(held.newest_learned()?.version_in(held.generation()))) {
        Some(expected) => Goal::Swap(Swap::new(expected, None, request, false)),
        // A client may have named a session that was never opened. Unless this put finds a state, it creates a closed
        // one, which nobody can renew.
        None => {
            let ttl = if cx.rules.unknown_sessions_are_gone() { Duration::ZERO } else { *TTLS.start() };
            Goal::Put { entry: session.state_entry(ttl, None, request), within: None, turn: None }
        }
    };
    registers.submit(cx, &id, Origin::Cluster, goal);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Generation, Incarnation};

    #[test]
    fn timers_expire_in_order_and_allow_for_an_outage() {
        let (mut cx, mut expiry, seconds) = (Context::for_tests(), Expiry::default(), Duration::from_secs);
        let incarnation = Incarnation { node: NodeId([9; 16]), boot: SessionId::TTL_BOOT };
        let [after, during, before] = [0, 1, 2].map(|n| SessionId { incarnation, n });
        for (session, at) in [(before, 10), (during, 10), (during, 25)] {
            expiry.set(session, seconds(at), seconds(10));
        }
        (expiry.checked, cx.now) = (seconds(4).saturating_sub(cx.settings.look_every()), seconds(20));
        expiry.resume(&cx);
        expiry.set(after, seconds(32), seconds(10));
        for (session, at) in [(before, 26), (during, 30), (after, 32)] {
            assert_eq!(expiry.take_due(seconds(at).saturating_sub(Duration::from_nanos(1))), []);
            assert_eq!(expiry.take_due(seconds(at)), [session]);
        }
        assert!(expiry.due.is_empty() && expiry.queue.is_empty());
    }

    #[test]
    fn a_review_reaches_all_sessions_in_steps() {
        let (mut cx, mut registers) = (Context::for_tests(), Registers::new("test".into(), 3));
        let incarnation = Incarnation { node: NodeId([9; 16]), boot: SessionId::TTL_BOOT };
        for session in (0..=REVIEW_STEP as u64).map(|n| SessionId { incarnation, n }) {
            let slot = registers.table.records.open(&session.state_key());
            let entry = session.state_entry(*TTLS.start(), None, RequestId([1; 16]));
            registers.learner(&mut cx).learn(slot, Generation(0), entry);
        }
        let mut expiry = Expiry::default();
        for timers in [REVIEW_STEP, REVIEW_STEP + 1] {
            expiry.review(&cx, &registers, &Watches::default());
            assert_eq!(expiry.due.len(), timers);
        }
        assert_eq!(expiry.review_from, None);
    }
}
