//! Paxos for all keys: the acceptor's state, and the attempts that serve requests.
//!
//! A key is looked up once for each message. From then on it is identified by its [`Slot`].
//!
//! | Directory | Contains |
//! |---|---|
//! | [`roles`] | The acceptor, the proposer and the learner, which change the other two |
//! | [`in_flight`] | Pending requests, the attempts that serve them, and what they are told |
//! | [`stored`] | The acceptor's durable state |
//!
//! The order of requests, routes, timeouts and the quota come from [`policy`](super::policy), on which agreement does
//! not depend.

mod in_flight;
mod roles;
mod stored;
#[cfg(test)]
mod tests;

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::peers::Electorate;
use super::policy::queue::{Occupancy, Queues};
use super::policy::routes;
use super::policy::size::row_size;
use super::runtime::{Context, Origin, Slot};
use crate::paxos::Acceptor;
use crate::replica::runtime::Outbox;
use crate::rules::Rules;
use crate::sorted::{Gather, sort_by};
use crate::transport::LinkId;
use crate::types::{Entry, Error, Generation, KeyId, KeyVersion, Lease, Register, SavedKey, Seat, Value};
use crate::wire::{Announcement, Message};

pub(crate) use in_flight::attempt::Attempt;
pub(crate) use in_flight::attempts::Attempts;
use in_flight::pending::Admission;
pub(crate) use in_flight::pending::{Goal, retain};
use in_flight::queueing;
pub(crate) use in_flight::swap::Swap;
pub(crate) use in_flight::tally::Vote;
use in_flight::undecided::UndecidedVotes;
use roles::acceptor::AcceptorHandler;
pub(crate) use roles::acceptor::Query;
use roles::learner::LearnerHandler;
use roles::proposer::ProposerHandler;
pub(crate) use roles::replies::Reply;
use roles::replies::ReplyHandler;
use roles::standbys::Standbys;
use stored::fences::Fences;
pub(crate) use stored::rosters;
pub(crate) use stored::sweep::{Sweep, Vacant};
pub(crate) use stored::table::{
    Cut, Journal, KEYS_PER_BATCH, PER_ROW, Records, Row, Selection, Table, Writes, last_change_key,
};

/// The most deadlines whose ends a seat proposes at a time, and the most ends that it relays.
const MAX_ENDING: usize = 512;

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Registers {
    pub(crate) table: Table,
    pub(crate) attempts: Attempts,
    pub(crate) undecided: UndecidedVotes,
    pub(crate) fences: Fences,
    pub(crate) sweep: Sweep,
    pub(crate) standbys: Standbys,
    queues: Queues,
    /// A Unix time in milliseconds that a quorum's clocks have passed, while deadlines before it wait their turn.
    overdue: Option<u64>,
}

impl Registers {
    pub(crate) fn new(cluster: String, seats: u8) -> Self {
        Self {
            table: Table::new(cluster, seats),
            attempts: Attempts::default(),
            undecided: UndecidedVotes::default(),
            fences: Fences::default(),
            sweep: Sweep::default(),
            standbys: Standbys::default(),
            queues: Queues::default(),
            overdue: None,
        }
    }

    /// Call this once, after the last [`Table::load`].
    pub(crate) fn finish_loading(&mut self) {
        for slot in self.table.finish_loading() {
            self.undecided.add(slot, Duration::ZERO);
        }
        self.sweep.start_after(self.table.journal.last_change());
    }

    pub(crate) fn records(&self) -> &Records {
        &self.table.records
    }

    pub(crate) fn acceptor<'a>(&'a mut self, cx: &'a mut Context) -> AcceptorHandler<'a> {
        let Self { table, attempts, undecided, fences, .. } = self;
        AcceptorHandler { cx, table, attempts, undecided, fences }
    }

    pub(crate) fn learner<'a>(&'a mut self, cx: &'a mut Context) -> LearnerHandler<'a> {
        LearnerHandler { cx, table: &mut self.table, attempts: &mut self.attempts }
    }

    pub(crate) fn proposer<'a>(
        &'a mut self,
        cx: &'a mut Context,
        electorate: &'a Electorate,
    ) -> ProposerHandler<'a> {
        ProposerHandler {
            cx,
            electorate,
            records: &mut self.table.records,
            attempts: &mut self.attempts,
            queues: &mut self.queues,
        }
    }

    pub(crate) fn replies<'a>(
        &'a mut self,
        cx: &'a mut Context,
        electorate: &'a Electorate,
    ) -> ReplyHandler<'a> {
        let Self { table, attempts, fences, queues, standbys, .. } = self;
        ReplyHandler { cx, electorate, table, attempts, fences, queues, standbys }
    }

    /// Adds a request to the key's attempt, in the newest generation that this store knows.
    pub(crate) fn submit(&mut self, cx: &Context, id: &KeyId, origin: Origin, goal: Goal) {
        self.attempts.submit(cx, &mut self.table.records, id, origin, goal);
    }

    /// The refusal of a put that does not fit and has never left this seat.
    pub(crate) fn refusal(&self, id: &KeyId, origin: Origin) -> Option<Error> {
        let (attempt, size) = (self.attempts.get(self.records().find(id)?)?, self.records().size);
        let put = attempt
            .pending
            .iter()
            .find(|put| put.origin == origin && put.admission != Admission::Admitted)?;
        (u64::from(row_size(id, Some(put.entry()?))) > size.free()).then(|| size.full())
    }

    /// Removes a request that has timed out or was cancelled.
    pub(crate) fn cancel(&mut self, id: &KeyId, origin: Origin) {
        self.attempts.cancel(&self.table.records, id, origin);
    }

    /// Puts a permanent value on the cluster's behalf. Nobody is told the outcome.
    pub(crate) fn propose(&mut self, cx: &mut Context, id: &KeyId, value: Value) {
        let entry = cx.entry(value);
        self.submit(cx, id, Origin::Cluster, Goal::Put { entry, within: None, turn: None });
    }

    /// Proposes the end of a lease, unless it is known to have ended.
    pub(crate) fn propose_end(&mut self, cx: &Context, lease: &Lease) {
        if !self.records().has_ended(lease) {
            self.submit(cx, &lease.end(), Origin::Cluster, Goal::End(Entry::of_end()));
        }
    }

    /// Starts to end the deadlines up to a time that a quorum's clocks have passed.
    pub(crate) fn end_deadlines(&mut self, cx: &Context, unix_ms: u64) {
        let due = self.table.leases.deadlines_until(unix_ms, MAX_ENDING);
        self.overdue = (due.len() == MAX_ENDING).then_some(unix_ms);
        due.iter().for_each(|lease| self.propose_end(cx, lease));
    }

    /// Takes the next step of work that is too large for one batch. Call this when a batch is durable.
    pub(crate) fn continue_work(&mut self, cx: &mut Context) {
        self.table.continue_ends(cx);
        self.table.dropped.expire(cx);
        if self.sweep.is_deleting() {
            self.table.journal.write_soon(cx.now);
        }
        if let Some(unix_ms) = self.overdue {
            self.end_deadlines(cx, unix_ms.min(cx.unix_ms()));
        }
    }

    pub(crate) fn has_attempt(&self, id: &KeyId) -> bool {
        self.records().find(id).is_some_and(|slot| self.attempts.get(slot).is_some())
    }

    /// A key's attempt, for callers that change what it proposes.
    pub(crate) fn attempt_at(&mut self, id: &KeyId) -> Option<(Slot, &mut Attempt)> {
        let slot = self.records().find(id)?;
        self.attempts.get_mut(slot).map(|attempt| (slot, attempt))
    }

    /// Starts an attempt for each vote that is still undecided at its deadline.
    pub(crate) fn finish_undecided(&mut self, cx: &Context, electorate: &Electorate) {
        if self.undecided.next_deadline().is_some_and(|deadline| deadline <= cx.now) {
            self.undecided.finish_due(cx, electorate, &mut self.table.records, &mut self.attempts);
        }
    }

    /// Finishes the proposals of much more distant seats, so that a pause need not wait for their announcements.
    pub(crate) fn finish_distant(&mut self, cx: &Context, electorate: &Electorate) {
        for (seat, link) in electorate.voters() {
            if routes::pause_finishes_for(cx, *link) {
                self.undecided.finish_for(cx, *seat, &mut self.table.records, &mut self.attempts);
            }
        }
    }

    /// Passes another proposer's decision on to the seats that have forwarded entries, which may be cut off from it.
    pub(crate) fn relay_decision(
        &mut self,
        outbox: &mut Outbox,
        electorate: &Electorate,
        slot: Slot,
        generation: Generation,
    ) {
        let Some(attempt) = self.attempts.get_mut(slot) else {
            return;
        };
        let (forwarders, records) = (attempt.forwarding.senders, &self.table.records);
        for (_, link) in electorate.voters().iter().filter(|(seat, _)| forwarders.contains(*seat)) {
            if let Some((id, entry)) = records.id(slot).zip(records.learned(slot, generation)) {
                let register = Register { id: id.clone(), generation };
                outbox.send(&[*link], &Message::Chosen { register, entry: entry.clone() });
            }
        }
    }

    /// Records what a seat has announced about its oldest request for a key, or has passed on from another seat.
    pub(crate) fn handle_announcement(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        (from, link): (Seat, LinkId),
        id: &KeyId,
        news: Announcement,
    ) {
        if let Some(relayed) = self.queues.rivals.record(cx, electorate, (from, link), id, news) {
            cx.outbox.send(electorate.voter_links(), &relayed.about(id));
        }
        // A request that waits at a vacant key may be yielding to a place of this seat whose withdrawal was lost.
        if matches!(news, Announcement::Waiting(Some(_)))
            && let Some((_, Occupancy::Vacant)) = queueing::idle_state(self.records(), &self.attempts, id)
        {
            cx.outbox.send(&[link], &Announcement::Waiting(None).about(id));
        }
        if let Some(slot) = self.records().find(id) {
            self.attempts.wake_if_yielding(slot);
        }
    }

    /// Whether another seat has a place in any queue.
    pub(crate) fn has_rivals(&self) -> bool {
        !self.queues.rivals.is_empty()
    }

    /// Whether a seat waits for a claim that a decision in `slot` takes or frees.
    pub(crate) fn is_awaited_by(&self, slot: Slot, seat: Seat) -> bool {
        let records = self.records();
        let keys =
            records.lease_of_end(slot).map_or_else(|| vec![slot], |lease| self.table.leases.keys(&lease));
        let mut ids = keys.iter().filter_map(|key| records.id(*key));
        ids.any(|id| id.is_claim() && self.queues.rivals.includes(id, seat))
    }

    /// Tells the seats that have just been linked of this seat's places, so that their requests do not overtake those.
    pub(crate) fn repeat_places(&mut self, cx: &mut Context, electorate: &Electorate) {
        let told = std::mem::replace(&mut self.queues.told, electorate.voter_links().to_vec());
        let links = self.queues.told.iter().copied().filter(|link| !told.contains(link)).gather();
        if links.is_empty() {
            return;
        }
        for slot in self.attempts.sorted_slots(self.records()) {
            let news = self.attempts.get(slot).and_then(|attempt| attempt.line.announcement(cx));
            if let Some((news, id)) = news.zip(self.records().id(slot)) {
                cx.outbox.send(&links, &news.about(id));
            }
        }
    }

    /// Without a quorum, forwards the ends of leases to the linked seats. Those relay this node's heartbeats, and so
    /// would keep its released locks alive. Call this periodically.
    pub(crate) fn relay_ends(&self, outbox: &mut Outbox, electorate: &Electorate) {
        if electorate.has_quorum() || electorate.voters().is_empty() {
            return;
        }
        let is_ending =
            |attempt: &Attempt| attempt.pending.iter().any(|own| matches!(own.goal, Goal::End(_)));
        let slots = self.attempts.sorted_slots(self.records()).into_iter();
        let ends = slots.filter(|slot| self.attempts.get(*slot).is_some_and(is_ending));
        for id in ends.filter_map(|slot| self.records().id(slot)).take(MAX_ENDING) {
            let register = Register { id: id.clone(), generation: Generation(0) };
            outbox.send(electorate.voter_links(), &Message::Forward { register, entry: Entry::of_end() });
        }
    }

    /// Forgets the other seats' places that no longer have a request. Call this periodically.
    pub(crate) fn expire_places(&mut self, cx: &Context, electorate: &Electorate) {
        let state = |id: &KeyId| queueing::idle_state(&self.table.records, &self.attempts, id);
        self.queues.rivals.expire(cx, electorate, &state);
    }

    /// Schedules all attempts to advance.
    pub(crate) fn wake_all(&mut self) {
        self.attempts.wake_all(&self.table.records);
    }

    /// Stops or resumes new proposals.
    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        self.attempts.set_paused(&self.table.records, is_paused);
    }

    /// Whether this store holds a vote that may be chosen, and for which a pause has to wait.
    pub(crate) fn has_undecided(&self) -> bool {
        let mut votes = self.undecided.iter(self.records(), &self.attempts);
        votes.any(|(_, record)| !record.ignores_pause())
    }

    /// Fixes a view of all keys for a backup, and returns its number.
    pub(crate) fn cut(&mut self, cx: &mut Context) -> u64 {
        let (random, records) = (cx.random.number(), &mut self.table.records);
        let number = if cx.rules.backups_keep_ttl_keys() { SavedKey::backup_number(random) } else { random };
        let unfinished = self.undecided.slots(&self.attempts).filter(|_| cx.rules.backups_apply_tombstones());
        let erased = unfinished.filter_map(|slot| records.get(slot)?.held().newest_learned()?.erased_lease());
        let change =
            if cx.rules.backups_omit_later_changes() { self.table.journal.last_change() } else { u64::MAX };
        let cut = Cut::new(number, change, records.floor(), erased.collect());
        records.cuts.push(cut);
        number
    }

    /// The votes that may be chosen, other than for a roster.
    pub(crate) fn open_votes(&self) -> impl Iterator<Item = (Slot, KeyVersion)> {
        let votes =
            self.undecided.iter(self.records(), &self.attempts).filter(|(_, record)| !record.is_roster());
        votes.filter_map(|(slot, record)| Some((slot, record.held().voted_version()?)))
    }

    /// Whether an attempt or a vote depends on the replies of other seats.
    pub(crate) fn is_waiting(&self) -> bool {
        self.attempts.is_waiting() || self.undecided.iter(self.records(), &self.attempts).next().is_some()
    }

    /// Queries and fences are valid for one epoch, so a new epoch discards them.
    pub(crate) fn start_epoch(&mut self) {
        self.attempts.restart_all(&self.table.records);
        self.fences.clear();
    }

    /// The rows to write and to delete in the batch that starts now.
    pub(crate) fn take_writes(&mut self, rules: Rules) -> Writes {
        self.undecided.drop_decided(rules, &self.table.records);
        let mut writes = self.sweep.delete_found(rules, &mut self.table);
        self.table.take_dirty(rules, &mut writes);
        writes
    }

    /// Hashes the state that affects behaviour, for the model checker. Timers count by the time that is left.
    pub(crate) fn digest(&self, now: Duration, hasher: &mut impl Hasher) {
        let records = self.records();
        for (slot, record) in records.iter() {
            let (id, acceptor) = (record.id(), record.held().to_acceptor());
            if acceptor != Acceptor::default() {
                (id, acceptor, record.is_urgent()).hash(hasher);
            }
            if let Some(attempt) = self.attempts.get(slot) {
                (id, attempt, attempt.timer.due.map(|due| due.saturating_sub(now))).hash(hasher);
            }
            let waiters = self.attempts.waiting_for_end(slot).iter();
            let mut waiters: Vec<&KeyId> = waiters.filter_map(|slot| records.id(*slot)).collect();
            if !waiters.is_empty() {
                sort_by(&mut waiters, Ord::cmp);
                (id, waiters).hash(hasher);
            }
        }
        self.table.dropped.hash(hasher);
        self.fences.digest(hasher);
        self.queues.rivals.digest(hasher);
        self.attempts.may_skip_phase_1().hash(hasher);
    }
}

/// Asserts in debug builds that something exists. A release build skips the step instead, which is as safe as a lost
/// message.
///
/// A slot from a queue may be stale, and is looked up with `get`. A slot that the caller is working on is looked up
/// with `opened` or `running`, which call this. No input from a peer may make it fail.
#[track_caller]
fn expected<T>(item: Option<T>) -> Option<T> {
    debug_assert!(item.is_some(), "a record, an attempt or a proposal is missing");
    item
}
