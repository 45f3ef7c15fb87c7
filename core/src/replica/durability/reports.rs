//! The fast path of a [sync](super::syncs), which takes one round trip instead of up to four.
//!
//! A seat with healthy links learns every decision from its proposer, so it only has to find out which ones to wait
//! for. Each seat reports at once its undecided votes, and its changes since the last pull. A key is up to date
//! once the syncing seat has learned what a quorum has reported about it. Keys can have different quorums, so a write
//! that has only just started at one seat delays nothing.
//!
//! The fast path can stall if a vote is not chosen, or a report is lost or too long. The slow path runs as well, and
//! covers those cases. But a seat without a quorum cannot finish its votes, and stalls both paths. So the syncing seat
//! reads the keys of an overdue query, which finishes them.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::peers::{Counted, Electorate, Poll};
use crate::replica::registers::{Records, Registers};
use crate::replica::runtime::{Context, Page};
use crate::sorted::{Gather, Map};
use crate::types::{Epoch, KeyId, Lease, Register, Seat, Seats};
use crate::wire::{Message, Reported};

/// The most queries in progress. Later requests share the next one.
const MAX_QUERIES: usize = 8;

/// The most keys of overdue queries that are read at a time.
const MAX_READS: usize = 64;

/// How many of the cluster's paces a query takes if the reporting seats finish their votes themselves.
const OVERDUE_PACES: u32 = 12;

/// This seat's queries in progress, oldest first.
#[derive(Clone, Default)]
pub(crate) struct Reports(Vec<Query>);

#[derive(Clone)]
struct Query {
    poll: Poll<()>,
    since: Duration,
    /// What each seat has reported about the keys that may not be up to date yet.
    awaited: Map<KeyId, Vec<(Seat, Reported)>>,
}

impl Query {
    fn is_complete(&mut self, records: &Records, quorum: usize) -> bool {
        let Some(dispensable) = self.poll.count().checked_sub(quorum) else { return false };
        while let Some((id, items)) = self.awaited.first_key_value() {
            let mut ahead = Seats::default();
            for (seat, _) in items.iter().filter(|(_, item)| !has_learned(records, item)) {
                ahead.insert(*seat);
            }
            if ahead.count() > dispensable {
                return false;
            }
            self.awaited.remove(&id.clone());
        }
        true
    }
}

impl Reports {
    /// Starts a query, unless one with at least the number `wanted` is in progress, or too many are.
    pub(super) fn start(&mut self, cx: &mut Context, epoch: Epoch, wanted: u64) -> Option<QueryId> {
        if self.0.len() == MAX_QUERIES || self.0.last().is_some_and(|query| query.poll.id().number >= wanted)
        {
            return None;
        }
        let poll = Poll::start(cx, epoch);
        let id = poll.id();
        self.0.push(Query { poll, since: cx.now, awaited: Map::new() });
        Some(id)
    }

    pub(crate) fn record(&mut self, from: Seat, id: QueryId, epoch: Epoch, items: Vec<Reported>) {
        if let Some(query) = self.0.iter_mut().find(|query| query.poll.id() == id)
            && query.poll.record_of(epoch, from, id, ()) == Counted::First
        {
            for item in items {
                query.awaited.entry(item.register.id.clone()).or_default().push((from, item));
            }
        }
    }

    /// Returns keys that overdue queries wait for. Those that lack reports are dropped, so that a new one can start.
    pub(crate) fn review(&mut self, cx: &Context, quorum: usize, records: &Records) -> Vec<KeyId> {
        let limit = cx.paced(cx.settings.finish_after.saturating_mul(3), OVERDUE_PACES);
        let is_overdue = |query: &Query| cx.now.saturating_sub(query.since) > limit;
        self.0.retain(|query| !is_overdue(query) || query.poll.count() >= quorum);
        let awaited = self.0.iter().filter(|query| is_overdue(query)).flat_map(|query| query.awaited.iter());
        let unlearned =
            awaited.filter(|(_, items)| items.iter().any(|(_, item)| !has_learned(records, item)));
        unlearned.take(MAX_READS).map(|(id, _)| id.clone()).gather()
    }

    /// The number of the latest query after `finished` by which all keys are up to date.
    pub(super) fn latest_learned(
        &mut self,
        electorate: &Electorate,
        records: &Records,
        finished: u64,
    ) -> Option<u64> {
        self.0.retain(|query| query.poll.id().number > finished && query.poll.epoch() == electorate.epoch());
        self.0.iter_mut().rev().find_map(|query| {
            query.is_complete(records, electorate.quorum()).then_some(query.poll.id().number)
        })
    }
}

fn has_learned(records: &Records, Reported { register, revision }: &Reported) -> bool {
    let has_ended = |slot| records.state(slot).0.generation > register.generation;
    records.knows(register, *revision)
        || records.find(&register.id).is_some_and(has_ended)
        || Lease::of_end(&register.id).is_some_and(|lease| records.has_ended(&lease))
}

/// This seat's report, unless its votes or its changes after number `after` exceed a page.
pub(crate) fn report(
    cx: &Context,
    registers: &Registers,
    query: QueryId,
    epoch: Epoch,
    after: u64,
) -> Option<Message> {
    let records = registers.records();
    let Message::RevisedPage { more, items: changes, ended, revisions, .. } =
        registers.table.journal.learned_page(&cx.settings, records, after)
    else {
        return None;
    };
    if more && cx.rules.reports_are_complete() {
        return None;
    }
    let changes = changes.into_iter().zip(revisions);
    let mut items =
        changes.map(|(change, revision)| Reported { register: change.register, revision }).gather();
    let mut page = Page::new(&cx.settings);
    for (slot, version) in registers.open_votes().filter(|_| cx.rules.reports_include_votes()) {
        let id = records.id(slot).filter(|id| page.add(id.bytes(), None))?.clone();
        items.push(Reported {
            register: Register { id, generation: version.generation },
            revision: version.revision,
        });
    }
    Some(Message::Report { query, epoch, items, ended })
}
