//! Releasing a lock or leadership on behalf of a session, from any node.

use super::holders::Holders;
use super::intent::withdraw;
use crate::api::call::Call;
use crate::api::{Found, release_opener};
use crate::types::{Bucket, Error, Generation, Key, KeyId, SessionId};

/// Ends the session's holds of the claim `name`, or only the one with `token`. Returns whether there was one.
///
/// Without a token, `false` also means that the session's announced requests for the claim are withdrawn.
pub(super) async fn release(
    call: &Call,
    bucket: &'static str,
    name: &str,
    session: SessionId,
    token: Option<Generation>,
) -> Result<bool, Error> {
    let id = KeyId::new(Bucket::system(bucket), Key::new(name)?);
    let before = Holders::read(call, &id, name, session).await?;
    let mut held = before.entries.clone();
    // The session can end with the hold that opened it only once the others are gone.
    if let Some(opener) = held.iter().position(|held| held.claim_latch() == session.opener_latch()) {
        held.rotate_left(opener + 1);
    }
    let mut released = false;
    for held in &held {
        if token.is_none_or(|token| token == held.generation() && !held.entry().is_erasable()) {
            end(call, held, session).await?;
            released = true;
        }
    }
    if released || token.is_some() || !session.has_ttl() {
        return Ok(released);
    }
    // If the claim has changed hands meanwhile, a request may have been granted just before it was withdrawn.
    Ok(withdraw(call, session, &id).await? && Holders::read(call, &id, name, session).await? != before)
}

async fn end(call: &Call, held: &Found, session: SessionId) -> Result<(), Error> {
    match held.claim_latch() {
        latch if session.has_ttl() && latch == session.opener_latch() => release_opener(call, session).await,
        latch => call.end(latch.unwrap_or(session.lease())).await,
    }
}
