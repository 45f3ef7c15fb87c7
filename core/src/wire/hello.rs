//! How nodes introduce themselves.

use super::PROTOCOL;
use crate::codec::wire_struct;
use crate::types::{ClusterId, Epoch, Incarnation, NodeId, Opening, Seat, StoreId};

/// The first message of a link, in both directions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    /// The oldest version that the sender speaks, in which this is written.
    pub protocol: u32,
    /// The newest version that the sender speaks. A link speaks the newest that both sides do.
    pub newest: u32,
    /// The cluster's name; an observer may leave it open.
    pub cluster: Option<String>,
    /// The cluster's size; an observer may leave it open.
    pub cluster_size: Option<u32>,
    /// The cluster's identity, once the sender knows it.
    pub cluster_id: Option<ClusterId>,
    /// The sender.
    pub node: NodeId,
    /// Which start of that node this is.
    pub boot: u64,
    /// The sender's seat; an observer has none.
    pub claim: Option<Claim>,
    /// The sender's roster.
    pub epoch: Epoch,
}

wire_struct!(Hello { protocol, newest, cluster, cluster_size, cluster_id, node, boot, claim, epoch });

impl Hello {
    /// A version that the sender speaks, if it speaks none from `oldest` up to that of this release.
    pub(crate) fn foreign_version(&self, oldest: u32) -> Option<u32> {
        let newer = Some(self.protocol).filter(|first| *first > PROTOCOL);
        newer.or(Some(self.newest).filter(|newest| *newest < oldest))
    }

    /// Which start of which node the sender is.
    pub fn incarnation(&self) -> Incarnation {
        Incarnation { node: self.node, boot: self.boot }
    }
}

/// A seat that a node says it sits in, with the store that it has there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The seat.
    pub seat: Seat,
    /// The store.
    pub store: StoreId,
    /// How often the store was opened.
    pub opening: Opening,
}

wire_struct!(Claim { seat, store, opening });
