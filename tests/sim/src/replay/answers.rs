//! The outcomes that clients get, and the replies on which they have to rest.
//!
//! Every promise and vote also counts as a reply to a read, because it reports as much.

use std::collections::{BTreeMap, BTreeSet};

use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{self as real, CallId, Generation, KeyId, KeyVersion, Lease, RequestId};

use super::batches::{Reply, flags};
use super::index::QueryName;
use super::{Checked, Omission, RULES, Replay, Step, Stop, require, small};
use crate::sim::trace::{Event, write_of};
use crate::spec::read::{ReadReply, is_recent, was_vacant};
use crate::spec::store::Entry;

#[derive(Default)]
pub(super) struct Calls<'a> {
    open: BTreeMap<CallId, Open<'a>>,
    /// The swaps that have been proposed.
    pub(super) sent: BTreeMap<RequestId, super::inquiries::Sent>,
    expected: BTreeMap<RequestId, KeyVersion>,
    /// The writes whose clients were told that they lost.
    lost: BTreeSet<RequestId>,
    queries: BTreeMap<QueryName, Answered<'a>>,
}

struct Open<'a> {
    host: usize,
    op: &'a Op,
    began: usize,
    /// When an observer last sent it to a seat.
    requested: Option<usize>,
    /// Whether its node has had another call with the same write, whose requests look alike.
    has_twin: bool,
}

/// A query, and each store's replies with their flagged leases.
struct Answered<'a> {
    epoch: real::Epoch,
    asked: &'a [Lease],
    replies: Vec<(usize, ReadReply, Vec<Lease>)>,
}

impl<'a> Calls<'a> {
    pub(super) fn record(&mut self, key: &KeyId, began: usize, (host, call): (usize, CallId), op: &'a Op) {
        match op {
            Op::Swap { id, expected, request, .. } | Op::Update { id, expected, request, .. }
                if id == key =>
            {
                self.expected.insert(*request, *expected);
            }
            Op::Put { id, .. } | Op::Get { id } | Op::Set { id, .. } if id == key => {}
            _ => return,
        }
        let twins =
            self.open.values_mut().filter(|open| (open.host, write_of(open.op)) == (host, write_of(op)));
        let has_twin = twins.map(|twin| twin.has_twin = true).count() > 0;
        self.open.insert(call, Open { host, op, began, requested: None, has_twin });
    }

    pub(super) fn record_request(&mut self, now: usize, host: usize, write: RequestId) {
        let is_sender = |open: &&mut Open<'_>| (open.host, write_of(open.op)) == (host, Some(write));
        self.open.values_mut().filter(is_sender).for_each(|open| open.requested = Some(now));
    }

    pub(super) fn record_reply(&mut self, store: usize, reply: &Reply<'a>, read: ReadReply) {
        let Some(name) = reply.query else { return };
        let first = Answered { epoch: reply.epoch, asked: reply.asked, replies: Vec::new() };
        self.queries.entry(name).or_insert(first).replies.push((store, read, reply.flagged.clone()));
    }

    /// A swap is proposed only after the version that it expects.
    pub(super) fn check_expected(&self, generation: Generation, entry: &real::Entry) -> Checked {
        let Some(expected) = self.expected.get(&entry.writer()) else { return Ok(()) };
        require((generation, entry.first_revision()) == (expected.generation, expected.revision + 1), || {
            format!("a swap of {expected} is proposed as revision {} of {generation}", entry.first_revision())
        })
    }
}

impl Replay<'_> {
    pub(super) fn check_answer(&mut self, call: CallId, outcome: &Outcome) -> Checked {
        let Some(Open { op, began, requested, has_twin, .. }) = self.calls.open.remove(&call) else {
            return Ok(());
        };
        let own = write_of(op);
        if let Outcome::Value { won: false, generation, .. } | Outcome::Absent { generation } = *outcome
            && let Some(write) = own
        {
            self.record_loss(write)?;
            self.check_inquiry(write, small(generation.0)?)?;
        }
        if let (Outcome::Value { .. } | Outcome::Absent { .. }, Some(requested)) =
            (outcome, requested.filter(|_| !has_twin))
        {
            self.check_response(requested, outcome)?;
        }
        // The loser of an update or a set can get an outdated entry.
        let is_linearizable = matches!(op, Op::Put { .. } | Op::Get { .. } | Op::Swap { .. });
        match *outcome {
            Outcome::Value { ref entry, generation, won } if is_linearizable => {
                require(won == (own == Some(entry.writer())), || format!("{op:?} gets {outcome:?}"))?;
                self.check_value(small(generation.0)?, entry, (!won).then_some(began))
            }
            Outcome::Absent { generation } if is_linearizable => {
                self.check_vacancy(small(generation.0)?, began)
            }
            _ => {
                self.coverage.omit(Omission::Outcome);
                Ok(())
            }
        }
    }

    /// An observer that has sent a retry ignores the responses to its earlier tries.
    fn check_response(&self, requested: usize, outcome: &Outcome) -> Checked {
        let mut since = self.trace.events[requested..self.now].iter();
        require(since.any(|(_, event)| matches!(event, Event::Responded(sent) if sent == outcome)), || {
            format!("a client gets {outcome:?}, which no seat has sent since its latest try")
        })
    }

    fn record_loss(&mut self, request: RequestId) -> Checked {
        self.calls.lost.insert(request);
        let writer = self.registers.writer(request);
        require(writer.is_none_or(|writer| !self.registers.learned.contains(&writer)), || {
            format!("write {writer:?} is told that it lost, but a store has learned it")
        })
    }

    pub(super) fn record_learned(&mut self, entry: Entry) -> Checked {
        let is_new = self.registers.learned.insert(entry.writer);
        let is_own = |request: &RequestId| self.registers.writer(*request) == Some(entry.writer);
        require(!is_new || !self.calls.lost.iter().any(is_own), || {
            format!("{entry:?} is learned after its loss")
        })
    }

    /// `began` is `None` for a winner, whose entry only has to have been in force at some time.
    fn check_value(&mut self, generation: u8, real: &real::Entry, began: Option<usize>) -> Checked {
        let (entry, chosen_at) = self.registers.choice_of(generation, real.writer()).ok_or_else(|| {
            Stop::Objection(format!("a client gets {real:?}, which is not chosen in generation {generation}"))
        })?;
        self.check_contents(entry, real)?;
        if real.is_permanent() {
            self.coverage.omit(Omission::PermanentEntry);
            return Ok(());
        }
        let mut is_in_force = false;
        for (query, sent, quorum) in self.queries_since(began.unwrap_or(0))? {
            let was_known = chosen_at < sent && real.leases.iter().all(|lease| query.asked.contains(lease));
            let witnesses = query.replies.iter().filter(|(_, read, flagged)| {
                let is_flagged = real.leases.iter().any(|lease| flagged.contains(lease));
                let read = ReadReply { flags: flags(is_flagged), ..*read };
                read.shows_in_force(RULES, entry, was_known.then_some(entry))
            });
            is_in_force |= count_stores(witnesses) >= quorum;
        }
        for (epoch, votes) in self.registers.unflagged_votes(entry).filter(|_| began.is_none()) {
            is_in_force |= votes >= self.roster(epoch)?.quorum;
        }
        require(is_in_force, || format!("a client gets {entry:?}, which no quorum has found in force"))?;
        if let Some(began) = began {
            let is_recent = self.has_quorum_since(began, |read| is_recent(entry, read.limit(RULES)))?;
            require(is_recent, || format!("a client gets {entry:?}, which may have been replaced"))?;
        }
        self.coverage.count(Step::Answer);
        Ok(())
    }

    fn check_vacancy(&mut self, generation: u8, began: usize) -> Checked {
        self.check_begun(generation)?;
        let was_vacant = self.has_quorum_since(began, |read| was_vacant(generation, read.limit(RULES)))?;
        self.coverage.count(Step::Answer);
        require(was_vacant, || format!("a client finds generation {generation} vacant, but no quorum did"))
    }

    /// Whether a quorum's replies to one query pass a test.
    fn has_quorum_since(&self, began: usize, test: impl Fn(&ReadReply) -> bool) -> Checked<bool> {
        Ok(self.queries_since(began)?.iter().any(|(query, _, quorum)| {
            count_stores(query.replies.iter().filter(|(_, read, _)| test(read))) >= *quorum
        }))
    }

    /// The queries that were first sent from that time on, each with its time and its quorum.
    fn queries_since(&self, began: usize) -> Checked<Vec<(&Answered<'_>, usize, usize)>> {
        let timed = self.calls.queries.iter().map(|(name, query)| (query, self.index.queries[name].sent));
        let recent = timed.filter(|(_, sent)| *sent >= began);
        recent.map(|(query, sent)| Ok((query, sent, self.roster(small(query.epoch.0)?)?.quorum))).collect()
    }
}

fn count_stores<'a>(replies: impl Iterator<Item = &'a (usize, ReadReply, Vec<Lease>)>) -> usize {
    replies.map(|(store, ..)| store).collect::<BTreeSet<_>>().len()
}
