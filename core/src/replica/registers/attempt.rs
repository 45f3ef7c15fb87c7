//! An attempt: what is done for a key until every pending request for it has its answer.
//!
//! There is one attempt a key at a time, which all requests for that key join. It queries the acceptors, proposes,
//! forwards to the home seat, or waits.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use crate::paxos::{Proposer, QueryId, Reader};
use crate::replica::runtime::{Context, Origin, Slot};
use crate::rules::Rules;
use crate::sorted::{Gather, Set};
use crate::transport::LinkId;
use crate::types::{Entry, Generation, KeyId, Lease, Register, RequestId, Round, Value};
use crate::wire::{Message, Turn};

/// What a request wants of a key.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Goal {
    /// To put an entry.
    Put {
        entry: Entry,
        /// The one generation to put it in. Requests of the own handle, and those that wait, put in whichever is newest.
        within: Option<Generation>,
        /// Whether not to be answered with another's entry, but to wait until that has ended.
        turn: Option<Turn>,
    },
    /// To end a latch, by putting this into its end register.
    End(Entry),
    /// To know what is there.
    Get,
    /// To have it decided what was begun in this generation.
    Finish(Generation),
}

impl Goal {
    /// Whether both ask for the same thing in the same generation.
    fn is(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Put { entry, within, .. }, Self::Put { entry: theirs, within: their_generation, .. }) => {
                (entry.request, within) == (theirs.request, their_generation)
            }
            (Self::Finish(generation), Self::Finish(theirs)) => generation == theirs,
            (Self::End(_), Self::End(_)) | (Self::Get, Self::Get) => true,
            _ => false,
        }
    }
}

/// A request that waits for a key.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Pending {
    pub(crate) origin: Origin,
    pub(crate) goal: Goal,
    /// The number of the last query that was sent before the request came: replies to it are too old for it.
    pub(super) joined: u64,
}

impl Pending {
    /// What it wants to put.
    pub(crate) fn entry(&self) -> Option<&Entry> {
        match &self.goal {
            Goal::Put { entry, .. } | Goal::End(entry) => Some(entry),
            Goal::Get | Goal::Finish(_) => None,
        }
    }

    /// Whether it wants nothing else than to have this put.
    pub(crate) fn wants(&self, value: &Value) -> bool {
        self.entry().is_none_or(|entry| entry.value == *value)
    }

    /// What it wants to put in this generation.
    pub(super) fn candidate(&self, generation: Generation) -> Option<&Entry> {
        match &self.goal {
            Goal::Put { entry, within, .. } => {
                within.is_none_or(|within| within == generation).then_some(entry)
            }
            Goal::End(entry) => Some(entry),
            Goal::Get | Goal::Finish(_) => None,
        }
    }

    /// Whether it waits for the end of another's entry.
    pub(super) fn waits(&self) -> bool {
        matches!(self.goal, Goal::Put { turn: Some(_), .. })
    }

    /// Whether it goes before those that have come earlier.
    fn goes_first(&self) -> bool {
        matches!(self.goal, Goal::Put { turn: Some(Turn::First), .. })
    }

    pub(super) fn finishes(&self) -> bool {
        matches!(self.goal, Goal::Finish(_))
    }

    /// Whether this is the cluster's own request, and the cluster has the same one pending. A client's request cannot stand
    /// in for it, because that may time out or be cancelled.
    pub(super) fn repeats(&self, rules: Rules, others: &[Self]) -> bool {
        let stays = |other: &&Self| other.origin == Origin::Cluster || !rules.own_ends_are_separate();
        self.origin == Origin::Cluster && others.iter().filter(stays).any(|other| self.goal.is(&other.goal))
    }
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Attempt {
    pub(crate) generation: Generation,
    pub(super) stage: Stage,
    /// The number of the query whose replies it waits for: a read, or a ballot.
    pub(super) query: u64,
    /// When it began with that, or asked the last time.
    pub(super) since: Duration,
    /// When it is tried again.
    pub(crate) due: Option<Duration>,
    /// Its index in the list of keys that have an attempt.
    pub(super) position: usize,
    pub(crate) pending: Vec<Pending>,
    /// Puts that wait in turn behind one that is pending. Nobody is asked about them, so that however many wait for a lock,
    /// one more costs no more.
    pub(super) queued: Vec<Pending>,
    /// How often a try came to nothing.
    pub(super) tries: u32,
    /// The highest round that acceptors promised against this attempt.
    pub(super) seen: Round,
    /// Whether the home seat was asked and did not come back in time.
    pub(super) forwarded: bool,
    /// How many reads were unsure.
    pub(super) unsure: u32,
    /// The request whose entry was in force when a quorum accepted it.
    pub(super) won_in_force: Option<RequestId>,
    /// The number of the last query by which a quorum said that the entry is in force.
    pub(super) in_force: u64,
    /// The end registers that the attempt waits for.
    pub(super) ends: Vec<Slot>,
}

/// What an attempt is doing.
#[derive(Clone, Hash)]
pub(super) enum Stage {
    /// Nothing: the next try comes as soon as there is a quorum.
    Idle,
    /// It was outbid, and backs off for a random time.
    BackingOff,
    /// The key's home seat was asked to propose an entry, whose value is so long.
    Forwarded { home: LinkId, length: usize },
    /// A quorum is asked what it has accepted.
    Reading { reader: Reader, asked: Vec<Lease> },
    /// A ballot is under way.
    Proposing { proposer: Proposer, asked: Vec<Lease> },
    /// The end of some lease is being decided.
    Ending,
    /// The pending requests wait until the entry in force has ended.
    Waiting,
}

impl Hash for Attempt {
    /// For the model check. The ends that it waits for are hashed with their keys, as dependents.
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Self {
            generation,
            stage,
            query,
            pending,
            queued,
            tries,
            seen,
            forwarded,
            unsure,
            won_in_force,
            in_force,
            // How much time is left is hashed with the replica's clock.
            due: _,
            // Only long messages make a difference by that, and a model has none.
            since: _,
            position: _,
            ends: _,
        } = self;
        (generation, stage, query, pending, queued, tries, seen).hash(hasher);
        (forwarded, unsure, won_in_force, in_force).hash(hasher);
    }
}

impl Attempt {
    pub(super) fn new(generation: Generation, position: usize) -> Self {
        Self {
            generation,
            stage: Stage::Idle,
            query: 0,
            since: Duration::ZERO,
            due: None,
            position,
            pending: Vec::new(),
            queued: Vec::new(),
            tries: 0,
            seen: Round(0),
            forwarded: false,
            unsure: 0,
            won_in_force: None,
            in_force: 0,
            ends: Vec::new(),
        }
    }

    /// Goes on in a newer generation.
    pub(super) fn move_to(&mut self, generation: Generation) {
        debug_assert!(generation >= self.generation, "an attempt never returns to an earlier generation");
        self.generation = generation;
        self.stage = Stage::Idle;
        self.forwarded = false;
        self.unsure = 0;
        self.won_in_force = None;
        self.in_force = 0;
    }

    /// All that are pending wait for the end of the entry in force: the first goes on waiting, and the others queue behind.
    pub(super) fn queue(&mut self) {
        debug_assert!(self.pending.iter().all(Pending::waits), "only puts that wait their turn are queued");
        let others: Vec<Pending> = self.pending.drain(1..).gather();
        for pending in others {
            let place = if pending.goes_first() { self.first() } else { self.queued.len() };
            self.queued.insert(place, pending);
        }
    }

    /// The place in the queue behind those that go first.
    fn first(&self) -> usize {
        self.queued.iter().take_while(|pending| pending.goes_first()).count()
    }

    /// Takes the next in turn out of the queue, if it comes before all that are pending. So whoever has held a lock and wants it
    /// again comes last.
    pub(super) fn take_next(&mut self) {
        let is_next = |next: &Pending| match self.pending.first() {
            Some(first) => !first.goes_first() && (next.goes_first() || next.joined < first.joined),
            None => true,
        };
        if !self.queued.first().is_some_and(is_next) {
            return;
        }
        let next = self.queued.remove(0);
        if self.pending.is_empty() {
            self.stage = Stage::Idle;
        } else if next.goes_first() && self.pending[0].waits() {
            // The one that was the next makes way for it, and keeps its turn.
            let place = self.first();
            self.queued.insert(place, self.pending.remove(0));
        }
        self.pending.insert(0, next);
    }

    /// Takes those out of the queue for whom something has changed.
    pub(super) fn take_queued(&mut self, is_concerned: impl Fn(&Entry) -> bool) {
        let concerned = |pending: &mut Pending| pending.entry().is_some_and(&is_concerned);
        self.pending.extend(self.queued.extract_if(.., concerned));
    }

    /// Whether it has told the acceptors what it proposes.
    pub(crate) fn has_proposed(&self) -> bool {
        matches!(&self.stage, Stage::Proposing { proposer, .. } if proposer.proposed().is_some())
    }

    /// Has another entry proposed from the next ballot on. A ballot in phase 1 is given up for that. One in phase 2 has
    /// told the acceptors what it proposes, and a ballot proposes one thing only.
    pub(crate) fn propose_instead(&mut self, other: &Entry) {
        for pending in &mut self.pending {
            if let Goal::Put { entry, .. } = &mut pending.goal {
                *entry = other.clone();
            }
        }
        if matches!(self.stage, Stage::Proposing { .. }) && !self.has_proposed() {
            self.stage = Stage::Idle;
        }
    }

    /// The votes for `request` show that its entry was in force. It has won, whatever happens to the entry later.
    pub(super) fn record_win(&mut self, generation: Generation, request: RequestId) {
        if self.generation == generation {
            self.won_in_force = Some(request);
        }
    }

    /// How long to wait for a quorum before retrying. It doubles with each of the first three retries.
    pub(super) fn timeout(&self, cx: &mut Context) -> Duration {
        let base = cx.settings.retry_after.saturating_mul(2u32.pow(self.tries.min(3)));
        base + cx.jitter(base / 4)
    }

    /// The query that is in progress, to be sent again.
    pub(super) fn current_query(&self, cx: &Context, id: &KeyId) -> Option<Message> {
        let register = Register { id: id.clone(), generation: self.generation };
        let query = QueryId { opening: cx.me.opening, number: self.query };
        Some(match &self.stage {
            Stage::Reading { reader, asked } => {
                Message::Read { query, epoch: reader.epoch(), register, asked: asked.clone() }
            }
            Stage::Proposing { proposer, asked } => {
                let ballot = proposer.ballot();
                match proposer.proposed().cloned() {
                    Some(entry) => Message::Accept { query, register, ballot, entry },
                    None => Message::Prepare { query, register, ballot, asked: asked.clone() },
                }
            }
            _ => return None,
        })
    }

    /// The leases of the pending puts and of `entry`.
    pub(super) fn leases_with(&self, entry: &Entry) -> Set<Lease> {
        let entries = self.pending.iter().filter_map(Pending::entry).chain([entry]);
        entries.flat_map(|entry| entry.leases.iter().cloned()).collect()
    }

    /// The leases that the current query names: those of `entry`, and those of pending puts until there are `limit`. The
    /// replies say nothing about a put that is left out, so it waits for the next query.
    pub(super) fn leases_to_ask(&mut self, entry: Option<&Entry>, limit: usize) -> Vec<Lease> {
        let mut leases: Set<Lease> =
            entry.into_iter().flat_map(|entry| entry.leases.iter().cloned()).collect();
        // Puts that an earlier query has told to wait need no answer from this one. They go last, or they would starve others.
        let in_force = if entry.is_some_and(|entry| !entry.is_permanent()) { self.in_force } else { 0 };
        for is_waiting in [false, true] {
            for pending in &mut self.pending {
                let Some(own) = pending.entry().filter(|own| !own.is_permanent()) else { continue };
                if is_waiting != (pending.waits() && pending.joined < in_force) {
                    continue;
                }
                if leases.len() < limit {
                    leases.extend(own.leases.iter().cloned());
                } else if !is_waiting {
                    pending.joined = self.query;
                }
            }
        }
        leases.into_iter().gather()
    }
}

/// Keeps those requests for which `keep` says so. The code is there once for all who ask.
pub(crate) fn retain(pending: &mut Vec<Pending>, keep: &mut dyn FnMut(&Pending) -> bool) {
    pending.retain(keep);
}
