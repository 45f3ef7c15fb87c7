//! The loss of a swap that was proposed, and that no other entry has beaten. Only an inquiry can show it.

use paxoskv_core::wire::Message;
use paxoskv_core::{Lease, NodeId, RequestId};

use super::index::{Query, Witness};
use super::{Checked, Replay, Step, require};
use crate::spec::store::Entry;

/// A swap's first proposal.
pub(super) struct Sent {
    entry: Entry,
    /// The opening of each store of the roster at that time.
    witnesses: Vec<Witness>,
}

/// How a query names a swap's receipt (`docs/internals/formats.md`).
fn receipt_of(RequestId(mut lane): RequestId) -> Lease {
    let n = lane[10..].iter().fold(0, |n, byte| n << 8 | u64::from(*byte));
    lane[10..].fill(0);
    Lease::Session { node: NodeId(lane), boot: u64::MAX, n }
}

impl Replay<'_> {
    pub(super) fn record_proposal(&mut self, write: RequestId, entry: Entry, epoch: u8) -> Checked {
        if entry.version.revision > 0 {
            let opening = |store: &usize| (*store, self.stores[*store].standing.opening);
            let witnesses = self.roster(epoch)?.stores.iter().map(opening).collect();
            self.calls.sent.entry(write).or_insert(Sent { entry, witnesses });
        }
        Ok(())
    }

    /// A swap is told that it lost, with the state of `generation`.
    pub(super) fn check_inquiry(&mut self, write: RequestId, generation: u8) -> Checked {
        let Some(Sent { entry, witnesses }) = self.calls.sent.get(&write) else { return Ok(()) };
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
        let is_complete = inquiries.any(|(_, replies)| {
            witnesses
                .iter()
                .all(|witness| replies.iter().any(|(time, from)| *time < self.now && from == witness))
        });
        self.coverage.count(Step::Inquire);
        require(is_complete, || {
            format!("{entry:?} is told that it lost, without replies of all of {witnesses:?}")
        })
    }
}
