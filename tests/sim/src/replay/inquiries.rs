//! The loss of a swap that was proposed, and that no other entry has beaten. Only an inquiry can show it.

use std::collections::BTreeSet;

use paxoskv_core::wire::Message;
use paxoskv_core::{Lease, NodeId, RequestId, Round};

use super::index::{Query, Witness};
use super::{Checked, Replay, Step, require};
use crate::spec::store::{Entry, Vote};

/// A swap's first proposal.
pub(super) struct Sent {
    entry: Entry,
    /// The opening of each store of the roster at that time.
    witnesses: Vec<Witness>,
    /// The stores that have proposed it in round 0.
    homes: Vec<usize>,
}

/// How a query names a swap's receipt (`docs/internals/formats.md`).
fn receipt_of(RequestId(mut lane): RequestId) -> Lease {
    let n = lane[10..].iter().fold(0, |n, byte| n << 8 | u64::from(*byte));
    lane[10..].fill(0);
    Lease::Session { node: NodeId(lane), boot: u64::MAX, n }
}

impl Replay<'_> {
    pub(super) fn record_proposal(
        &mut self,
        write: RequestId,
        (ballot, entry): Vote,
        proposer: usize,
    ) -> Checked {
        if entry.version.revision > 0 {
            let opening = |store: &usize| (*store, self.stores[*store].standing.opening);
            let witnesses = self.roster(ballot.epoch)?.stores.iter().map(opening).collect();
            let sent = self.calls.sent.entry(write).or_insert(Sent { entry, witnesses, homes: Vec::new() });
            sent.homes.extend((ballot.round == 0).then_some(proposer));
        }
        Ok(())
    }

    /// A swap is told that it lost, with the state of `generation`.
    pub(super) fn check_inquiry(&mut self, write: RequestId, generation: u8) -> Checked {
        let Some(Sent { entry, witnesses, homes }) = self.calls.sent.get(&write) else { return Ok(()) };
        let has_rival_won = self.registers.chosen_in(entry.version).is_some_and(|chosen| chosen != *entry);
        if has_rival_won || generation <= entry.version.generation {
            return Ok(());
        }
        let receipt = receipt_of(write);
        let is_inquiry = |query: &Query<'_>| {
            matches!(query.message, Message::Read { register, asked, .. }
                if register.generation.0 > entry.version.generation.into() && asked.contains(&receipt))
        };
        let mut inquiries = self
            .index
            .read_replies
            .iter()
            .filter(|(name, _)| self.index.queries.get(name).is_some_and(is_inquiry));
        let has_voted = |store: usize| {
            let mut votes = self.index.voters.get(&write).into_iter().flatten();
            votes.any(|vote| vote.0 == store && (vote.1 > Round(0) || !homes.contains(&store)))
        };
        let is_complete = inquiries.any(|(name, replies)| {
            let Message::Read { epoch, .. } = self.index.queries[name].message else { return false };
            let roster = u8::try_from(epoch.0).ok().and_then(|epoch| self.roster(epoch).ok());
            let quorum = roster.map_or(witnesses.len(), |roster| roster.stores.len()) / 2 + 1;
            let replied: BTreeSet<Witness> =
                replies.iter().filter(|(time, _)| *time < self.now).map(|(_, from)| *from).collect();
            let abstainers: BTreeSet<usize> =
                replied.iter().map(|(store, _)| *store).filter(|store| !has_voted(*store)).collect();
            witnesses.iter().all(|witness| replied.contains(witness)) || abstainers.len() >= quorum
        });
        self.coverage.count(Step::Inquire);
        require(is_complete, || {
            format!(
                "{entry:?} is told that it lost, without a quorum that abstains or replies of all of {witnesses:?}"
            )
        })
    }
}
