//! The task that follows a line for all of a node's waiters with one limit.
//!
//! A later waiter has no room before an earlier one has, so only the first needs watches. The next inherits them, and
//! the listing too, if it had its ticket before that began.

use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};

use super::ahead::Ahead;
use crate::api::call::Call;
use crate::api::{Joined, Waiter, Waiters};
use crate::driver::Deadline;
use crate::recipes::request::{MaxHolders, Request};
use crate::types::Error;

/// The pause after an error that may pass. A node that has no room for its watches lists the line this often.
const RETRY_AFTER: Duration = Duration::from_secs(1);

pub(super) fn join(request: &Request<'_>, waiter: Waiter) -> Joined {
    let (cluster, max_holders) = (&request.call.cluster, request.max_holders);
    let limit = if let MaxHolders::AtMost { holders } = max_holders { Some(holders) } else { None };
    cluster.join_line((request.name.to_owned(), limit), waiter, |waiters| {
        // Each waiter has a deadline of its own.
        let call = Call { cluster: cluster.clone(), due: Deadline::NEVER };
        Box::pin(run(Ahead::new(call, request), waiters))
    })
}

async fn run(mut ahead: Ahead, mut waiters: Waiters) {
    while let Some(first) = waiters.first() {
        let Err(error) = step(&mut ahead, &mut waiters, first).await else { continue };
        ahead.forget();
        waiters.block_all();
        if matches!(error, Error::Overloaded { .. } | Error::Timeout { .. }) {
            let cluster = &ahead.call.cluster;
            // If the node has stopped, the next step fails.
            waiters
                .unless_abandoned(cluster.sleep_until(cluster.now().saturating_add(RETRY_AFTER)))
                .await
                .ok();
        } else {
            waiters.finish(first, Err(error));
        }
    }
}

async fn step(ahead: &mut Ahead, waiters: &mut Waiters, first: Waiter) -> Result<(), Error> {
    if !ahead.covers(first) {
        let last = waiters.last_ticket();
        return waiters.unless_abandoned(ahead.list(last)).await;
    }
    if !ahead.blocks(first) {
        waiters.finish(first, Ok(()));
        return Ok(());
    }
    waiters.block_all();
    if ahead.is_outdated(first) {
        return waiters.unless_abandoned(ahead.list_again()).await;
    }
    ahead.watch(first, Some(first.max_arrival));
    match select(pin!(ahead.next_change()), pin!(waiters.changed())).await {
        Either::Left((change, _)) => change,
        Either::Right(_) => Ok(()),
    }
}
