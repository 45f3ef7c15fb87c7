//! Types shared by acceptors, proposers and readers.

use crate::codec::{wire_enum, wire_struct};
use crate::types::{Ballot, Entry, Opening};

/// Matches a reply to its query, so that late replies are ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueryId {
    /// The opening of the querying store.
    pub opening: Opening,
    /// A sequence number within that opening.
    pub number: u64,
}

wire_struct!(QueryId { opening, number });

/// An acceptor's state in one register.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AcceptorState {
    /// Nothing was accepted.
    Empty {},
    /// An entry was accepted, and is not known to be chosen.
    Accepted {
        /// The ballot at which it was accepted.
        ballot: Ballot,
        /// The accepted entry.
        entry: Entry,
    },
    /// An entry is known to be chosen.
    Learned {
        /// The chosen entry.
        entry: Entry,
    },
    /// An entry is known to be chosen, and its next revision was accepted.
    Revising {
        /// The chosen entry.
        entry: Box<Entry>,
        /// The ballot at which `next` was accepted.
        ballot: Ballot,
        /// The accepted revision. The reply to a read leaves out its value.
        next: Box<Entry>,
    },
}

wire_enum!(AcceptorState, "an acceptor's state" {
    0 => Empty {},
    1 => Accepted { ballot, entry },
    2 => Learned { entry },
    3 => Revising { entry, ballot, next },
});

impl AcceptorState {
    /// Returns the learned entry, or else the accepted one, if any.
    pub fn entry(&self) -> Option<&Entry> {
        match self {
            Self::Empty {} => None,
            Self::Accepted { entry, .. } | Self::Learned { entry } => Some(entry),
            Self::Revising { entry, .. } => Some(entry),
        }
    }

    /// Returns the latest entry that is known to be chosen, if any.
    pub fn learned(&self) -> Option<&Entry> {
        match self {
            Self::Learned { entry } => Some(entry),
            Self::Revising { entry, .. } => Some(entry),
            Self::Empty {} | Self::Accepted { .. } => None,
        }
    }

    /// Returns the entry that is accepted but not known to be chosen, with its ballot.
    pub fn vote(&self) -> Option<(Ballot, &Entry)> {
        match self {
            Self::Accepted { ballot, entry } => Some((*ballot, entry)),
            Self::Revising { ballot, next, .. } => Some((*ballot, next)),
            Self::Empty {} | Self::Learned { .. } => None,
        }
    }
}
