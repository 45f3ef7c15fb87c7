//! Notices that this node is cut off, so that a waiting client can move to another.

use std::time::Duration;

use axum::http::StatusCode;
use futures::{StreamExt, stream};
use paxoskv_core::{Cluster, Error, Watched};
use tokio::time::{sleep, timeout};

use crate::http::problem::Problem;

/// How long a waiter keeps its place at a node without a quorum. A restart of another seat takes less.
const PATIENCE: Duration = Duration::from_secs(5);

/// Resolves once this node has had no quorum for a while.
pub(super) async fn until_cut_off(cluster: &Cluster) -> Problem {
    // Most requests are answered sooner, and need no statuses.
    sleep(Duration::from_secs(1)).await;
    let mut changes = cluster.with_quorum(stream::pending::<Result<(), Error>>());
    while let Some(change) = changes.next().await {
        if change == Ok(Watched::NoQuorum) && timeout(PATIENCE, changes.next()).await.is_err() {
            break;
        }
    }
    let why = "this node has no quorum: withdraw the request, and send a new one to another node";
    Problem::new(StatusCode::GATEWAY_TIMEOUT, "NoQuorum", why)
}

/// Whether this node can serve a request now.
pub(super) async fn has_quorum(cluster: &Cluster) -> bool {
    cluster.reaches_quorum(PATIENCE).await == Ok(true)
}
