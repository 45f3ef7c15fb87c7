//! How receipts and horizons travel in the lease lists of queries and replies (`docs/internals/formats.md`).
//!
//! Messages have no fields for them, so each is written as a session with a boot number that no node reaches.

use crate::types::{Generation, Horizon, KeyVersion, Lease, NodeId, SwapId};

const RECEIPT_BOOT: u64 = u64::MAX;
const HORIZON_BOOT: u64 = u64::MAX - 1;

impl SwapId {
    /// The lease that a query names to ask for the receipt, and that an acceptor flags if it has it.
    pub(crate) fn lease(self) -> Lease {
        Lease::Session { node: NodeId(self.lane()), boot: RECEIPT_BOOT, n: self.number() }
    }

    pub(crate) fn of_lease(lease: &Lease) -> Option<Self> {
        let Lease::Session { node, boot: RECEIPT_BOOT, n } = *lease else { return None };
        Self::new(node.0, n)
    }
}

/// The horizons in a reply to a query for a receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Horizons {
    /// Covers the receipts that the acceptor's own store has dropped.
    pub(crate) own: Horizon,
    /// Also covers those of the stores that it has caught up with.
    pub(crate) merged: Horizon,
}

impl Horizons {
    /// Ends a reply's flags. The merged horizon comes last, and stands for both if they are equal.
    pub(crate) fn append_to(self, flagged: &mut Vec<Lease>) {
        flagged.extend((self.own < self.merged).then(|| write(self.own)));
        flagged.push(write(self.merged));
    }

    pub(crate) fn of_flags(flagged: &[Lease]) -> Option<Self> {
        Some(Self { merged: read(flagged.last()?)?, own: flagged.iter().find_map(read)? })
    }
}

fn write(Horizon(version): Horizon) -> Lease {
    let node = NodeId(u128::from(version.generation.0).to_be_bytes());
    Lease::Session { node, boot: HORIZON_BOOT, n: version.revision }
}

fn read(lease: &Lease) -> Option<Horizon> {
    let Lease::Session { node, boot: HORIZON_BOOT, n } = *lease else { return None };
    Some(Horizon(KeyVersion { generation: Generation(u128::from_be_bytes(node.0) as u64), revision: n }))
}
