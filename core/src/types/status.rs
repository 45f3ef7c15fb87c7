//! The state of a cluster, as a node sees it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Effect, Epoch, Error, Seat, StoreId};
use crate::codec::{Malformed, Reader, Wire, Writer, wire_struct};

/// The state of the cluster, as one node sees it.
///
/// Serialized, it is the JSON of `paxoskv status`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The cluster's name.
    pub cluster: String,
    /// How many seats it has.
    pub cluster_size: u32,
    /// Whether more than half of the seats are up and can vote. A seat cannot while it waits for a state transfer.
    pub quorum: bool,
    /// The roster in force.
    pub epoch: Epoch,
    /// Each seat, from 1 on, and then those that nodes wait for.
    pub seats: Vec<SeatStatus>,
    /// Nodes without a seat that are linked to this one.
    pub observers: u32,
}

wire_struct!(Status { cluster, cluster_size, quorum, epoch, seats, observers });

impl Status {
    /// How many seats make a quorum: more than half of the cluster's.
    pub fn needed(&self) -> usize {
        self.cluster_size as usize / 2 + 1
    }

    /// The error of a call that has changed nothing, and whose time is over while the cluster is like this:
    /// [`Error::NoQuorum`] or [`Error::Timeout`].
    pub fn timed_out(&self) -> Error {
        let (up, needed) = (self.up() as u64, self.needed() as u64);
        Error::timed_out(up, needed, self.cluster_size.into()).with_effect(Effect::None)
    }

    /// Whether a store holds a seat, and does not only wait for one.
    pub(crate) fn seats_store(&self, store: Option<StoreId>) -> bool {
        store.is_some()
            && self.seats.iter().any(|seat| seat.state != SeatState::Waiting && seat.store == store)
    }

    /// How many seats are up, this node's own included.
    pub fn up(&self) -> usize {
        self.seats.iter().filter(|seat| seat.is_up()).count()
    }
}

impl fmt::Display for Status {
    /// The line that is logged when the size or the quorum changes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quorum = if self.quorum { "yes" } else { "no" };
        write!(f, "[quorum:{quorum}] {} of {} seats", self.up(), self.cluster_size)
    }
}

/// One seat of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeatStatus {
    /// The seat's number.
    pub seat: Seat,
    /// Whether it is up.
    pub state: SeatState,
    /// The store that holds it, where that is known.
    #[serde(skip)]
    pub store: Option<StoreId>,
    /// The epoch in which that store got the seat.
    #[serde(skip)]
    pub since: Option<Epoch>,
    /// How much of what this node knows was copied there, in percent; `None` where nothing was, as far as is known.
    #[serde(skip)]
    pub copied: Option<u32>,
}

wire_struct!(SeatStatus { seat, state, store, since, copied });

impl SeatStatus {
    /// Whether its store has copied all that the node knows which says this. One that has not could not vote for a while.
    pub fn has_copied(&self) -> bool {
        self.copied.is_some_and(|percent| percent >= 100)
    }

    /// Whether its node votes, and is this one or linked to it.
    pub fn is_up(&self) -> bool {
        matches!(self.state, SeatState::Own | SeatState::Connected)
    }
}

/// The state of a seat, as one node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SeatState {
    /// The node itself sits there.
    #[serde(rename = "self")]
    Own,
    /// A link to it is up.
    Connected,
    /// It has a holder, but no link is up.
    Lost,
    /// Nobody is seated there, as far as is known, or this node itself is and has not copied yet what it needs to vote.
    Empty,
    /// A node waits for it: the cluster has no such seat yet, or another store holds it.
    Waiting,
}

impl Wire for SeatState {
    fn write(&self, w: &mut Writer) {
        w.uint(match self {
            Self::Own => 0,
            Self::Connected => 1,
            Self::Lost => 2,
            Self::Empty => 3,
            Self::Waiting => 4,
        });
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        match r.uint()? {
            0 => Ok(Self::Own),
            1 => Ok(Self::Connected),
            2 => Ok(Self::Lost),
            3 => Ok(Self::Empty),
            4 => Ok(Self::Waiting),
            _ => Err(r.malformed("a seat's state")),
        }
    }
}
