//! An attempt: the work on one key until all its pending requests are answered.
//!
//! A key has at most one attempt, which all its requests join. The attempt reads from the acceptors, proposes, forwards
//! to the home seat, or waits.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::pending::{Admission, Goal, Pending, Votes};
use super::retries::{Reads, Retries};
use super::swap::{Fate, Swap};
use super::tally::SharedVotes;
use crate::paxos::{Proposer, QueryId, Reader};
use crate::replica::policy::queue::Line;
use crate::replica::policy::quota::Share;
use crate::replica::policy::timeouts::{self, Awaited};
use crate::replica::runtime::{Context, Identity, Origin, Slot};
use crate::rules::Rules;
use crate::sorted::Set;
use crate::transport::LinkId;
use crate::types::{Ballot, Entry, Generation, Horizon, KeyId, Lease, Register, RequestId, Seats};
use crate::wire::{Asked, Asking, Flags, Message, Subject, SwapKind};

/// The state of one key's attempt.
#[derive(Clone)]
pub(crate) struct Attempt {
    pub(crate) generation: Generation,
    pub(in super::super) stage: Stage,
    /// The number of the last query, which is a read or a ballot. It precedes all numbers if there was none.
    pub(in super::super) query: u64,
    pub(crate) pending: Vec<Pending>,
    /// Puts queued behind a pending one. Queries do not name their leases, so the cost of one more waiter does not
    /// depend on the length of the queue.
    /// The oldest is last, because it moves in and out several times per hand-over.
    pub(in super::super) queued: Vec<Pending>,
    /// The request whose entry was in force when a quorum accepted it, in this generation.
    pub(in super::super) winner: Option<RequestId>,
    pub(in super::super) in_force: InForce,
    /// This seat's last proposal of a revision in round 0, unless its own vote has been counted or shared since.
    pub(in super::super) uncounted: Option<(Generation, Ballot)>,

    // No answer depends on the remaining fields.
    pub(in super::super) timer: StageTimer,
    pub(in super::super) retries: Retries,
    pub(in super::super) forwarding: Forwarding,
    pub(in super::super) indexed: Indexed,
    pub(in super::super) share: Share,
    pub(in super::super) line: Line,
}

/// Whether the entry of the attempt's generation was found in force, so that queued puts can wait without a read.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(in super::super) enum InForce {
    Unknown,
    /// Another seat has announced that its quorum did.
    Announced,
    /// A quorum did, in the query with this number.
    ConfirmedBy(u64),
}

#[derive(Clone, Default)]
pub(in super::super) struct StageTimer {
    /// When the current stage started, or its query was last resent.
    pub(in super::super) since: Duration,
    pub(in super::super) due: Option<Duration>,
}

/// The entries that travel between this seat and the key's home seat.
#[derive(Clone, Default, Hash)]
pub(in super::super) struct Forwarding {
    /// Whether this seat has forwarded one. If that times out, it proposes the entry itself.
    pub(in super::super) has_sent: bool,
    /// The seats that have forwarded entries to this one since it last announced a decision.
    pub(in super::super) senders: Seats,
}

/// Where the indexes of [`Attempts`](super::attempts::Attempts) refer to an attempt.
#[derive(Clone)]
pub(in super::super) struct Indexed {
    /// Its place in the list of keys that have an attempt.
    pub(super) position: usize,
    /// The end registers that it waits for.
    pub(in super::super) ends: Vec<Slot>,
    /// The queries of its requests' inquiries.
    pub(in super::super) inquiries: Vec<u64>,
}

/// What an attempt is doing.
#[derive(Clone, Hash)]
pub(in super::super) enum Stage {
    /// The next try starts as soon as there is a quorum.
    Idle,
    /// It was outbid, and backs off for a random time.
    BackingOff,
    /// A put was forwarded to the key's home seat. `length` is the size of its value in bytes.
    Forwarded { home: LinkId, length: usize, votes: SharedVotes },
    /// Reading what a quorum has accepted.
    Reading { reader: Reader, asked: Asked },
    /// A ballot is in progress. If its phase 1 is for a later revision, `base` is the one before.
    Proposing { proposer: Proposer, asked: Asked, base: Option<Box<Entry>> },
    /// The end of some lease is being decided.
    Ending,
    /// Its requests wait in the queue or for an inquiry, or a client has the turn.
    Yielding,
    /// The pending requests wait until the entry in force has ended.
    Waiting,
}

impl Stage {
    pub(in super::super) fn awaits_seats(&self) -> bool {
        matches!(
            self,
            Self::Forwarded { .. } | Self::Reading { .. } | Self::Proposing { .. } | Self::Yielding
        )
    }
}

impl Hash for Attempt {
    /// For the model checker.
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Self {
            generation,
            stage,
            query,
            pending,
            queued,
            winner,
            in_force,
            uncounted,
            retries,
            forwarding,
            // The remaining time is hashed separately. The start matters only for large messages, which models lack.
            timer: _,
            // The awaited end registers are hashed with their keys, as dependents.
            indexed: _,
            // Models have no quotas.
            share: _,
            // It only delays proposals, which the stage shows.
            line: _,
        } = self;
        (generation, stage, query, pending, queued, winner, in_force, uncounted, retries, forwarding)
            .hash(hasher);
    }
}

impl Attempt {
    pub(in super::super) fn new(generation: Generation, position: usize) -> Self {
        Self {
            generation,
            stage: Stage::Idle,
            query: 0,
            pending: Vec::with_capacity(1),
            queued: Vec::new(),
            winner: None,
            in_force: InForce::Unknown,
            uncounted: None,
            timer: StageTimer::default(),
            retries: Retries::default(),
            forwarding: Forwarding::default(),
            indexed: Indexed { position, ends: Vec::new(), inquiries: Vec::new() },
            share: Share::default(),
            line: Line::default(),
        }
    }

    /// Restarts the attempt in a newer generation.
    pub(in super::super) fn move_to(&mut self, generation: Generation) {
        debug_assert!(generation >= self.generation, "an attempt never returns to an earlier generation");
        self.generation = generation;
        self.stage = Stage::Idle;
        self.forwarding.has_sent = false;
        // Any duel is decided. Otherwise the backoff would grow for as long as requests overlap.
        (self.retries.reads, self.retries.count) = (Reads::Promising, 0);
        self.winner = None;
        self.in_force = InForce::Unknown;
        self.pending.iter_mut().chain(&mut self.queued).for_each(|pending| pending.fresh_from = None);
    }

    /// Abandons the work on the register in which `entry` has just been learned, or on an earlier one.
    pub(in super::super) fn record_learned(&mut self, entry: &Entry) {
        if matches!(
            self.stage,
            Stage::BackingOff | Stage::Forwarded { .. } | Stage::Proposing { .. } | Stage::Waiting
        ) {
            self.stage = Stage::Idle;
        }
        (self.forwarding.has_sent, self.retries.reads) = (false, Reads::Promising);
        self.settle(entry);
        if entry.revision() > 0 {
            self.retries.count = 0;
            // Hedged swaps arrive in any order, but the losers of this revision are older than swaps of the next.
            let mut leading = self.pending.iter().map_while(Pending::swap);
            if let Some(loser) = leading.position(|swap| swap.fate == Fate::Lost) {
                self.pending.swap(0, loser);
            }
        }
    }

    pub(in super::super) fn swaps(&mut self) -> impl Iterator<Item = &mut Swap> {
        self.pending.iter_mut().filter_map(|pending| match &mut pending.goal {
            Goal::Swap(swap) => Some(swap),
            _ => None,
        })
    }

    /// Settles the fates of the writes that compete with `chosen`, an entry of the attempt's generation.
    pub(in super::super) fn settle(&mut self, chosen: &Entry) {
        self.pending.iter_mut().for_each(|pending| pending.settle(self.generation, chosen));
    }

    /// Marks the swaps whose receipts an acceptor has flagged, or that are within its horizon.
    pub(in super::super) fn record_receipts(&mut self, flags: &Flags) {
        let horizon = flags.horizons().map(|horizons| horizons.merged);
        for swap in self.swaps() {
            swap.is_forgotten |= horizon >= Some(Horizon(swap.expected.next()));
            if swap.missing_receipt().is_some_and(|receipt| flags.has(Subject::Receipt(receipt))) {
                swap.fate = Fate::Chosen;
            }
        }
    }

    /// Admits the puts with a flagged lease. They may have won in an earlier generation, which a ballot finds out.
    pub(in super::super) fn admit_flagged(&mut self, flags: &Flags) {
        for pending in &mut self.pending {
            if pending
                .entry()
                .is_some_and(|own| own.leases.iter().any(|lease| flags.has(Subject::Lease(lease))))
            {
                pending.admission = Admission::Admitted;
            }
        }
    }

    /// Records that `revision` had not been replaced when the current query was sent.
    pub(in super::super) fn record_fresh(&mut self, revision: u64) {
        for pending in self.pending.iter_mut().filter(|pending| pending.arrived_before(self.query)) {
            pending.fresh_from = Some(pending.fresh_from.map_or(revision, |earlier| earlier.min(revision)));
        }
    }

    /// Records that a quorum has voted for `entry` and flagged no lease.
    pub(in super::super) fn record_losers(&mut self, rules: Rules, entry: &Entry) {
        let generation = self.generation;
        let has_lost = |swap: &Swap| {
            swap.kind == SwapKind::Plain
                && swap.expected.next() == entry.first_version_in(generation)
                && swap.request != entry.writer()
        };
        for pending in self.pending.iter_mut().filter(|pending| pending.swap().is_some_and(has_lost)) {
            // A local loser would swap again before a rival seat has the decision, and prolong their duel.
            if matches!(pending.origin, Origin::Observer(..))
                && (pending.votes == Votes::Later || !rules.votes_follow_the_request())
            {
                pending.votes = Votes::ChoseRival(entry.version_in(generation));
            }
        }
    }

    /// Makes the queued puts whose entries match `is_concerned` pending.
    pub(in super::super) fn take_queued(&mut self, is_concerned: impl Fn(&Entry) -> bool) {
        // Usually none matches, and a plain scan is cheaper than an extraction.
        if !self.queued.iter().filter_map(Pending::entry).any(&is_concerned) {
            return;
        }
        let concerned = |pending: &mut Pending| pending.entry().is_some_and(&is_concerned);
        let first = self.pending.len();
        self.pending.extend(self.queued.extract_if(.., concerned));
        self.pending[first..].reverse();
    }

    /// When a request that is set aside may need a step again, or a client's turn ends.
    pub(in super::super) fn next_review(&self) -> Option<Duration> {
        self.pending
            .iter()
            .filter_map(Pending::inquiry)
            .map(|(_, until)| until)
            .chain(self.line.until())
            .min()
    }

    /// Whether its ballot has reached phase 2.
    pub(crate) fn has_proposed(&self) -> bool {
        matches!(&self.stage, Stage::Proposing { proposer, .. } if proposer.proposed().is_some())
    }

    /// Replaces the entry of all pending puts. A ballot in phase 1 is abandoned. One in phase 2 continues, because a
    /// ballot must propose only one entry.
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
    pub(in super::super) fn record_win(&mut self, generation: Generation, request: RequestId) {
        if self.generation == generation {
            self.winner = Some(request);
            if self.in_force == InForce::Unknown {
                self.in_force = InForce::Announced;
            }
        }
    }

    /// Records that this seat's vote may help some seat to learn an entry.
    pub(in super::super) fn record_counted(&mut self, rules: Rules) {
        self.uncounted.take_if(|_| rules.counted_votes_are_votes());
    }

    /// How long to wait for a quorum before retrying.
    pub(in super::super) fn timeout(&self, cx: &mut Context) -> Duration {
        cx.draw(timeouts::quorum(cx, self.retries.count))
    }

    /// What it needs from other seats in this stage.
    pub(in super::super) fn awaited(&self, quorum: usize) -> Option<Awaited> {
        let tries = self.retries.count;
        match &self.stage {
            Stage::Idle | Stage::Waiting | Stage::Yielding => None,
            Stage::BackingOff => Some(Awaited::Rival { tries }),
            Stage::Proposing { proposer, .. } if proposer.is_refused() => {
                Some(Awaited::RivalOrReplies { tries })
            }
            Stage::Reading { reader, .. } if reader.answered() >= quorum => None,
            Stage::Reading { .. } | Stage::Proposing { .. } => Some(Awaited::Replies),
            Stage::Forwarded { .. } | Stage::Ending => Some(Awaited::Decision),
        }
    }

    /// The query that is in progress, to be sent again.
    pub(in super::super) fn current_query(&self, me: &Identity, id: &KeyId) -> Option<Message> {
        let register = Register { id: id.clone(), generation: self.generation };
        let query = QueryId { opening: me.opening, number: self.query };
        Some(match &self.stage {
            Stage::Reading { reader, asked } => {
                Message::Read { query, epoch: reader.epoch(), register, asked: asked.to_wire() }
            }
            Stage::Proposing { proposer, asked, base } => {
                let ballot = proposer.ballot();
                match proposer.proposed().cloned() {
                    Some(entry) => Message::Accept { query, register, ballot, entry },
                    None => match base.as_deref().cloned() {
                        Some(base) => Message::PrepareRevision { query, register, ballot, base },
                        None => Message::Prepare { query, register, ballot, asked: asked.to_wire() },
                    },
                }
            }
            _ => return None,
        })
    }

    /// The leases of the pending puts and of `entry`.
    pub(in super::super) fn leases_with(&self, entry: &Entry) -> Set<Lease> {
        let entries = self.pending.iter().filter_map(Pending::entry).chain([entry]);
        entries.flat_map(|entry| entry.leases.iter().cloned()).collect()
    }

    /// What the current query asks about: the leases of `entry`, then those of pending puts and the receipts of swaps,
    /// until there are `limit`. The replies say nothing about a request that is left out, so it waits for the next
    /// query.
    pub(in super::super) fn subjects_to_ask(&mut self, entry: Option<&Entry>, limit: usize) -> Asked {
        let mut asking = Asking::default();
        asking.add_leases(entry.map_or(&[], |entry| &entry.leases));
        // Puts that an earlier query has told to wait need no answer from this one. They go last, or they would starve
        // others.
        let in_force = if entry.is_some_and(Entry::is_awaited) { self.in_force } else { InForce::Unknown };
        let was_told = |pending: &Pending| matches!(in_force, InForce::ConfirmedBy(query) if pending.arrived_before(query));
        for is_waiting in [false, true] {
            for pending in &mut self.pending {
                let Some(own) = pending.entry().filter(|own| !own.is_permanent()) else { continue };
                if is_waiting != (pending.waits() && was_told(pending)) {
                    continue;
                }
                if asking.len() < limit {
                    asking.add_leases(&own.leases);
                } else if !is_waiting {
                    pending.joined = self.query;
                }
            }
        }
        for pending in &mut self.pending {
            match pending.swap().and_then(Swap::missing_receipt) {
                Some(receipt) if asking.len() < limit => asking.add_receipt(receipt),
                Some(_) => pending.joined = self.query,
                None => {}
            }
        }
        asking.finish()
    }
}
