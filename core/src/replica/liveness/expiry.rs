//! Expiry of TTL sessions.
//!
//! Each seat measures how long a session's state has had the same revision. It learned that revision after the client
//! sent the renewal, so it cannot be early. Neither can another seat that adopts its timer.
// See `docs/internals/protocol.md#ttl-sessions`.

use std::time::Duration;

use crate::replica::client::Watches;
use crate::replica::durability::{TtlTimers, revision_of};
use crate::replica::peers::Electorate;
use crate::replica::registers::{Goal, Records, Registers, Swap};
use crate::replica::runtime::{Context, Identity, Origin};
use crate::replica::time::constants::expiry::REVIEW_INTERVAL;
use crate::settings::millis;
use crate::sorted::Gather;
use crate::types::{Entry, Lease, NodeId, RequestId, SessionId, SessionInfo, TTLS};
use crate::wire::TtlTimer;

/// How many milliseconds longer other seats wait than the key's home seat, so that normally only one seat proposes.
const STAGGER: u64 = 300;

/// The most sessions with attached keys that one check reviews, and the most timers that are pruned at once.
const REVIEW_STEP: usize = 8_192;

/// The most sessions that one check starts to expire, so that renewals of the others do not wait long.
const MAX_AT_ONCE: usize = 2_500;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Expiry {
    /// Where the review in progress continues.
    review_from: Option<Lease>,
    next_review: Duration,
}

impl Expiry {
    /// Starts to expire the sessions that are due.
    pub(crate) fn check(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        timers: &mut TtlTimers,
        registers: &mut Registers,
        watches: &Watches,
    ) {
        if !electorate.may_vote() || !electorate.has_quorum() {
            return;
        }
        self.review(cx, timers, registers, watches);
        for session in timers.overdue().take(MAX_AT_ONCE).gather() {
            let revision = revision_of(registers.records(), session);
            if registers.records().has_ended(&session.lease()) {
                timers.remove(session);
            } else if timers.get(session).is_some_and(|due| due.is_for(cx.rules, revision)) {
                expire(cx, registers, session);
                match revision {
                    // The timer stays, or a restart that interrupts the swap would start the TTL again.
                    Some(_) => timers.set(session, revision, timers.after(millis(REVIEW_INTERVAL))),
                    None => timers.remove(session),
                }
            } else {
                start_timer(&cx.me, timers, registers.records(), session);
            }
        }
    }

    fn review(&mut self, cx: &Context, timers: &mut TtlTimers, registers: &Registers, watches: &Watches) {
        if self.review_from.is_none() && cx.now >= self.next_review {
            self.next_review = cx.after(REVIEW_INTERVAL);
            self.review_from = Some(Lease::Session { node: NodeId([0; 16]), boot: 0, n: 0 });
            for owner in watches.monitored_incarnations() {
                for lease in watches.monitored_sessions(owner) {
                    ensure_timer(cx, timers, registers.records(), &lease);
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
            ensure_timer(cx, timers, registers.records(), lease);
        }
    }
}

/// Gives the current revision of a session's state its whole TTL.
pub(crate) fn start_timer(me: &Identity, timers: &mut TtlTimers, records: &Records, session: SessionId) {
    if records.has_ended(&session.lease()) {
        return;
    }
    let record = records.by_id(&session.state_key());
    let state = record.and_then(|record| record.held().newest_learned());
    let ttl = state.map_or(*TTLS.start(), |state| SessionInfo::of(state).ttl);
    let is_home = record.is_some_and(|record| Some(records.home(record)) == me.seat);
    // One more millisecond rounds the margin up.
    let lifetime = millis(ttl + SessionInfo::margin(ttl)) + if is_home { 1 } else { STAGGER };
    timers.set(session, state.map(Entry::revision), timers.after(lifetime));
}

fn ensure_timer(cx: &Context, timers: &mut TtlTimers, records: &Records, lease: &Lease) {
    if let Some(session) =
        lease.session().filter(|session| session.has_ttl() && timers.get(*session).is_none())
    {
        start_timer(&cx.me, timers, records, session);
    }
}

/// Adopts another seat's timer if it is earlier. That seat's clock read `clock` when it sent the timer.
pub(crate) fn adopt(cx: &Context, timers: &mut TtlTimers, records: &Records, clock: u64, theirs: &TtlTimer) {
    let (session, revision) = (theirs.session, Some(theirs.revision));
    let at = timers.after(theirs.at.saturating_sub(clock));
    if timers.get(session).is_none() && revision_of(records, session).is_some() {
        start_timer(&cx.me, timers, records, session);
    }
    // A smaller difference is the stagger, which should stay.
    let is_earlier = |own: u64| at.saturating_add(2 * STAGGER) < own;
    if timers.get(session).is_some_and(|own| own.is_for(cx.rules, revision) && is_earlier(own.at)) {
        timers.set(session, revision, at);
    }
}

/// Drops the timers of ended sessions once they are the majority. An end that arrives as a mere bit leaves one.
pub(crate) fn prune(timers: &mut TtlTimers, registers: &Registers) {
    if timers.len() > 2 * registers.table.leases.len() {
        let ended = timers.sessions().filter(|session| registers.records().has_ended(&session.lease()));
        for session in ended.take(REVIEW_STEP).gather() {
            timers.remove(session);
        }
    }
}

fn expire(cx: &mut Context, registers: &mut Registers, session: SessionId) {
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
    fn a_review_reaches_all_sessions_in_steps() {
        let (mut cx, mut registers) = (Context::for_tests(), Registers::new("test".into(), 3));
        let incarnation = Incarnation { node: NodeId([9; 16]), boot: SessionId::TTL_BOOT };
        for session in (0..=REVIEW_STEP as u64).map(|n| SessionId { incarnation, n }) {
            let slot = registers.table.records.open(&session.state_key());
            let entry = session.state_entry(*TTLS.start(), None, RequestId([1; 16]));
            registers.learner(&mut cx).learn(slot, Generation(0), entry);
        }
        let (mut expiry, mut timers) = (Expiry::default(), TtlTimers::default());
        for count in [REVIEW_STEP, REVIEW_STEP + 1] {
            expiry.review(&cx, &mut timers, &registers, &Watches::default());
            assert_eq!(timers.len(), count);
        }
        assert_eq!(expiry.review_from, None);
    }
}
