//! A node's view of the cluster.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Effect, Epoch, Error, Seat, StoreId};
use crate::codec::{Malformed, Reader, Wire, Writer, wire_struct};

/// The state of the cluster, as seen by one node.
///
/// It serialises to the JSON that `paxoskv status` prints.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Status {
    /// The cluster's name.
    pub cluster: String,
    /// The number of seats.
    pub cluster_size: u32,
    /// Whether a majority of the seats are up and can vote. A seat cannot vote while it waits for a state transfer,
    /// or while its disk is stalled.
    pub quorum: bool,
    /// The current epoch.
    pub epoch: Epoch,
    /// All seats in order, followed by one item for each spare that is waiting for a seat.
    pub seats: Vec<SeatStatus>,
    /// The number of observers connected to this node.
    pub observers: u32,
}

wire_struct!(Status { cluster, cluster_size, quorum, epoch, seats, observers });

impl Status {
    /// Creates a status of epoch 0 without a quorum or observers, as for a test.
    pub fn new(cluster: impl Into<String>, cluster_size: u32, seats: Vec<SeatStatus>) -> Self {
        Self { cluster: cluster.into(), cluster_size, quorum: false, epoch: Epoch(0), seats, observers: 0 }
    }

    /// Returns the number of seats needed for a quorum.
    pub fn needed(&self) -> usize {
        self.cluster_size as usize / 2 + 1
    }

    /// Returns the error for a call that timed out in this state without having any effect: [`Error::NoQuorum`] or
    /// [`Error::Timeout`].
    pub fn timed_out(&self) -> Error {
        let (up, needed) = (self.up() as u64, self.needed() as u64);
        Error::timed_out(up, needed, self.cluster_size.into()).with_effect(Effect::None)
    }

    /// Whether the store holds a seat, as opposed to waiting for one.
    pub(crate) fn seats_store(&self, store: Option<StoreId>) -> bool {
        store.is_some()
            && self.seats.iter().any(|seat| seat.state != SeatState::Waiting && seat.store == store)
    }

    /// Returns the number of seats that are up, including this node's.
    pub fn up(&self) -> usize {
        self.seats.iter().filter(|seat| seat.is_up()).count()
    }
}

impl fmt::Display for Status {
    /// Formats the line that is logged when the size or the quorum changes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quorum = if self.quorum { "yes" } else { "no" };
        write!(f, "[quorum:{quorum}] {} of {} seats", self.up(), self.cluster_size)
    }
}

/// How full a store is. Returned by [`Cluster::usage`](crate::Cluster::usage).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Usage {
    /// The size of the store.
    pub store_bytes: u64,
    /// The cluster's [quota](crate::Builder::quota).
    pub quota_bytes: u64,
}

wire_struct!(Usage { store_bytes, quota_bytes });

/// The status of one seat, or of a spare that is waiting for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SeatStatus {
    /// The seat's number.
    pub seat: Seat,
    /// The seat's state.
    pub state: SeatState,
    /// The store that holds the seat or is waiting for it, if known.
    #[serde(skip)]
    pub store: Option<StoreId>,
    /// The epoch in which that store got the seat.
    #[serde(skip)]
    pub since: Option<Epoch>,
    /// The percentage of this node's data that the store has copied, or `None` if it is not known to have copied any.
    #[serde(skip)]
    pub copied: Option<u32>,
}

wire_struct!(SeatStatus { seat, state, store, since, copied });

impl SeatStatus {
    /// Creates the status of a seat whose store is unknown.
    pub fn new(seat: Seat, state: SeatState) -> Self {
        Self { seat, state, store: None, since: None, copied: None }
    }

    /// Returns `true` if the store has copied all data of the reporting node. A store that has not would be unable to
    /// vote for a while after taking its seat.
    pub fn has_copied(&self) -> bool {
        self.copied.is_some_and(|percent| percent >= 100)
    }

    /// Returns `true` if the seat's node votes, and is either this node or connected to it.
    pub fn is_up(&self) -> bool {
        matches!(self.state, SeatState::Own | SeatState::Connected)
    }
}

/// The state of a seat, as seen by one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SeatState {
    /// This node holds the seat.
    #[serde(rename = "self")]
    Own,
    /// The seat's node is connected.
    Connected,
    /// The seat has a holder, which is not connected.
    Lost,
    /// The seat has no known holder, or this node holds it but must catch up before it can vote.
    Empty,
    /// A spare is waiting for the seat, which does not exist yet or is held by another store.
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
