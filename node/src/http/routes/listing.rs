//! What the routes that list have in common.

use paxoskv_core::Keys;

use crate::http::{Flag, Time, within};

/// The parameters of every listing.
#[derive(Clone, Copy)]
pub(super) struct Options {
    pub(super) consistent: Flag,
    pub(super) local: Flag,
    pub(super) timeout: Option<Time>,
}

impl Options {
    pub(super) fn apply(self, keys: Keys) -> Keys {
        let keys = if self.consistent.0 { keys.consistent() } else { keys };
        if self.local.0 { keys.local() } else { keys }.timeout(within(self.timeout))
    }
}

/// The last member of a stale listing's JSON object, with its comma. Other listings do not have it.
pub(super) fn stale_member(is_stale: bool) -> &'static str {
    if is_stale { r#","stale":true"# } else { "" }
}
