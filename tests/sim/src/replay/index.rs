//! What the replays of all keys look up in a trace. Times are positions in it.

use std::collections::{BTreeMap, BTreeSet};

use paxoskv_core::paxos::QueryId;
use paxoskv_core::wire::Message;
use paxoskv_core::{Entry, KeyId, Lease, Opening, RequestId, Round};

use super::receipts::Receipts;
use crate::sim::trace::{Event, Trace};

/// A store in one opening.
pub(super) type Witness = (usize, Opening);

/// A query is named by its store, its ID and its phase. Both phases of a ballot have one ID.
pub(super) type QueryName = (usize, QueryId, Phase);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    Read,
    Prepare,
    Accept,
}

pub(super) struct Query<'a> {
    pub(super) message: &'a Message,
    pub(super) sent: usize,
    /// Whether it was repeated in another generation or epoch, as an inquiry can be.
    pub(super) is_ambiguous: bool,
}

#[derive(Default)]
pub(super) struct Index<'a> {
    pub(super) keys: BTreeSet<&'a KeyId>,
    pub(super) queries: BTreeMap<QueryName, Query<'a>>,
    /// The replies to each read, with their times.
    pub(super) read_replies: BTreeMap<QueryName, Vec<(usize, Witness)>>,
    /// The stores that have held a vote for each write, with its round.
    pub(super) voters: BTreeMap<RequestId, BTreeSet<(usize, Round)>>,
    pub(super) receipts: Receipts<'a>,
    /// All rounds, in rising order from 0.
    rounds: Vec<Round>,
    /// When each store first had the end of each lease, accepted or learned.
    flags: BTreeMap<&'a Lease, BTreeMap<usize, usize>>,
    /// When each store first confirmed the fence of another store's opening.
    fences: BTreeMap<(usize, Opening), BTreeMap<usize, usize>>,
}

impl<'a> Index<'a> {
    pub(super) fn new(trace: &'a Trace) -> Self {
        let mut index = Self { rounds: vec![Round(0)], ..Self::default() };
        for (now, (_, event)) in trace.events.iter().enumerate() {
            match event {
                Event::Sent { store, to: Some(to), message: Message::Fenced { query, .. } } => {
                    index.fences.entry((*to, query.opening)).or_default().entry(*store).or_insert(now);
                }
                Event::Sent { store, message, .. } => index.add_query(now, *store, message),
                Event::Written(write) => {
                    index.keys.extend(write.rows.keys());
                    write.pages.iter().for_each(|page| index.receipts.add((write.store, now), page));
                    for (asker, reply) in &write.replies {
                        if let Message::ReadReply { query, .. } = reply {
                            let replies =
                                index.read_replies.entry((*asker, *query, Phase::Read)).or_default();
                            replies.push((now, (write.store, write.standing.opening)));
                        }
                    }
                    for row in write.rows.values().flatten() {
                        index.rounds.extend(row.promised.map(|ballot| ballot.round));
                        index.rounds.extend(row.state.vote().map(|(ballot, _)| ballot.round));
                        if let Some((ballot, entry)) = row.state.vote() {
                            index
                                .voters
                                .entry(entry.writer())
                                .or_default()
                                .insert((write.store, ballot.round));
                        }
                        row.state.entry().into_iter().for_each(|entry| index.add_leases(entry));
                    }
                }
                Event::Requested { .. }
                | Event::Responded(_)
                | Event::Called { .. }
                | Event::Answered { .. } => {}
            }
        }
        index.rounds.sort_unstable();
        index.rounds.dedup();
        index.add_flags(trace);
        index
    }

    fn add_query(&mut self, now: usize, store: usize, message: &'a Message) {
        let (id, phase, ballot) = match message {
            Message::Read { query, .. } => (query, Phase::Read, None),
            Message::Prepare { query, ballot, .. } | Message::PrepareRevision { query, ballot, .. } => {
                (query, Phase::Prepare, Some(ballot))
            }
            Message::Accept { query, ballot, entry, .. } => {
                self.add_leases(entry);
                (query, Phase::Accept, Some(ballot))
            }
            _ => return,
        };
        self.rounds.extend(ballot.map(|ballot| ballot.round));
        let first = Query { message, sent: now, is_ambiguous: false };
        let query = self.queries.entry((store, *id, phase)).or_insert(first);
        query.is_ambiguous |= query.message != message;
    }

    fn add_leases(&mut self, entry: &'a Entry) {
        for lease in &entry.leases {
            self.flags.entry(lease).or_default();
        }
    }

    fn add_flags(&mut self, trace: &Trace) {
        for (now, (_, event)) in trace.events.iter().enumerate() {
            let Event::Written(write) = event else { continue };
            if write.ends.is_empty() && write.pages.is_empty() {
                continue;
            }
            for (lease, stores) in self.flags.iter_mut().filter(|(_, all)| !all.contains_key(&write.store)) {
                if write.ends.contains(lease) || write.pages.iter().any(|page| page.has(lease)) {
                    stores.insert(write.store, now);
                }
            }
        }
    }

    /// The number of lower rounds, which keeps their order.
    pub(super) fn rank(&self, round: Round) -> usize {
        self.rounds.partition_point(|other| *other < round)
    }

    /// Whether a store had the end of a lease before that time.
    pub(super) fn was_flagged(&self, store: usize, lease: &Lease, before: usize) -> bool {
        self.flags.get(lease).and_then(|stores| stores.get(&store)).is_some_and(|since| *since < before)
    }

    /// The number of other stores that had fenced off a store's earlier openings before that time.
    pub(super) fn fences(&self, store: usize, opening: Opening, before: usize) -> usize {
        let all = self.fences.get(&(store, opening)).into_iter().flat_map(BTreeMap::values);
        all.filter(|since| **since < before).count()
    }
}
