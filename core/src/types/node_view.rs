//! What an instance needs to know about one of its nodes.

use super::{Status, StoreId};

/// A node's own status, and what a [`Status`] does not say.
#[derive(Clone, Debug)]
pub(crate) struct NodeView {
    pub(crate) status: Status,
    /// Whether a roster has removed the store.
    pub(crate) is_removed: bool,
    /// Whether a quorum is known to vote under the latest roster.
    pub(crate) is_settled: bool,
    /// Whether the store has had all of the cluster's data at some time.
    pub(crate) has_copy: bool,
    /// The holders to which this node has no link, but which no quorum is known to have lost.
    pub(crate) disputed: Vec<StoreId>,
    /// The announced addresses of the stores in the status.
    pub(crate) addresses: Vec<(StoreId, Vec<String>)>,
}
