//! The answers that a request can get, and the outcomes that express them.

use crate::replica::registers::in_flight::pending::Goal;
use crate::types::{Effect, Entry, Error, Generation};
use crate::wire::Outcome;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Answer<'a> {
    /// The key has no entry.
    Vacant,
    /// The key has this entry. A write has lost to it.
    Found(&'a Entry),
    /// The key has the put's entry, or a later revision of it.
    PutWon(&'a Entry),
    /// The put has won in this generation, and its entry was erased before this seat learned that.
    PutErased(Generation),
    SwapWon {
        entry: Entry,
        generation: Generation,
    },
    /// An erase has won, or the cluster's own work is over.
    Done,
    /// A set has lost to this entry, and its next try is to skip revisions for other sets.
    Offer {
        learned: &'a Entry,
        spare: u16,
    },
    /// The generation that the put names is over.
    Moved,
    /// It has not begun.
    UnknownGeneration,
    /// The expected version cannot be swapped.
    WriteOnce,
    /// The write's entry has ended, and may have been visible before.
    LeaseEnded,
    /// The swap has lost for now, but a copy of it could win later.
    MayStillWin,
    /// The swap may have won, but its receipt would have expired.
    Forgotten,
}

impl Answer<'_> {
    /// `generation` is that of the request's attempt.
    pub(crate) fn into_outcome(self, generation: Generation, goal: &Goal) -> Outcome {
        let failed = |error| Outcome::Failed { error };
        let value = |entry: &Entry, won| Outcome::Value { entry: entry.clone(), generation, won };
        match (self, goal) {
            // All ends of a lease are the same.
            (Self::Done, _) | (Self::Found(_) | Self::PutWon(_), Goal::End(_)) => Outcome::Ended {},
            (Self::Vacant, _) => Outcome::Absent { generation },
            (Self::Found(entry), _) => value(entry, false),
            // It has been swapped since.
            (Self::PutWon(entry), Goal::Put { entry: own, .. }) if entry.revision() > 0 => value(own, true),
            (Self::PutWon(entry), _) => value(entry, true),
            (Self::PutErased(generation), _) => Outcome::Erased { generation },
            (Self::SwapWon { entry, generation }, _) => Outcome::Value { entry, generation, won: true },
            (Self::Offer { learned, spare }, _) => {
                Outcome::Offer { entry: learned.clone().stamped(learned.stamp(), 0), spare }
            }
            (Self::Moved, _) => Outcome::Moved { generation },
            (Self::UnknownGeneration, _) => {
                failed(Error::invalid("this put names a generation that has not begun"))
            }
            (Self::WriteOnce, _) => failed(Error::WriteOnce),
            (Self::LeaseEnded, _) => failed(Error::LeaseEnded),
            (Self::MayStillWin, _) => failed(Error::timeout(Effect::Unknown)),
            (Self::Forgotten, _) => Outcome::Forgotten {},
        }
    }
}
