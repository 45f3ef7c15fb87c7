//! What the routes that list have in common.

use paxoskv_core::Keys;

use crate::http::{Flag, Timeout, within};

/// The parameters of every listing.
#[derive(Clone, Copy)]
pub(super) struct Options {
    pub(super) consistent: Flag,
    pub(super) local: Flag,
    pub(super) timeout: Option<Timeout>,
}

impl Options {
    pub(super) fn apply(self, keys: Keys) -> Keys {
        let keys = if self.consistent.0 { keys.consistent() } else { keys };
        if self.local.0 { keys.local() } else { keys }.timeout(within(self.timeout))
    }
}
