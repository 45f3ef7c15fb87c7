//! What the replies to a read show.

use super::rules::{Rule, Rules};
use super::set::Set;
use super::store::{Entry, Store, Version, Vote};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ReadReply {
    pub(crate) generation: u8,
    pub(crate) learned: Option<Entry>,
    pub(crate) vote: Option<Vote>,
    pub(crate) flags: Set,
}

impl ReadReply {
    /// Handles a read of a generation. `known` is the chosen entry whose lease the query names. Returns `None` if the
    /// store refuses the query.
    pub(crate) fn of(rules: Rules, store: &mut Store, generation: u8, known: Option<Entry>) -> Option<Self> {
        store.enter(rules, generation)?;
        let Store { learned, vote, .. } = *store;
        let entries = [known, learned, vote.map(|(_, entry)| entry)].into_iter().flatten();
        let flags = entries.map(|entry| entry.lease).filter(|lease| store.flags.has(*lease)).collect();
        Some(Self { generation, learned, vote, flags })
    }

    /// The first register in which the store has not voted. Whatever was chosen before the query lies below the
    /// highest such limit of any quorum.
    pub(crate) fn limit(&self, rules: Rules) -> Version {
        let counts = |entry: &Entry| entry.version.revision == 0 || rules.keeps(Rule::VotesFlagReads);
        let latest = self.vote.map(|(_, entry)| entry).filter(counts).or(self.learned);
        latest.map_or(Version::first(self.generation), |entry| entry.version.next())
    }

    /// Whether the store had accepted no end of the entry's lease, at a time when the entry had been proposed. If that
    /// holds for a quorum, the entry was in force.
    pub(crate) fn shows_in_force(&self, rules: Rules, entry: Entry, known: Option<Entry>) -> bool {
        let is_successor = |held: Entry| held.version.generation == entry.version.generation && held >= entry;
        let is_informed = known.into_iter().chain(self.learned).any(is_successor)
            || self.vote.is_some_and(|(_, voted)| voted == entry);
        (is_informed || !rules.keeps(Rule::FlagsFromKnowers))
            && (!self.flags.has(entry.lease) || !rules.keeps(Rule::GetChecksFlags))
    }
}

/// Whether nothing had replaced an entry when a query with this limit was sent.
pub(crate) fn is_recent(entry: Entry, limit: Version) -> bool {
    entry.version.next() >= limit
}

/// Whether a generation had no entry at that time, and no later one had.
pub(crate) fn was_vacant(generation: u8, limit: Version) -> bool {
    Version::first(generation) >= limit
}
