//! What starts and stops a node, if that is not the application.

/// What assigns the seats of a node's cluster. Both kinds restart a store that a roster has moved to seat 1, so only
/// their nodes accept such a roster. This is not a stable API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manager {
    /// An instance, for both of its nodes. Its observer follows a recovery.
    Instance,
    /// A room, for the node on a device's store. Each reload of a page can leave stale links behind.
    Room,
}
