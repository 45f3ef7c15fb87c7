//! The handshake of a link.

use super::{OLDEST_PROTOCOL, PROTOCOL};
use crate::codec::wire_struct;
use crate::types::{ClusterId, Epoch, Incarnation, NodeId, Opening, Seat, StoreId};

/// The first message of a link, in both directions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    /// The oldest protocol version that the sender supports. The Hello itself is encoded in this version.
    pub protocol: u32,
    /// The newest protocol version that the sender supports. A link uses the newest that both sides support.
    pub newest: u32,
    /// The cluster's name. An observer may omit it.
    pub cluster: Option<String>,
    /// The number of seats. An observer may omit it.
    pub cluster_size: Option<u32>,
    /// The cluster's ID, once the sender knows it.
    pub cluster_id: Option<ClusterId>,
    /// The sender.
    pub node: NodeId,
    /// The sender's boot number, which distinguishes its incarnations.
    pub boot: u64,
    /// The sender's seat; an observer has none.
    pub claim: Option<Claim>,
    /// The epoch of the sender's roster.
    pub epoch: Epoch,
}

wire_struct!(Hello { protocol, newest, cluster, cluster_size, cluster_id, node, boot, claim, epoch });

impl Hello {
    /// The sender's nearest version, if it shares none with this release.
    pub(crate) fn foreign_version(&self) -> Option<u32> {
        let newer = Some(self.protocol).filter(|first| *first > PROTOCOL);
        newer.or(Some(self.newest).filter(|newest| *newest < OLDEST_PROTOCOL))
    }

    /// Returns the sender's incarnation.
    pub fn incarnation(&self) -> Incarnation {
        Incarnation { node: self.node, boot: self.boot }
    }
}

/// A node's claim to hold a seat with a particular store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The seat.
    pub seat: Seat,
    /// The store.
    pub store: StoreId,
    /// The number of times that the store has been opened.
    pub opening: Opening,
}

wire_struct!(Claim { seat, store, opening });

/// One process that runs on a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run {
    /// Its claim, which a process on a copy of the store can share.
    pub claim: Claim,
    /// A random number that it drew when it started.
    pub nonce: u64,
}

wire_struct!(Run { claim, nonce });

/// Two processes that are known to run on separate copies of one store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// A process that has to stop.
    pub run: Run,
    /// The other process.
    pub rival: Run,
    /// Whether `rival` has to stop too, because it may lack votes of `run`.
    pub stops_both: bool,
}

wire_struct!(Conflict { run, rival, stops_both });

impl Conflict {
    pub(crate) fn stops(&self, run: &Run) -> bool {
        self.run == *run || self.stops_both && self.rival == *run
    }
}
