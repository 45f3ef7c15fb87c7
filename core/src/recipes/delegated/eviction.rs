//! Ends a session that is tied to a node, for a client that has only its ID.

use std::time::Duration;

use futures::TryStreamExt;

use super::within;
use crate::api::call::Call;
use crate::api::{Attached, Cluster};
use crate::recipes::stealing::end_session;
use crate::types::{CLAIMS, Error, SessionId};

/// Ends a session without a TTL, like [`Cluster::end_session`]. Returns `false`, and does nothing, if it holds nothing.
///
/// Only its entries show that such a session exists. Ending an ID that was never issued would store an end for it, and
/// its node could open a session with that ID later.
///
/// # Errors
/// The errors of [`Cluster::end_session`], or a timeout.
pub async fn evict_session(cluster: &Cluster, session: SessionId, timeout: Duration) -> Result<bool, Error> {
    let (call, session) = (within(cluster, timeout), session.principal());
    if !end_claims(&call, session).await? && !has_entry(&call, session).await? {
        return Ok(false);
    }
    call.end(session.lease()).await.map(|()| true)
}

async fn has_entry(call: &Call, session: SessionId) -> Result<bool, Error> {
    let mut attached = Attached::new(call, session);
    while let Some(id) = attached.next_key(&|_| true).await? {
        if attached.read(id).await?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether the session had claims. After a suspension they are attached to a stand-in, which a scan of the
/// session misses, and which a stuck owner would not end.
async fn end_claims(call: &Call, session: SessionId) -> Result<bool, Error> {
    let mut had_claims = false;
    for bucket in CLAIMS {
        let mut claims = call.cluster.keys("").library(bucket).due(call.due);
        while let Some(claim) = claims.try_next().await? {
            if claim.found.owner() == Some(session) {
                had_claims = true;
                end_session(call, &claim.found).await?;
            }
        }
    }
    Ok(had_claims)
}
