//! What a seat reports beyond the status. It is plumbing for the `paxoskv` crate, and not a stable API.

use super::{KeyId, Seat};
use crate::codec::wire_struct;

/// One seat's report.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Health {
    /// The reporting seat.
    pub seat: Seat,
    /// Whether its disk has stopped completing writes.
    pub is_stalled: bool,
    /// The seats that are up but cannot vote, which may include the reporting one.
    pub not_voting: Vec<Seat>,
    /// Its comparisons with the other seats that it has met, unless their release has none.
    pub comparisons: Vec<Comparison>,
}

wire_struct!(Health { seat, is_stalled, not_voting, comparisons });

/// The latest pass over another seat's decided entries.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Comparison {
    /// The other seat.
    pub seat: Seat,
    /// The other seat's change number that the pass has reached.
    pub position: u64,
    /// Whether the pass has covered everything that was decided at its start.
    pub is_complete: bool,
    /// The number of keys that differ.
    pub differing: u64,
    /// The first of those keys.
    pub keys: Vec<KeyId>,
}

wire_struct!(Comparison { seat, position, is_complete, differing, keys });

impl Comparison {
    pub(crate) fn new(seat: Seat) -> Self {
        Self { seat, position: 0, is_complete: false, differing: 0, keys: Vec::new() }
    }
}
