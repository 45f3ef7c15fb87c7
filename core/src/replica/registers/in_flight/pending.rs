//! A request that waits for a key, and what this seat has found out for it so far.

use std::time::Duration;

use super::sent::{Question, Sent};
use super::swap::{Fate, Swap};
use crate::paxos::QueryId;
use crate::replica::peers::Counted;
use crate::replica::policy::queue::Place;
use crate::replica::registers::stored::table::Records;
use crate::replica::runtime::{Context, Event, Origin};
use crate::rules::Rules;
use crate::types::{Entry, Generation, Horizon, KeyVersion, Lease, Seat, SwapId, Value};
use crate::wire::{Flags, Subject, Turn};

/// The operation that a request performs on a key.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Goal {
    /// Put an entry.
    Put {
        entry: Entry,
        /// The only generation in which to put it. `None` for local and waiting requests, which use the newest.
        within: Option<Generation>,
        /// If set, the request waits for another entry to end instead of returning that entry.
        turn: Option<Turn>,
    },
    /// End a latch by putting this entry into its end register.
    End(Entry),
    /// Read the current entry.
    Get,
    /// The same, for a client that gets or keeps its turn while it computes an update.
    Keepalive(SwapId),
    /// Replace one version of the entry.
    Swap(Swap),
    /// Drive a proposal for this version to a decision, and end the lease if that is a tombstone.
    Finish(KeyVersion),
}

impl Goal {
    /// Whether both are the same operation in the same generation.
    fn is_same_as(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Put { entry, within, .. }, Self::Put { entry: theirs, within: their_generation, .. }) => {
                (entry.request, within) == (theirs.request, their_generation)
            }
            (Self::Swap(swap), Self::Swap(theirs)) => {
                (swap.request, swap.expected) == (theirs.request, theirs.expected)
            }
            (Self::Finish(version), Self::Finish(theirs)) => version == theirs,
            (Self::End(_), Self::End(_)) | (Self::Get, Self::Get) => true,
            _ => false,
        }
    }
}

/// What the votes of this seat's ballots tell a request. A loser that needs no read saves a round trip beside a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(in super::super) enum Votes {
    /// They may have been cast before it arrived.
    Earlier,
    /// An Accept was sent after it arrived.
    Later,
    /// They chose this version instead of its swap. No voter had learned it, so none had voted for the next.
    ChoseRival(KeyVersion),
}

/// How far a request has got with its admission under the [quota](crate::replica::policy::quota).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(in super::super) enum Admission {
    Unchecked,
    /// A quorum has found the key vacant, so a put has neither won earlier nor lost.
    Vacant,
    /// Its entry may have been proposed, so it can no longer be refused.
    Admitted,
}

/// A request that waits for a key.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Pending {
    pub(crate) origin: Origin,
    pub(crate) goal: Goal,
    /// The number of the last query sent before the request arrived. Replies up to that query are too old to answer it.
    pub(in super::super) joined: u64,
    /// A revision that had not been replaced when the request arrived, so that it or any later one can answer it.
    /// `None` until a quorum has replied in the attempt's generation.
    pub(in super::super) fresh_from: Option<u64>,
    /// For a get: a generation in which a quorum still was after it arrived.
    pub(in super::super) read_in: Option<Generation>,
    pub(in super::super) votes: Votes,
    pub(in super::super) admission: Admission,
    pub(in super::super) sent: Option<Box<Sent>>,
    pub(in super::super) place: Place,
}

impl Pending {
    /// `joined` is the number of the last query that this seat has sent.
    pub(super) fn new(origin: Origin, goal: Goal, joined: u64, admission: Admission) -> Self {
        Self {
            origin,
            goal,
            joined,
            fresh_from: None,
            read_in: None,
            votes: Votes::Earlier,
            admission,
            sent: None,
            place: Place::default(),
        }
    }

    /// Whether a query was sent after it arrived, so that the replies describe a moment during the request.
    pub(in super::super) fn arrived_before(&self, query: u64) -> bool {
        self.joined < query
    }

    /// The entry that it puts, if any.
    pub(crate) fn entry(&self) -> Option<&Entry> {
        match &self.goal {
            Goal::Put { entry, .. } | Goal::End(entry) => Some(entry),
            Goal::Get | Goal::Keepalive(_) | Goal::Swap(_) | Goal::Finish(_) => None,
        }
    }

    pub(in super::super) fn swap(&self) -> Option<&Swap> {
        if let Goal::Swap(swap) = &self.goal { Some(swap) } else { None }
    }

    /// Whether it puts this value, or puts nothing.
    pub(crate) fn wants(&self, value: &Value) -> bool {
        self.entry().is_none_or(|entry| entry.value == *value)
    }

    /// The entry that it may propose in this generation.
    pub(in super::super) fn candidate(&self, generation: Generation) -> Option<&Entry> {
        match &self.goal {
            Goal::Put { entry, within, .. } => {
                within.is_none_or(|within| within == generation).then_some(entry)
            }
            Goal::End(entry) => Some(entry),
            Goal::Get | Goal::Keepalive(_) | Goal::Swap(_) | Goal::Finish(_) => None,
        }
    }

    pub(in super::super) fn is_read(&self) -> bool {
        matches!(self.goal, Goal::Get | Goal::Keepalive(_))
    }

    /// Whether it needs no step of the attempt for now: the queue holds it, or it waits for an inquiry.
    pub(in super::super) fn is_set_aside(&self, generation: Generation) -> bool {
        self.place.is_held() || self.is_in_doubt(generation)
    }

    /// Whether it waits for another entry to end.
    pub(in super::super) fn waits(&self) -> bool {
        matches!(self.goal, Goal::Put { turn: Some(_), .. })
    }

    pub(in super::super) fn finishes(&self) -> bool {
        matches!(self.goal, Goal::Finish(_))
    }

    /// Whether this is the cluster's own request, and the cluster has the same one pending. A client's request cannot
    /// stand in for it, because that may time out or be cancelled.
    pub(in super::super) fn repeats(&self, rules: Rules, others: &[Self]) -> bool {
        let stays = |other: &&Self| other.origin == Origin::Cluster || !rules.own_ends_are_separate();
        self.origin == Origin::Cluster
            && others.iter().filter(stays).any(|other| self.goal.is_same_as(&other.goal))
    }

    /// Whether it waits for an inquiry. It is neither proposed nor answered meanwhile.
    pub(in super::super) fn is_in_doubt(&self, current: Generation) -> bool {
        self.sent.as_ref().is_some_and(|sent| sent.version.generation < current || sent.inquiry.is_some())
    }

    /// Whether it is a put whose own latch has ended after it was sent.
    pub(in super::super) fn may_be_erased(&self, records: &Records) -> bool {
        self.sent.is_some()
            && self.entry().is_some_and(|own| records.has_ended(&Lease::own_latch(own.request)))
    }

    /// The query of its inquiry, and when that is repeated.
    pub(in super::super) fn inquiry(&self) -> Option<(u64, Duration)> {
        self.sent.as_ref()?.inquiry.as_ref().map(|inquiry| (inquiry.poll.id().number, inquiry.repeat_at))
    }

    /// Settles the fate of its write, if `chosen` is the entry that it competes with.
    pub(in super::super) fn settle(&mut self, generation: Generation, chosen: &Entry) {
        if let Goal::Swap(swap) = &mut self.goal {
            swap.settle(generation, chosen);
            self.sent.take_if(|_| swap.fate == Fate::Lost);
        } else {
            self.sent.take_if(|sent| sent.version.generation == generation && sent.writer != chosen.request);
        }
    }

    /// Lets an inquiry settle a swap that another seat may have proposed.
    pub(super) fn record_retry(&mut self) {
        let retry = self.swap().filter(|swap| swap.fate == Fate::Unknown && swap.value.is_some());
        self.sent = retry.map(|swap| Box::new(Sent::retry(swap)));
    }

    /// Records that no seat has learned the write that it has sent, and that none can any more.
    pub(in super::super) fn record_loss(&mut self) {
        if let Goal::Swap(swap) = &mut self.goal {
            swap.fate = Fate::Lost;
        }
        self.sent = None;
    }

    /// Counts a reply, if it is to this request's inquiry.
    pub(in super::super) fn count_reply(
        &mut self,
        cx: &mut Context,
        query: QueryId,
        from: Seat,
        flags: &Flags,
    ) {
        let Some(sent) = &mut self.sent else { return };
        let (asked, written) = (sent.asked(), sent.version);
        let Some(inquiry) = &mut sent.inquiry else { return };
        if inquiry.poll.record(from, query, flags.has(Subject::Abstention(written.generation)))
            == Counted::Ignored
        {
            return;
        }
        // Each seat speaks only for itself here.
        inquiry.is_forgotten |= flags.horizons().is_some_and(|horizons| horizons.own >= Horizon(written));
        for subject in asked.subjects().filter(|subject| flags.has(*subject)) {
            if let Subject::Abstention(_) = subject {
                continue;
            }
            inquiry.is_flagged = true;
            if let (Question::Leases, Subject::Lease(lease)) = (inquiry.question, subject) {
                cx.emit(Event::Unused(lease.clone()));
            }
        }
    }
}

/// `Vec::retain` behind `dyn`, so that all callers share one copy of the code.
pub(crate) fn retain(pending: &mut Vec<Pending>, keep: &mut dyn FnMut(&Pending) -> bool) {
    pending.retain(keep);
}
