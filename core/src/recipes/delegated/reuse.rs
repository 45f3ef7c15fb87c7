//! Detects a request name that holds another claim.
//!
//! A name stands for a latch, whatever the claim. So a release that names the wrong claim would end the right one, and
//! so would the end of a second request with that name. One seat knows the keys of a latch without a round trip.
// See `docs/internals/protocol.md#numbered-requests`.

use super::Kind;
use crate::api::Consistency;
use crate::api::call::Call;
use crate::codec::Reader;
use crate::rules::Rules;
use crate::types::{Bucket, Error, Key, KeyId, LOCKS, Lease};
use crate::wire::Op;

/// A lock or leadership, and the latch of the request that a client names for it.
pub(super) struct Named<'a> {
    pub(super) kind: Kind,
    pub(super) claim: &'a str,
    pub(super) latch: &'a Lease,
}

impl Named<'_> {
    /// Whether the latch is known to hold another claim. This can miss one that another seat has just granted.
    pub(super) async fn is_in_use(&self, call: &Call) -> Result<bool, Error> {
        self.holds_another(call, call.claims_of(self.latch).await?).await
    }

    /// Like [`is_in_use`](Self::is_in_use), but the seat first catches up unless it knows the latch's claim.
    pub(super) async fn would_release_another(&self, call: &Call) -> Result<bool, Error> {
        let keys = call.claims_of(self.latch).await?;
        if !keys.is_empty() {
            return self.holds_another(call, keys).await;
        }
        // A seat catches up with a quorum before it lists any range.
        let key = Key::new(self.claim)?;
        call.range(Bucket::system(self.bucket()), (key.clone(), key), Consistency::Quorum).await?;
        self.is_in_use(call).await
    }

    async fn holds_another(&self, call: &Call, keys: Vec<KeyId>) -> Result<bool, Error> {
        for id in keys.into_iter().filter(|id| !self.has_key(id)) {
            // The seat's entry may have ended, or never have been chosen.
            let found = call.state(Op::Get { id }).await?.found;
            if found.and_then(|found| found.claim_latch()).as_ref() == Some(self.latch) {
                return Ok(Rules::of_thread().names_hold_one_claim());
            }
        }
        Ok(false)
    }

    /// Whether a key is the claim's own, its gate, or in its line or places.
    fn has_key(&self, id: &KeyId) -> bool {
        let mut parts = Reader::new(id.key());
        let name = Reader::new(id.key()).text().or_else(|_| parts.array().and_then(|_| parts.text()));
        id.is_in(self.bucket()) && name.is_ok_and(|name| name == self.claim)
    }

    fn bucket(&self) -> &'static str {
        match self.kind {
            Kind::Lock | Kind::SharedLock | Kind::CountingLock { .. } => LOCKS,
            Kind::Leadership => "$election",
        }
    }
}
