//! State that the driver publishes to its node's handles, and a way to wait for changes.
//!
//! Each waiting future registers its waker in its own slot, and frees the slot when it completes or is dropped, so
//! abandoned futures leak nothing. A change wakes only the waiters on its topic.

use std::cell::Cell;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use crate::replica::{Adopted, Liveness};
use crate::settings::millis;
use crate::sorted::{Gather, Map};
use crate::timer::{Moment, WallClock};
use crate::types::{ClusterId, Counters, Effect, Error, SessionId, SessionState, Status, StoreId};

const TOO_SLOW: &str = "the seats reply too slowly for a session or lock without a TTL: use a TTL, or raise \
                        session_grace (--session-grace, sessionGrace) and suspend_after on all seats; the status \
                        names any seat with shorter ones";

/// Reads the node's timer from any thread.
pub(crate) type Clock = Arc<dyn Fn() -> Duration + Send + Sync>;

/// The part of the state that a waiter is interested in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    /// The cluster's status.
    Status,
    /// Whether the node was refused.
    Refusal,
    /// Whether the node is draining, and whether its holders have stopped. The handles keep that state.
    Drain,
    /// The node's session with this number.
    Session(u64),
}

/// The state that the driver publishes.
pub(crate) struct Published {
    clock: Clock,
    wall_clock: Option<WallClock>,
    /// The wall clock minus the steady clock, in milliseconds (wrapping).
    ahead: AtomicU64,
    state: Mutex<State>,
    pub(crate) log_name: super::LogName,
}

#[derive(Default)]
pub(crate) struct State {
    status: Option<Status>,
    /// Incremented with each published status.
    version: u64,
    refused: Option<Error>,
    closed: bool,
    sessions: Map<u64, NodeSession>,
    ttl_sessions: Map<u64, TtlSession>,
    liveness: Liveness,
    adopted: Option<Adopted>,
    /// Shows a warning to a user who sees no logs.
    warn: Option<fn(&str)>,
    /// Whether a handle has seen the deadline of `liveness` pass. Remembered because the wall clock may be set back.
    overdue: Cell<bool>,
    /// Suspensions that a handle saw and the replica did not. They count all the same, since a loss is final.
    missed_suspensions: u64,
    counters: Counters,
    cluster_id: Option<ClusterId>,
    store: Option<StoreId>,
    /// The wakers, by topic and slot number.
    waiting: Map<(Topic, u64), Waker>,
    last_slot: u64,
}

/// A session that is tied to this node.
struct NodeSession {
    state: SessionState,
    /// The node's number of suspensions when the session was opened.
    suspensions_at_opening: u64,
    /// The sessions that hold claims in its place.
    stand_ins: Vec<SessionId>,
}

/// A TTL session that this node renews. It is removed when it ends.
struct TtlSession {
    /// When it becomes suspended.
    deadline: Moment,
    /// Whether the deadline was seen to pass. Remembered because the wall clock may be set back.
    overdue: Cell<bool>,
    /// The number of suspensions that are over.
    suspensions: u64,
}

impl TtlSession {
    fn state(&self, now: Moment) -> SessionState {
        let suspended = self.overdue.get() || !now.is_before(self.deadline);
        self.overdue.set(suspended);
        SessionState { suspended, suspensions: self.suspensions + u64::from(suspended), ended: false }
    }
}

impl State {
    /// Returns the status and its version, if it is newer than `version`.
    pub(crate) fn status_after(&self, version: u64) -> Option<(Status, u64)> {
        self.status.clone().filter(|_| self.version > version).map(|status| (status, self.version))
    }

    pub(crate) fn refused(&self) -> Option<Error> {
        self.refused.clone()
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed
    }

    /// Returns a session's state. An unpublished session has ended, as have all sessions of a closed node.
    ///
    /// The deadline is checked here because a driver that is starved of CPU cannot publish a suspension.
    fn session(&self, n: u64, now: Moment) -> SessionState {
        if let Some(session) = self.ttl_sessions.get(&n).filter(|_| !self.closed) {
            return session.state(now);
        }
        let Some(NodeSession { state, .. }) = self.sessions.get(&n) else {
            return SessionState { suspended: true, suspensions: 0, ended: true };
        };
        let Liveness { deadline, suspensions, .. } = self.liveness;
        if deadline.is_some_and(|deadline| !now.is_before(deadline)) {
            self.overdue.set(true);
        }
        SessionState {
            suspended: state.suspended || deadline.is_none() || self.overdue.get(),
            suspensions: suspensions + self.missed_suspensions,
            ended: state.ended || self.closed,
        }
    }

    /// Removes and returns the wakers for a topic, or all wakers if it is `None`.
    fn take_waiting(&mut self, topic: Option<Topic>) -> Vec<Waker> {
        let Some(topic) = topic else {
            return std::mem::take(&mut self.waiting).into_values().gather();
        };
        let slots = self.waiting.range((topic, 0)..=(topic, u64::MAX)).map(|(slot, _)| *slot);
        let slots: Vec<(Topic, u64)> = slots.gather();
        slots.iter().filter_map(|slot| self.waiting.remove(slot)).gather()
    }
}

impl Published {
    pub(crate) fn new(clock: Clock, wall_clock: Option<WallClock>) -> Self {
        Self {
            clock,
            wall_clock,
            ahead: AtomicU64::new(0),
            state: Mutex::default(),
            log_name: super::LogName::default(),
        }
    }

    pub(crate) fn named(self, cluster: Option<String>, seat: Option<crate::types::Seat>) -> Self {
        Self { log_name: super::LogName { cluster, seat }, ..self }
    }

    /// Records the offset between the wall clock and the steady clock.
    pub(crate) fn set_clocks(&self, moment: Moment) {
        self.ahead.store(millis(moment.unix).wrapping_sub(millis(moment.steady)), Relaxed);
    }

    /// Returns milliseconds since the Unix epoch, using the last recorded offset.
    pub(crate) fn unix_ms(&self) -> u64 {
        millis(self.now()).wrapping_add(self.ahead.load(Relaxed))
    }

    /// Reads the node's steady clock.
    pub(crate) fn now(&self) -> Duration {
        (self.clock)()
    }

    /// Both clocks. Without a wall clock only the steady one can reach a deadline.
    pub(crate) fn moment(&self) -> Moment {
        Moment { steady: self.now(), unix: self.wall_clock.as_ref().map_or(Duration::ZERO, |read| read()) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn session(&self, n: u64) -> SessionState {
        self.state().session(n, self.moment())
    }

    /// The numbers of the sessions that are published.
    pub(crate) fn sessions(&self) -> Vec<u64> {
        self.state().sessions.keys().copied().gather()
    }

    pub(super) fn set_session(&self, n: u64, session: SessionState) {
        self.change(Some(Topic::Session(n)), |state| {
            let suspensions_at_opening = session.suspensions + state.missed_suspensions;
            let new = NodeSession { state: session, suspensions_at_opening, stand_ins: Vec::new() };
            state.sessions.entry(n).or_insert(new).state = session;
        });
    }

    /// `None` for a TTL session, or one that has ended.
    pub(crate) fn suspensions_at_opening(&self, n: u64) -> Option<u64> {
        self.state().sessions.get(&n).map(|session| session.suspensions_at_opening)
    }

    /// Returns whether the stand-in is new.
    pub(crate) fn add_stand_in(&self, n: u64, stand_in: SessionId) -> bool {
        let mut state = self.state();
        let session = state.sessions.get_mut(&n).filter(|session| !session.stand_ins.contains(&stand_in));
        session.map(|session| session.stand_ins.push(stand_in)).is_some()
    }

    pub(crate) fn stand_ins(&self, n: u64) -> Vec<SessionId> {
        self.state().sessions.get(&n).map_or(Vec::new(), |session| session.stand_ins.clone())
    }

    pub(crate) fn open_ttl(&self, n: u64, deadline: Moment) {
        self.state()
            .ttl_sessions
            .insert(n, TtlSession { deadline, overdue: Cell::new(false), suspensions: 0 });
    }

    /// Records a renewal. One that comes too late ends a suspension, which still counts.
    pub(crate) fn extend_ttl(&self, n: u64, deadline: Moment) {
        self.change(Some(Topic::Session(n)), |state| {
            if let Some(session) = state.ttl_sessions.get_mut(&n) {
                let suspensions = session.state(self.moment()).suspensions;
                *session = TtlSession { deadline, overdue: Cell::new(false), suspensions };
            }
        });
    }

    pub(crate) fn ttl_left(&self, n: u64) -> Duration {
        self.state()
            .ttl_sessions
            .get(&n)
            .map_or(Duration::ZERO, |session| self.moment().until(session.deadline))
    }

    /// Has a session's waiters check its state again.
    pub(crate) fn notify_session(&self, n: u64) {
        self.change(Some(Topic::Session(n)), |_| {});
    }

    pub(crate) fn notify_drain(&self) {
        self.change(Some(Topic::Drain), |_| {});
    }

    pub(crate) fn forget_session(&self, n: u64) {
        self.change(Some(Topic::Session(n)), |state| {
            state.sessions.remove(&n);
            state.ttl_sessions.remove(&n);
        });
    }

    pub(crate) fn warn_with(&self, warn: fn(&str)) {
        self.state().warn = Some(warn);
    }

    /// Wakes waiters only for a suspension that the replica missed: it publishes the others itself.
    pub(super) fn set_liveness(&self, liveness: Liveness) {
        let mut state = self.state();
        let missed = state.overdue.take() && liveness.suspensions == state.liveness.suspensions;
        state.missed_suspensions += u64::from(missed);
        let (warns, warn) = (liveness.is_too_slow && !state.liveness.is_too_slow, state.warn);
        state.liveness = liveness;
        drop(state);
        if warns {
            tracing::warn!(target: "paxoskv::input", "{TOO_SLOW}");
            warn.inspect(|warn| warn(TOO_SLOW));
        }
        if missed {
            self.change(None, |_| {});
        }
    }

    /// Publishes the figures that nobody waits for.
    pub(super) fn end_cycle(&self, counters: Counters, cluster_id: Option<ClusterId>) {
        let mut state = self.state();
        (state.counters, state.cluster_id) = (counters, cluster_id);
        // Without logs, nothing else would show these. The npm package's hook prints each text once.
        if !super::HAS_LOGS
            && let Some(warn) = state.warn
        {
            drop(state);
            if counters.differing > 0 {
                warn(
                    "decided entries differ between seats, so a store has lost durable writes: keep a majority of \
                     seats that agree, and replace the others",
                );
            }
            if counters.is_stalled {
                warn("the disk is stalled");
            }
        }
    }

    pub(super) fn set_adopted(&self, adopted: Option<Adopted>) {
        self.state().adopted = adopted;
    }

    pub(crate) fn adopted(&self) -> Option<Adopted> {
        self.state().adopted
    }

    pub(crate) fn cluster_id(&self) -> Option<ClusterId> {
        self.state().cluster_id
    }

    pub(super) fn set_store(&self, store: StoreId) {
        self.state().store = Some(store);
    }

    pub(crate) fn store(&self) -> Option<StoreId> {
        self.state().store
    }

    pub(crate) fn lacks_quorum(&self) -> bool {
        self.state().status.as_ref().is_some_and(|status| !status.quorum)
    }

    pub(crate) fn counters(&self) -> Counters {
        self.state().counters
    }

    pub(super) fn set_status(&self, status: Status) {
        self.change(Some(Topic::Status), |state| {
            if status.quorum && !state.status.as_ref().is_some_and(|before| before.quorum) {
                state.refused.take_if(|error| matches!(error, Error::Refused { .. }));
            }
            state.version += 1;
            state.status = Some(status);
        });
    }

    pub(super) fn set_refused(&self, error: Error) {
        self.change(Some(Topic::Refusal), |state| state.refused = Some(error));
    }

    pub(super) fn close(&self) {
        self.change(None, |state| state.closed = true);
    }

    /// Returns the error for a timed-out call, based on the latest status.
    pub(super) fn timed_out(&self) -> Error {
        let state = self.state();
        state.status.as_ref().map_or(Error::timeout(Effect::None), Status::timed_out)
    }

    fn change(&self, topic: Option<Topic>, change: impl FnOnce(&mut State)) {
        let mut state = self.state();
        change(&mut state);
        let wakers = state.take_waiting(topic);
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    /// The number of registered wakers.
    #[cfg(test)]
    pub(crate) fn waiting(&self) -> usize {
        self.state().waiting.len()
    }
}

/// A waiter on one topic.
pub(crate) struct Waiting {
    published: Arc<Published>,
    topic: Topic,
    /// The slot number, while a waker may be registered.
    slot: Option<u64>,
}

impl Waiting {
    pub(crate) fn new(published: Arc<Published>, topic: Topic) -> Self {
        Self { published, topic, slot: None }
    }

    /// Ready once `check` returns `Some`.
    pub(crate) fn poll<R>(
        &mut self,
        cx: &mut Context<'_>,
        check: impl FnOnce(&State) -> Option<R>,
    ) -> Poll<R> {
        let mut state = self.published.state();
        if let Some(found) = check(&state) {
            if let Some(slot) = self.slot.take() {
                state.waiting.remove(&(self.topic, slot));
            }
            return Poll::Ready(found);
        }
        let slot = *self.slot.get_or_insert_with(|| {
            state.last_slot += 1;
            state.last_slot
        });
        match state.waiting.get_mut(&(self.topic, slot)) {
            Some(waker) => waker.clone_from(cx.waker()),
            None => drop(state.waiting.insert((self.topic, slot), cx.waker().clone())),
        }
        Poll::Pending
    }

    /// Like `poll`, but passes `check` the state of the topic's session.
    pub(crate) fn poll_session<R>(
        &mut self,
        cx: &mut Context<'_>,
        check: impl FnOnce(SessionState) -> Option<R>,
    ) -> Poll<R> {
        let Topic::Session(n) = self.topic else { return Poll::Pending };
        let published = self.published.clone();
        self.poll(cx, |state| check(state.session(n, published.moment())))
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if let Some(slot) = self.slot {
            self.published.state().waiting.remove(&(self.topic, slot));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::Wake;

    use super::*;

    #[derive(Default)]
    struct Wakes(AtomicUsize);

    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn published() -> Arc<Published> {
        Arc::new(Published::new(Arc::new(|| Duration::ZERO), None))
    }

    fn wait(published: &Arc<Published>, topic: Topic, wakes: &Arc<Wakes>) -> Waiting {
        let mut waiting = Waiting::new(published.clone(), topic);
        let waker = Waker::from(wakes.clone());
        assert!(waiting.poll(&mut Context::from_waker(&waker), |_| None::<()>).is_pending());
        waiting
    }

    #[test]
    fn those_that_were_polled_and_dropped_leave_nothing_behind() {
        let published = published();
        let wakes: Vec<Arc<Wakes>> = (0..100_000).map(|_| Arc::default()).collect();
        for (n, wakes) in wakes.iter().enumerate() {
            let topic = if n % 2 == 0 { Topic::Session(7) } else { Topic::Status };
            drop(wait(&published, topic, wakes));
        }
        assert_eq!(published.waiting(), 0);
        published.close();
        assert!(wakes.iter().all(|wakes| wakes.0.load(Ordering::Relaxed) == 0));
    }

    #[test]
    fn a_change_wakes_those_that_wait_for_it() {
        let published = published();
        let topics = [Topic::Session(1), Topic::Session(2), Topic::Status, Topic::Refusal];
        let wakes: [Arc<Wakes>; 4] = Default::default();
        let _waiting = [0, 1, 2, 3].map(|n| wait(&published, topics[n], &wakes[n]));
        let woken = || [0, 1, 2, 3].map(|n| wakes[n].0.load(Ordering::Relaxed));
        published.set_session(2, SessionState::default());
        assert_eq!(woken(), [0, 1, 0, 0]);
        published.set_refused(Error::Closed);
        assert_eq!(woken(), [0, 1, 0, 1]);
        published.close();
        assert_eq!(woken(), [1, 1, 1, 1]);
    }

    #[test]
    fn what_is_polled_again_waits_once_and_wakes_the_last_that_polled() {
        let published = published();
        let (first, second): (Arc<Wakes>, Arc<Wakes>) = Default::default();
        let mut waiting = wait(&published, Topic::Status, &first);
        let waker = Waker::from(second.clone());
        for _ in 0..3 {
            assert!(waiting.poll(&mut Context::from_waker(&waker), |_| None::<()>).is_pending());
        }
        assert_eq!(published.waiting(), 1);
        published.close();
        assert_eq!((first.0.load(Ordering::Relaxed), second.0.load(Ordering::Relaxed)), (0, 1));
        // Waking frees the slot.
        assert_eq!(published.waiting(), 0);
    }

    #[test]
    fn a_session_is_suspended_by_the_clock_that_was_given() {
        let clock = Arc::new(Mutex::new(Duration::ZERO));
        let time = clock.clone();
        let published = Published::new(Arc::new(move || *time.lock().unwrap()), None);
        published.set_session(1, SessionState::default());
        let deadline = Some(Moment::default().after(Duration::from_secs(5)));
        published.set_liveness(Liveness { deadline, ..Liveness::default() });
        assert!(!published.session(1).suspended);
        *clock.lock().unwrap() = Duration::from_secs(5);
        assert!(published.session(1).suspended);
    }
}
