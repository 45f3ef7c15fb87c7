//! All that is known of each key, in one place: what the acceptor holds, the attempt under way with its pending requests,
//! and who watches.
//!
//! A key is looked up once for each message. From there on it goes by its [`Slot`].
//!
//! | file | subject |
//! |---|---|
//! | `held` | what the acceptor holds, in little room |
//! | `rows` | what the acceptor remembers, and which of it has to become durable |
//! | `index` | where the record of a key is |
//! | `changes` | the order in which keys have changed |
//! | `leases` | which keys are bound to which lease |
//! | `ended` | which leases have ended, in little room |
//! | `vote` | the acceptor's side of the protocol, and what is learned |
//! | `fence` | what a seat may do after a restart |
//! | `attempt`, `propose` | the proposer's side |
//! | `due` | which attempts are tried again, and when |
//! | `forget` | names that are forgotten |
//! | `settle` | which pending requests have their answer, and what to try next |
//! | `invariants` | what must hold of records and attempts, asserted in debug builds |
//! | `transfer` | what is handed on when the roster changes |

mod attempt;
mod changes;
mod due;
mod ended;
mod ends;
mod fence;
mod forget;
mod held;
mod index;
mod invariants;
mod leases;
mod propose;
mod replies;
mod rows;
mod settle;
#[cfg(test)]
mod tests;
mod transfer;
mod vote;

use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::time::Duration;

use crate::paxos::Acceptor;
use crate::replica::runtime::{Origin, Slot};
use crate::sorted::{Table, sort_by};
use crate::types::{Generation, KeyId, Register, Seat, home_of};
use crate::wire::Version;

pub(crate) use attempt::{Attempt, Goal, retain};
use changes::Changes;
use due::Due;
use fence::Fences;
use forget::Sweep;
pub(crate) use forget::Vacant;
use held::Held;
use index::Index;
use leases::Leases;
pub(crate) use rows::{Row, last_change_key};
pub(crate) use vote::Sender;

/// All that is known of one key.
#[derive(Clone)]
struct KeyRecord {
    id: KeyId,
    /// The seat that may propose in round 0.
    home: Seat,
    held: Held,
    /// The number of the key's last change; 0 where there was none.
    change: u64,
    dirty: Dirty,
    attempt: Option<Box<Attempt>>,
    /// `None` for nearly all keys.
    interest: Option<Box<Interest>>,
}

/// Attempts and watchers that wait for a key to change.
#[derive(Clone, Default)]
struct Interest {
    /// Keys whose attempts wait for the end that this register decides.
    dependents: Vec<Slot>,
    /// Who waits for a state later than this.
    watchers: Vec<(Origin, Version)>,
}

/// Whether a record has changed since it was last in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Dirty {
    Clean,
    /// It may wait for a batch to go with: a crash takes a mark that is learned again.
    Lazy,
    Urgent,
}

impl KeyRecord {
    fn new(id: KeyId, home: Seat) -> Self {
        Self {
            id,
            home,
            held: Held::default(),
            change: 0,
            dirty: Dirty::Clean,
            attempt: None,
            interest: None,
        }
    }

    /// The register of the newest generation that the acceptor has heard of.
    fn register(&self) -> Register {
        Register { id: self.id.clone(), generation: self.held.generation() }
    }

    fn dependents(&self) -> &[Slot] {
        self.interest.as_ref().map_or(&[], |interest| &interest.dependents)
    }

    fn watchers(&self) -> &[(Origin, Version)] {
        self.interest.as_ref().map_or(&[], |interest| &interest.watchers)
    }

    /// Whether there is nothing to remember of the key, which is in that generation where nothing is known of it.
    fn is_vacant(&self, floor: Generation) -> bool {
        self.attempt.is_none()
            && self.dependents().is_empty()
            && self.watchers().is_empty()
            && self.dirty == Dirty::Clean
            && (self.held.is_vacant_at(floor) && self.change == 0 || self.is_end_learned())
    }
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Registers {
    /// The name of the cluster whose seats this store's own registers may decide on.
    cluster: String,
    /// How many seats there are, by which each key has its home.
    seats: u8,
    records: Vec<Option<Box<KeyRecord>>>,
    free: Vec<Slot>,
    index: Index,
    changes: Changes,
    /// The number up to which changes are in a batch. A crash may take later numbers and give them to something else.
    batched_changes: u64,
    /// Records that are not clean.
    dirty: Vec<Slot>,
    is_urgent: bool,
    lazy_since: Option<Duration>,
    leases: Leases,
    /// Keys that have an attempt.
    attempting: Vec<Slot>,
    /// Keys whose attempts have news to look at.
    ready: VecDeque<Slot>,
    /// The keys that queries under way are about, by the queries' numbers.
    queries: Table<u64, Slot>,
    due: Due,
    fences: Fences,
    /// Whether this seat may use round 0.
    may_skip_phase_1: bool,
    /// Keys with an entry that is accepted and not yet learned: when each is looked at again, and how many times more before it
    /// is finished.
    unlearned: VecDeque<(Duration, Slot, usize)>,
    /// Keys whose state has changed since watchers were told.
    changed: Vec<Slot>,
    /// Whether nothing new is proposed for a while.
    is_paused: bool,
    /// No key is vacant in an earlier generation, while this store votes.
    floor: Generation,
    sweep: Sweep,
    /// Vacant keys whose rows say nothing any more.
    forgotten: Vec<Slot>,
    /// Up to which number changes were forgotten with them.
    forgotten_upto: u64,
    times_forgotten: u64,
}

impl Registers {
    pub(crate) fn new(cluster: String, seats: u8) -> Self {
        Self {
            cluster,
            seats,
            records: Vec::new(),
            free: Vec::new(),
            index: Index::default(),
            changes: Changes::default(),
            batched_changes: 0,
            dirty: Vec::new(),
            is_urgent: false,
            lazy_since: None,
            leases: Leases::default(),
            attempting: Vec::new(),
            ready: VecDeque::new(),
            queries: Table::default(),
            due: Due::default(),
            fences: Fences::default(),
            may_skip_phase_1: false,
            unlearned: VecDeque::new(),
            changed: Vec::new(),
            is_paused: false,
            floor: Generation(0),
            sweep: Sweep::default(),
            forgotten: Vec::new(),
            forgotten_upto: 0,
            times_forgotten: 0,
        }
    }

    /// The cluster has so many seats from now on: each key gets its home anew.
    pub(crate) fn resize(&mut self, seats: u8) {
        if std::mem::replace(&mut self.seats, seats) != seats {
            for record in self.records.iter_mut().flatten() {
                record.home = home_of(record.id.fnv(), seats);
            }
        }
    }

    /// From now on this seat uses round 0 for the keys whose home it is.
    pub(crate) fn skip_phase_1(&mut self) {
        self.may_skip_phase_1 = true;
    }

    /// The slot of a key of which something is known.
    pub(crate) fn find(&self, id: &KeyId) -> Option<Slot> {
        self.find_hashed(id.fnv(), id)
    }

    fn find_hashed(&self, hash: u64, id: &KeyId) -> Option<Slot> {
        self.index.find(hash, |slot| self.id(slot) == Some(id))
    }

    /// The slot of a key, with a record of it where there was none. Must be [closed](Self::close) again.
    pub(crate) fn open(&mut self, id: &KeyId) -> Slot {
        let hash = id.fnv();
        if let Some(slot) = self.find_hashed(hash, id) {
            return slot;
        }
        let mut record = KeyRecord::new(id.clone(), home_of(hash, self.seats));
        record.held = self.remembered(id);
        let slot = self.add(record);
        self.index.insert(hash, id, slot);
        slot
    }

    fn add(&mut self, record: KeyRecord) -> Slot {
        let record = Some(Box::new(record));
        match self.free.pop() {
            Some(slot) => {
                self.records[slot.place()] = record;
                slot
            }
            None => {
                self.records.push(record);
                Slot::new(self.records.len() - 1)
            }
        }
    }

    /// Forgets a key of which there is nothing to remember: to ask about a key must not make one.
    pub(crate) fn close(&mut self, slot: Slot) {
        let Some(floor) = self.id(slot).map(|id| self.floor_of(id)) else { return };
        let Some(place) = self.records.get_mut(slot.place()) else { return };
        // Of an end that was learned watchers are told first.
        let may_go = |record: &KeyRecord| !record.is_end_learned() || !self.changed.contains(&slot);
        if let Some(record) = place.take_if(|record| record.is_vacant(floor) && may_go(record)) {
            self.index.remove(record.id.fnv(), &record.id, slot);
            self.free.push(slot);
        }
    }

    fn record(&self, slot: Slot) -> Option<&KeyRecord> {
        self.records.get(slot.place())?.as_deref()
    }

    fn record_mut(&mut self, slot: Slot) -> Option<&mut KeyRecord> {
        self.records.get_mut(slot.place())?.as_deref_mut()
    }

    fn interest_mut(&mut self, slot: Slot) -> Option<&mut Interest> {
        self.record_mut(slot)?.interest.as_deref_mut()
    }

    fn by_id(&self, id: &KeyId) -> Option<&KeyRecord> {
        self.record(self.find(id)?)
    }

    fn attempt(&self, slot: Slot) -> Option<&Attempt> {
        self.record(slot)?.attempt.as_deref()
    }

    fn attempt_mut(&mut self, slot: Slot) -> Option<&mut Attempt> {
        self.record_mut(slot)?.attempt.as_deref_mut()
    }

    /// The key in a slot.
    pub(crate) fn id(&self, slot: Slot) -> Option<&KeyId> {
        self.record(slot).map(|record| &record.id)
    }

    /// The key that a query under way is about.
    pub(crate) fn queried(&self, query: u64) -> Option<Slot> {
        self.queries.get(&query).copied()
    }

    /// Keys from one on, in the order of listings.
    pub(crate) fn keys_from(&self, from: &KeyId) -> impl Iterator<Item = (&KeyId, Slot)> {
        self.index.from(from)
    }

    /// How many keys there are of which something is known.
    pub(crate) fn len(&self) -> usize {
        self.records.len() - self.free.len()
    }

    /// How many leases there are that keys are bound to.
    pub(crate) fn leases(&self) -> usize {
        self.leases.len()
    }

    /// How many keys have an attempt under way.
    pub(crate) fn attempts(&self) -> usize {
        self.attempting.len()
    }

    /// Keys that have an attempt, in the order of listings: what is done for all of them is done in that order, whichever
    /// slots they have.
    fn all_attempting(&self) -> Vec<Slot> {
        let mut all = self.attempting.clone();
        sort_by(&mut all, |one, other| self.id(*one).cmp(&self.id(*other)));
        all
    }

    /// A key's attempt has news to look at.
    pub(crate) fn make_ready(&mut self, slot: Slot) {
        self.ready.push_back(slot);
    }

    /// The next key whose attempt has news to look at.
    pub(crate) fn take_ready(&mut self) -> Option<Slot> {
        self.ready.pop_front()
    }

    /// All attempts are looked at again.
    pub(crate) fn make_all_ready(&mut self) {
        let all = self.all_attempting();
        self.ready.extend(all);
    }

    /// Gives up all attempts.
    pub(crate) fn give_up_all(&mut self) {
        (self.queries, self.due) = (Table::default(), Due::default());
        for slot in std::mem::take(&mut self.attempting) {
            if let Some(record) = self.record_mut(slot) {
                record.attempt = None;
            }
        }
    }

    /// Whether anything is accepted or learned of a key.
    pub(crate) fn has_accepted(&self, id: &KeyId) -> bool {
        self.by_id(id).is_some_and(|record| record.held.entry().is_some())
    }

    /// The attempt at a key, for those that change what is proposed.
    pub(crate) fn attempt_at(&mut self, id: &KeyId) -> Option<(Slot, &mut Attempt)> {
        let slot = self.find(id)?;
        self.attempt_mut(slot).map(|attempt| (slot, attempt))
    }

    pub(crate) fn has_attempt(&self, id: &KeyId) -> bool {
        self.by_id(id).is_some_and(|record| record.attempt.is_some())
    }

    /// A request does not wait any more.
    pub(crate) fn drop_pending(&mut self, id: &KeyId, origin: Origin) {
        let Some(slot) = self.find(id) else { return };
        let mut leases = Vec::new();
        if let Some(attempt) = self.attempt_mut(slot) {
            for all in [&mut attempt.pending, &mut attempt.queued] {
                retain(all, &mut |pending| {
                    if pending.origin == origin {
                        leases.extend(pending.entry().into_iter().flat_map(|entry| entry.leases.clone()));
                    }
                    pending.origin != origin
                });
            }
            self.ready.push_back(slot);
        }
        self.forget_leases(slot, &leases);
        if let Some(interest) = self.interest_mut(slot) {
            interest.watchers.retain(|(watcher, _)| *watcher != origin);
        }
        self.close(slot);
    }

    /// Has a request told once a key's state is later than this.
    pub(crate) fn watch(&mut self, slot: Slot, origin: Origin, after: Version) {
        if let Some(record) = self.opened_mut(slot) {
            record.interest.get_or_insert_default().watchers.push((origin, after));
        }
    }

    /// Takes the watchers of a key out that have waited for an earlier state than it is in.
    pub(crate) fn take_watchers(&mut self, slot: Slot) -> Vec<Origin> {
        if self.record(slot).is_none_or(|record| record.watchers().is_empty()) {
            return Vec::new();
        }
        let version = self.state(slot).0;
        let Some(interest) = self.interest_mut(slot) else { return Vec::new() };
        let mut due = Vec::new();
        interest.watchers.retain(|(origin, after)| {
            if version > *after {
                due.push(*origin);
            }
            version <= *after
        });
        due
    }

    /// Whether anybody watches a key.
    pub(crate) fn is_watched(&self, id: &KeyId) -> bool {
        self.by_id(id).is_some_and(|record| !record.watchers().is_empty())
    }

    /// Keys whose state may have changed since this was asked last.
    pub(crate) fn take_changed(&mut self) -> Vec<Slot> {
        std::mem::take(&mut self.changed)
    }
}

/// What a model check has to know of a key: see `digest`.
pub(crate) struct KeyDigest<'a> {
    pub(crate) id: &'a KeyId,
    pub(crate) acceptor: Acceptor,
    pub(crate) is_urgent: bool,
    pub(crate) attempt: Option<&'a Attempt>,
    /// In order.
    pub(crate) dependents: Vec<&'a KeyId>,
}

impl Registers {
    /// Takes in what a restart leaves for later.
    pub(crate) fn digest_fences(&self, hasher: &mut impl Hasher) {
        self.fences.digest(hasher);
        self.may_skip_phase_1.hash(hasher);
    }

    /// All keys, in the order of listings.
    pub(crate) fn digests(&self) -> impl Iterator<Item = KeyDigest<'_>> {
        self.index.iter().filter_map(|(id, slot)| {
            let record = self.record(slot)?;
            let mut dependents: Vec<_> =
                record.dependents().iter().filter_map(|slot| self.id(*slot)).collect();
            sort_by(&mut dependents, Ord::cmp);
            Some(KeyDigest {
                id,
                acceptor: record.held.to_acceptor(),
                is_urgent: record.dirty == Dirty::Urgent,
                attempt: record.attempt.as_deref(),
                dependents,
            })
        })
    }

    /// In which generation of a key something is attempted.
    pub(crate) fn attempted(&self, id: &KeyId) -> Option<Generation> {
        self.by_id(id)?.attempt.as_ref().map(|attempt| attempt.generation)
    }

    /// What this seat's acceptor holds of a key, if anything.
    pub(crate) fn acceptor(&self, id: &KeyId) -> Option<Acceptor> {
        self.by_id(id)
            .filter(|record| !record.held.is_vacant_at(Generation(0)))
            .map(|record| record.held.to_acceptor())
    }
}
