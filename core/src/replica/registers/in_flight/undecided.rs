//! Votes whose outcome this seat has not learned.
//!
//! Normally the proposer announces the decision within milliseconds. If it does not, this seat finishes the round in
//! the background. Fences, pauses and state transfers depend on this list being complete: a vote that may be chosen is
//! in the queue or has an attempt. Only a quorum of empty promises takes it off both, and then it cannot be chosen.
//!
//! Tombstones are queued too, so that their leases end even if the eraser fails.

use std::collections::VecDeque;
use std::time::Duration;

use super::attempts::Attempts;
use super::pending::Goal;
use crate::replica::peers::Electorate;
use crate::replica::policy::timeouts::{self, Awaited};
use crate::replica::registers::stored::table::{KeyRecord, Records};
use crate::replica::runtime::{Context, Origin, Slot};
use crate::rules::Rules;
use crate::sorted::{Gather, Map, Set};
use crate::types::{KeyId, KeyVersion, Seat};
use crate::wire::Undecided;

/// The most [`weight`] that is being finished at a time.
const MAX_FINISHING: usize = 64;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct UndecidedVotes {
    /// In the order of their deadlines. It can include votes whose entries have been learned since.
    queue: VecDeque<Queued>,
}

#[derive(Clone, Copy)]
struct Queued {
    slot: Slot,
    deadline: Duration,
    /// When the vote was cast, if its proposer may still be at work.
    since: Option<Duration>,
    /// How many more times the deadline is extended.
    extensions: usize,
    /// The item does not apply to later revisions, or every swap of a busy key would look overdue.
    revision: u64,
}

impl Queued {
    /// The version that still needs finishing, if any.
    fn unfinished(&self, rules: Rules, records: &Records) -> Option<KeyVersion> {
        let held = records.get(self.slot)?.held();
        let version = if rules.finish_tombstones() { held.unfinished() } else { held.voted_version() };
        version.filter(|version| version.revision <= self.revision)
    }
}

/// The cost of a ballot for a key: 1, and 1 more for each 64 KiB of the accepted value that promises carry.
pub(in super::super) fn weight(records: &Records, slot: Slot) -> usize {
    let accepted = records.get(slot).and_then(|record| record.held().accepted());
    1 + accepted.map_or(0, |(_, entry)| entry.value.cbor().len() >> 16)
}

impl UndecidedVotes {
    pub(in super::super) fn add(&mut self, slot: Slot, deadline: Duration) {
        self.queue.push_back(Queued { slot, deadline, since: None, extensions: 0, revision: u64::MAX });
    }

    /// Adds a vote whose proposer is still sending a value of `length` bytes to other seats.
    pub(crate) fn add_new(&mut self, cx: &Context, slot: Slot, revision: u64, length: usize) {
        let (deadline, extensions) =
            (cx.after(timeouts::announcement(cx)), timeouts::announcement_extensions(length));
        self.queue.push_back(Queued { slot, deadline, since: Some(cx.now), extensions, revision });
    }

    /// Drops decided votes from the front. At their deadlines, each would cost a cache miss and might wake the node.
    pub(in super::super) fn drop_decided(&mut self, rules: Rules, records: &Records) {
        while self.queue.front().is_some_and(|queued| queued.unfinished(rules, records).is_none()) {
            self.queue.pop_front();
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Duration> {
        self.queue.front().map(|queued| queued.deadline)
    }

    /// Keys among which are all with an undecided vote, or with a tombstone whose lease has not ended.
    pub(in super::super) fn slots(&self, attempts: &Attempts) -> impl Iterator<Item = Slot> {
        self.queue.iter().map(|queued| queued.slot).chain(attempts.slots().iter().copied())
    }

    /// The keys with a vote that may be chosen. A key can appear more than once.
    pub(in super::super) fn iter<'a>(
        &'a self,
        records: &'a Records,
        attempts: &'a Attempts,
    ) -> impl Iterator<Item = (Slot, &'a KeyRecord)> {
        self.slots(attempts)
            .filter_map(|slot| Some((slot, records.get(slot).filter(|record| record.held().is_unlearned())?)))
    }

    /// Every undecided vote, once, for a state transfer.
    pub(crate) fn list(&self, records: &Records, attempts: &Attempts) -> Vec<Undecided> {
        let mut seen = Set::new();
        let votes = self.iter(records, attempts).filter(|(slot, _)| seen.insert(*slot));
        let undecided = votes.filter_map(|(_, record)| {
            let (ballot, entry) = record.held().accepted()?;
            Some(Undecided { register: record.register(), ballot, entry: entry.clone() })
        });
        undecided.gather()
    }

    /// Makes the votes on the keys of one home seat due now, and returns their registers.
    pub(in super::super) fn expedite(
        &mut self,
        now: Duration,
        records: &Records,
        attempts: &Attempts,
        home: Seat,
    ) -> Vec<(KeyId, KeyVersion)> {
        let of_home = self.iter(records, attempts).filter(|(_, record)| records.home(record) == home);
        let registers: Map<Slot, (KeyId, KeyVersion)> = of_home
            .filter_map(|(slot, record)| Some((slot, (record.id().clone(), record.held().voted_version()?))))
            .collect();
        for slot in registers.keys() {
            self.queue.push_front(Queued {
                slot: *slot,
                deadline: now,
                since: None,
                extensions: 0,
                revision: u64::MAX,
            });
        }
        registers.into_values().gather()
    }

    /// Starts an attempt for each of a proposer's votes that a pause waits for, unless another seat has outbid it.
    pub(in super::super) fn finish_for(
        &self,
        cx: &Context,
        proposer: Seat,
        records: &mut Records,
        attempts: &mut Attempts,
    ) {
        for &Queued { slot, .. } in &self.queue {
            if let Some(record) = records.get(slot)
                && let Some(version) = record.held().voted_version()
                && record.held().promised().is_some_and(|ballot| ballot.seat == proposer)
                && !record.ignores_pause()
                && attempts.get(slot).is_none()
            {
                attempts.join(cx, records, slot, version.generation, Origin::Cluster, Goal::Finish(version));
            }
        }
    }

    /// Starts an attempt for each vote that is still undecided at its deadline.
    pub(in super::super) fn finish_due(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        records: &mut Records,
        attempts: &mut Attempts,
    ) {
        // Computed on first use, because it visits all attempts.
        let mut finishing = None;
        for _ in 0..self.queue.len() {
            let is_due = |queued: &mut Queued| queued.deadline <= cx.now;
            let Some(queued @ Queued { slot, since, extensions, .. }) = self.queue.pop_front_if(is_due)
            else {
                return;
            };
            let Some(version) = queued.unfinished(cx.rules, records) else { continue };
            let generation = version.generation;
            let total = || attempts.finishing().map(|slot| weight(records, slot)).sum::<usize>();
            let mut is_full = || *finishing.get_or_insert_with(total) >= MAX_FINISHING;
            // Joining an attempt moves it to this generation, which is a second guard against its late promises. The
            // mutation removes both.
            let is_left_behind = !cx.rules.nothing_by_generation()
                && attempts.get(slot).is_some_and(|attempt| attempt.generation < generation);
            let is_early = since.is_some_and(|since| Awaited::Decision.postponed(cx, since).is_some());
            if extensions > 0 || is_early || is_left_behind || !electorate.has_quorum() || is_full() {
                let deadline = cx.after(timeouts::announcement(cx));
                self.queue.push_back(Queued { deadline, extensions: extensions.saturating_sub(1), ..queued });
                continue;
            }
            finishing = finishing.map(|total| total + weight(records, slot));
            attempts.join(cx, records, slot, generation, Origin::Cluster, Goal::Finish(version));
        }
    }
}
