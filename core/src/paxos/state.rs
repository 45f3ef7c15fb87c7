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
}

wire_enum!(AcceptorState, "an acceptor's state" {
    0 => Empty {},
    1 => Accepted { ballot, entry },
    2 => Learned { entry },
});

impl AcceptorState {
    /// Returns the accepted or learned entry, if any.
    pub fn entry(&self) -> Option<&Entry> {
        match self {
            Self::Empty {} => None,
            Self::Accepted { entry, .. } | Self::Learned { entry } => Some(entry),
        }
    }
}
