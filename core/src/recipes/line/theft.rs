//! How a thief empties the line ahead of it.
//!
//! Its token must exceed theirs, so the waiters leave too, and queue again. They go first, or they would get the lock.

use std::pin::{Pin, pin};
use std::time::Duration;

use futures::future::{Either, select};

use super::ahead::{Ahead, next_state};
use super::entry::{self, Queued, admitted};
use crate::api::call::{Call, all};
use crate::recipes::request::Request;
use crate::recipes::stealing::Thief;
use crate::sorted::Gather;
use crate::types::Error;

/// Reads the holders, before the thief enters the line.
pub(super) async fn prepare<'a>(request: &Request<'a>) -> Result<Thief<'a>, Error> {
    let line = entry::list(request.call, request.name).await?;
    let victims = entry::holders(&line).into_iter().map(Queued::as_holder).gather();
    Thief::of_holders(request.call, request.tenure, victims).await
}

pub(super) async fn evict_all(thief: &Thief<'_>, ahead: &mut Ahead, patience: Duration) -> Result<(), Error> {
    while !ahead.rivals.is_empty() {
        let (holders, waiters) = ahead.rivals.split_at(admitted(&ahead.rivals).len());
        let (rivals, patience) = if waiters.is_empty() { (holders, None) } else { (waiters, Some(patience)) };
        let mut evictions: Vec<Eviction<'_>> = Vec::new();
        for rival in rivals.iter().rev() {
            evictions.push(Box::pin(evict(&ahead.call, thief, rival, patience)));
        }
        all(evictions.into_iter()).await?;
        ahead.list_again().await?;
    }
    Ok(())
}

type Eviction<'a> = Pin<Box<dyn Future<Output = Result<(), Error>> + Send + 'a>>;

/// Returns once the rival has left or changed. Only for a waiter is there a `patience`.
async fn evict(
    call: &Call,
    thief: &Thief<'_>,
    rival: &Queued,
    patience: Option<Duration>,
) -> Result<(), Error> {
    if !rival.may_be_granted() {
        return call.erase_version(rival.key_id(), rival.found.version()).await;
    }
    // A waiter with a TTL is about to say that it waits. Until then, a remote client could be granted the lock, and
    // would have to lose its session.
    if let Some(patience) = patience.filter(|_| rival.has_ttl()) {
        let over = pin!(call.cluster.sleep_until(call.cluster.now().saturating_add(patience)));
        if let Either::Left((change, _)) = select(next_state(call, rival.clone(), None), over).await {
            return change.map(drop);
        }
    }
    thief.evict_holder(call, &rival.as_holder()).await
}
