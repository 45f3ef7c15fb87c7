//! When each TTL session may expire, in a form that outlasts the process.
//!
//! Timers run on the store's *TTL clock*. That never runs faster than the steady clock, and a restart continues from an
//! earlier reading. So any mix of old and new records can only make an expiry later, and all of them are written
//! lazily. A timer is valid for one revision of its session's state.
// See `docs/internals/protocol.md#ttl-sessions`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::time::Duration;

use crate::codec::{Malformed, decode, encode};
use crate::replica::registers::{KEYS_PER_BATCH, Records};
use crate::replica::runtime::{Context, Identity, Page};
use crate::rules::Rules;
use crate::settings::{Settings, millis};
use crate::sorted::Gather;
use crate::storage::Record;
use crate::types::{Lease, SessionId};
use crate::wire::{Message, TtlTimer};

/// The least milliseconds between two saves. Most short-lived sessions end before their timer is written.
const MIN_INTERVAL: u64 = 250;

/// The range of milliseconds after which a save starts a batch of its own, which is what a crash can add to a TTL.
/// Renewals of a lock with the default TTL come sooner. Durable Objects pay for each write.
const IDLE_INTERVALS: (u64, u64) = (5_000, 60_000);

/// Within that range, the interval is the time until the next expiry divided by this.
const SAVES_UNTIL_EXPIRY: u64 = 64;

/// After a restart, it is also at most the uptime divided by this, so that time passes for a node that keeps crashing.
const SAVES_PER_UPTIME: u64 = 8;

/// Upper bound, in bytes, of an encoded [`TtlTimer`].
const PER_TIMER: usize = 64;

/// See the [module](self). Times are milliseconds on the TTL clock.
#[derive(Clone, Default)]
pub(crate) struct TtlTimers {
    /// The clock's reading when this process started, and what it has counted since.
    loaded_at: u64,
    counted: Duration,
    /// The reading at the last save.
    saved_at: u64,
    due: BTreeMap<SessionId, Due>,
    /// The same sessions by [`Due::at`].
    queue: BTreeSet<(u64, Lease)>,
    /// The sessions whose record has to be written or removed.
    dirty: BTreeSet<Lease>,
}

/// The timer of one session.
#[derive(Clone, Copy)]
pub(crate) struct Due {
    pub(crate) at: u64,
    /// `None` if this seat has not learned the session's state. It does not know the TTL then, so such a timer is
    /// neither stored nor sent.
    pub(crate) revision: Option<u64>,
    has_record: bool,
}

impl Due {
    pub(crate) fn is_for(self, rules: Rules, revision: Option<u64>) -> bool {
        self.revision == revision || !rules.timers_match_revisions()
    }

    fn to_wire(self, session: SessionId) -> Option<TtlTimer> {
        Some(TtlTimer { session, revision: self.revision?, at: self.at })
    }
}

/// The latest learned revision of a session's state.
pub(crate) fn revision_of(records: &Records, session: SessionId) -> Option<u64> {
    Some(records.by_id(&session.state_key())?.held().newest_learned()?.revision())
}

impl TtlTimers {
    /// Advances the clock by time that has passed, before anything that happened meanwhile sets a timer.
    pub(crate) fn count(&mut self, elapsed: Duration) {
        self.counted = self.counted.saturating_add(elapsed);
    }

    /// The clock's reading, rounded down.
    fn now(&self) -> u64 {
        self.loaded_at.saturating_add(millis(self.counted))
    }

    /// The reading after this many milliseconds, rounded up.
    pub(crate) fn after(&self, delay: u64) -> u64 {
        self.now().saturating_add(delay).saturating_add(1)
    }

    pub(crate) fn len(&self) -> usize {
        self.due.len()
    }

    pub(crate) fn sessions(&self) -> impl Iterator<Item = SessionId> {
        self.due.keys().copied()
    }

    pub(crate) fn overdue(&self) -> impl Iterator<Item = SessionId> {
        let now = self.now();
        self.queue.iter().take_while(move |(at, _)| *at <= now).filter_map(|(_, lease)| lease.session())
    }

    pub(crate) fn get(&self, session: SessionId) -> Option<Due> {
        self.due.get(&session).copied()
    }

    pub(crate) fn set(&mut self, session: SessionId, revision: Option<u64>, at: u64) {
        self.remove(session);
        // A session without a timer is dirty only if it has a record.
        let has_record = !self.dirty.insert(session.lease());
        self.insert(session, Due { at, revision, has_record });
    }

    fn insert(&mut self, session: SessionId, due: Due) {
        self.due.insert(session, due);
        self.queue.insert((due.at, session.lease()));
    }

    pub(crate) fn remove(&mut self, session: SessionId) {
        let Some(due) = self.due.remove(&session) else { return };
        self.queue.remove(&(due.at, session.lease()));
        if due.has_record {
            self.dirty.insert(session.lease());
        } else {
            self.dirty.remove(&session.lease());
        }
    }

    /// The reply to a [`Message::AskTimers`].
    pub(crate) fn page(&self, settings: &Settings, after: Option<SessionId>) -> Message {
        let mut page = Page::new(settings);
        let rest = self.due.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        let timers = rest.filter_map(|(session, due)| due.to_wire(*session));
        Message::Timers {
            clock: self.now(),
            timers: timers.take_while(|_| page.add_bytes(PER_TIMER)).gather(),
        }
    }

    pub(super) fn clock_key() -> Vec<u8> {
        encode(&String::from("ttl clock"))
    }

    pub(super) fn load_clock(&mut self, value: &[u8]) -> Result<(), Malformed> {
        decode(value).map(|reading: u64| (self.loaded_at, self.saved_at) = (reading, reading))
    }

    pub(super) fn load_timer(&mut self, value: &[u8]) -> Result<(), Malformed> {
        let TtlTimer { session, revision, at } = decode(value)?;
        self.remove(session); // A damaged store can repeat a session.
        self.insert(session, Due { at, revision: Some(revision), has_record: true });
        Ok(())
    }

    /// Drops the timers of sessions that were renewed or ended after the last save, or under an earlier release.
    pub(super) fn finish_loading(&mut self, rules: Rules, records: &Records) {
        for session in self.sessions().gather() {
            if !self.get(session).is_some_and(|due| due.is_for(rules, revision_of(records, session))) {
                self.remove(session);
            }
        }
    }

    /// Whether to [save](Self::save) now. `has_batch` is true if other records are about to be written.
    pub(super) fn is_save_due(&self, cx: &Context, has_batch: bool, is_stopping: bool) -> bool {
        if self.due.is_empty() && self.dirty.is_empty() {
            return false;
        }
        let unsaved = self.now() - self.saved_at;
        if is_stopping || self.dirty.len() >= KEYS_PER_BATCH {
            return unsaved > 0;
        }
        unsaved >= MIN_INTERVAL && (has_batch || unsaved >= self.idle_interval(&cx.me))
    }

    fn idle_interval(&self, me: &Identity) -> u64 {
        let until_expiry = self.queue.first().map_or(0, |(at, _)| at.saturating_sub(self.now()));
        let interval = (until_expiry / SAVES_UNTIL_EXPIRY).clamp(IDLE_INTERVALS.0, IDLE_INTERVALS.1);
        let has_restarted = me.boot > 1;
        if has_restarted { interval.min(millis(self.counted) / SAVES_PER_UPTIME) } else { interval }
    }

    /// Adds the clock and the changed timers to a batch.
    pub(super) fn save(&mut self, puts: &mut Vec<Record>, removes: &mut Vec<Vec<u8>>) {
        self.saved_at = self.now();
        puts.push(Record { key: Self::clock_key(), value: encode(&self.saved_at) });
        for lease in std::mem::take(&mut self.dirty).iter() {
            let timer = lease.session().and_then(|session| {
                let due = self.due.get_mut(&session)?;
                due.has_record = due.revision.is_some();
                due.to_wire(session)
            });
            match timer {
                Some(timer) => puts.push(Record { key: encode(lease), value: encode(&timer) }),
                None => removes.push(encode(lease)),
            }
        }
    }
}
