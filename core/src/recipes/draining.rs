//! The part that the application's requests play in a [drain](Cluster::drain).

use futures::future::{Either, select};

use super::holding::Holding;
use crate::api::call::BoxFuture;
use crate::api::{Claim, Cluster};
use crate::types::Error;

/// Runs a request until the node drains. A drain waits until it is cancelled, or until its guard is gone.
///
/// The requests of remote clients do not come here: what they hold outlasts the node.
pub(super) fn unless_draining(
    cluster: Cluster,
    name: String,
    request: BoxFuture<Option<Holding>>,
) -> BoxFuture<Option<Holding>> {
    Box::pin(async move {
        let claim = Claim::new(&cluster);
        match select(cluster.draining(), request).await {
            Either::Left(((), request)) => {
                // This starts the withdrawal before the drain can end, so that leaving waits for it.
                drop(request);
                Err(Error::Closed)
            }
            Either::Right((granted, _)) => Ok(granted?.map(|holding| holding.in_use(claim, name))),
        }
    })
}
