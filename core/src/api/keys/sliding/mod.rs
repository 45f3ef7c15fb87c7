//! Keys with a sliding expiry.
//!
//! Such a key is attached to a TTL session that has the same nonce as the entry's request. Nonces are unique, so no
//! other entry has that mark, not even one that is bound to this key. A set therefore never renews the session of a
//! lock or of another key.
// See `docs/internals/protocol.md#sliding-expiry`.

mod refresh;
pub(super) mod swap;
mod update;
pub(super) mod write;

use std::time::Duration;

use crate::api::call::Call;
use crate::api::found::Found;
use crate::settings::millis;
use crate::types::{Error, SessionId, TTLS};

/// The TTL option of a write.
#[derive(Clone, Copy)]
pub(super) struct Sliding {
    ttl: Duration,
    on_mismatch: Mismatch,
}

/// What a write does if the key has another TTL.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mismatch {
    Refuse,
    Replace,
    /// Replaces only a shorter one.
    Extend,
}

impl Sliding {
    pub(super) fn fixed(ttl: Duration) -> Self {
        Self { ttl, on_mismatch: Mismatch::Refuse }
    }

    pub(super) fn changing(ttl: Duration) -> Self {
        Self { ttl, on_mismatch: Mismatch::Replace }
    }

    /// `is_allowed` says whether the write's other options permit a TTL.
    pub(super) fn check(self, is_allowed: bool) -> Result<(), Error> {
        if !TTLS.contains(&self.ttl) {
            return Err(Error::invalid("a key's ttl must be from 1 second to 24 hours"));
        }
        if !is_allowed {
            return Err(Error::invalid(
                "ttl needs set or a mutable key, without another session, parent or expiry",
            ));
        }
        Ok(())
    }

    fn refuses(self, current: Duration) -> bool {
        self.on_mismatch == Mismatch::Refuse && millis(current) != millis(self.ttl)
    }

    fn replaces(self, current: Duration) -> bool {
        match self.on_mismatch {
            Mismatch::Refuse => false,
            Mismatch::Replace => millis(current) != millis(self.ttl),
            Mismatch::Extend => millis(current) < millis(self.ttl),
        }
    }
}

/// The session that was opened for this entry, if it has a sliding expiry.
pub(super) fn own_session(found: &Found) -> Option<SessionId> {
    let session = SessionId::of_nonce(found.entry().request.0, false);
    found.leases().contains(&session.lease()).then_some(session)
}

/// Frees the session of an erased entry. If that fails, the session expires.
pub(super) async fn free_session(call: &Call, erased: &Found) {
    if let Some(session) = own_session(erased) {
        call.end(session.lease()).await.ok();
    }
}
