//! Identifiers that components share: the location of a key's record, and the origin of a request.

use crate::transport::LinkId;
use crate::types::CallId;

/// The index of a key's record. A slot is reused once its key is closed. A stale slot in a queue is harmless, because
/// it only causes the record in that slot to be checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Slot(u32);

impl Slot {
    pub(crate) fn new(index: usize) -> Self {
        Self(index as u32)
    }

    pub(crate) fn place(self) -> usize {
        self.0 as usize
    }
}

/// Where a request came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Origin {
    /// A client of this node.
    Own(CallId),
    /// An observer's link, and the number of its request.
    Observer(LinkId, u64),
    /// Another seat, which learns the outcome by itself, or the cluster. No reply is expected.
    Cluster,
}
