//! Intents: keys that show which claims a TTL session has requested.
//!
//! A request's put can be chosen long after its node has failed, while another node keeps the session alive. The intent
//! names the request's latch beforehand, so that any node can withdraw the request.
//!
//! An intent is attached to the session and to that latch. A release without a token that finds no hold ends the
//! latches of the claim's intents. A vote that a failed node has left behind can then never be in force.
// See `docs/internals/protocol.md#claims-in-ttl-sessions`.

use sha2::{Digest, Sha256};

use crate::api::call::Call;
use crate::api::{Attached, Session};
use crate::codec::{Hex, Reader};
use crate::rules::Rules;
use crate::types::{Bucket, Error, INTENT_BUCKET, INTENT_PREFIX, Key, KeyId, Lease, SessionId, Value};

/// All intents have keys of one length, so those for one claim are adjacent.
fn key(claim: &KeyId, latch: &[u8; 16]) -> Result<Key, Error> {
    Key::new(&format!("{INTENT_PREFIX}{}{}", Hex(&claim.fnv().to_be_bytes()), Hex(latch)))
}

/// An intent's value. The hash in its key is too weak to identify the claim, whose name may be too long for a value.
fn digest(claim: &KeyId) -> Value {
    Value::from_wire(&Box::<[u8]>::from(&Sha256::digest(claim.bytes())[..16]))
}

pub(super) fn is_intent(id: &KeyId) -> bool {
    id.is_in(INTENT_BUCKET) && Reader::new(id.key()).text().is_ok_and(|name| name.starts_with(INTENT_PREFIX))
}

/// Records that `request`, a scope of a TTL session, is for `claim`. The intent ends with that scope.
pub(super) async fn announce(call: &Call, request: &Session, claim: &KeyId) -> Result<(), Error> {
    let rules = Rules::of_thread();
    if let Lease::Latch { nonce } = request.own_lease()
        && rules.requests_announce_intents()
    {
        let put = call.cluster.put(key(claim, &nonce)?, digest(claim)).library(INTENT_BUCKET);
        put.bound_to(request).due(call.due).await?;
    }
    if request.outlasts_opener() && rules.further_claims_renew() {
        call.cluster.renew_session(request.id()).due(call.due).await?;
    }
    Ok(())
}

/// Ends the session's requests for `claim`. Returns whether there were any.
pub(super) async fn withdraw(call: &Call, session: SessionId, claim: &KeyId) -> Result<bool, Error> {
    let bound = |byte| Ok::<_, Error>(KeyId::new(Bucket::system(INTENT_BUCKET), key(claim, &[byte; 16])?));
    let (mut attached, last, mut found_any) = (Attached::new(call, session), bound(u8::MAX)?, false);
    attached.skip_to(bound(0)?);
    while let Some(id) = attached.next_key(&|id| *id <= last).await? {
        let intent = attached.read(id).await?.filter(|intent| intent.entry().value == digest(claim));
        if let Some(latch) = intent.and_then(|intent| intent.claim_latch()) {
            call.end(latch).await?;
            found_any = true;
        }
    }
    Ok(found_any)
}
