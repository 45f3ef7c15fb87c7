//! The votes on mutable keys whose outcome this store has not learned. Unlike the acceptor's, they outlast their
//! generation. They are the evidence for [alibis](super::super::alibis), and forgetting a whole key is safe.

use crate::replica::runtime::Slot;
use crate::sorted::Map;
use crate::types::{Generation, KeyVersion, Lease, SwapId};

const MAX_UNDECIDED: usize = 16;

/// Lasts for one process and epoch.
#[derive(Clone, Default)]
pub(crate) struct VoteLog(Map<Slot, Votes>);

#[derive(Clone)]
struct Votes {
    /// The log is complete for swaps of this version and later ones.
    since: KeyVersion,
    /// The writer in each generation's last vote, oldest first. Usually empty.
    undecided: Vec<(Generation, SwapId)>,
}

impl VoteLog {
    /// Records a vote for `version`, or without a writer, that this voting store has learned it and has no vote.
    pub(crate) fn record(&mut self, slot: Slot, version: KeyVersion, writer: Option<SwapId>) {
        let votes = self.0.entry(slot).or_insert(Votes { since: version, undecided: Vec::new() });
        let Some(writer) = writer else { return };
        votes.undecided.pop_if(|(generation, _)| *generation == version.generation);
        votes.undecided.push((version.generation, writer));
        if votes.undecided.len() > MAX_UNDECIDED {
            votes.since = after(votes.undecided.remove(0).0);
        }
    }

    /// The store has learned a new revision, so receipts now account for its votes in that generation.
    pub(super) fn settle(&mut self, slot: Slot, learned_in: Generation) {
        if let Some(Votes { undecided, .. }) = self.0.get_mut(&slot) {
            undecided.pop_if(|(generation, _)| *generation == learned_in);
            if undecided.is_empty() {
                *undecided = Vec::new();
            }
        }
    }

    pub(super) fn forget(&mut self, slot: Slot) {
        self.0.remove(&slot);
    }

    /// The version from which on no generation before `current` has ended with a vote for one of these receipts.
    pub(crate) fn clear_since(&self, slot: Slot, current: Generation, asked: &[Lease]) -> Option<KeyVersion> {
        let Votes { since, undecided } = self.0.get(&slot)?;
        let last = undecided
            .iter()
            .rfind(|(voted_in, writer)| *voted_in < current && asked.contains(&writer.lease()));
        Some(last.map_or(*since, |(generation, _)| after(*generation)))
    }
}

fn after(generation: Generation) -> KeyVersion {
    KeyVersion { generation: generation.next(), revision: 0 }
}
