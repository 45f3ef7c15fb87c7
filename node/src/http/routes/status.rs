//! Status and health checks.

use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Json, Response};
use futures::future::join;
use paxoskv_core::{Error, Status};
use tokio::time::timeout;

use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;
use crate::http::{Served, within};
use crate::json::ordered::objects;

/// How long the status waits for the store's size and the seats' releases.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns this node's view of the cluster.
pub(super) async fn status(State(served): State<Served>, rights: Rights) -> Result<Response, Problem> {
    rights.require(Need::Overview)?;
    let view = current(&served).await?;
    // An observer has to ask a seat, which may be unreachable.
    let usage = timeout(REPORT_TIMEOUT, served.cluster.usage());
    let (usage, releases) =
        join(usage, served.cluster.releases().timeout(REPORT_TIMEOUT).into_future()).await;
    let mut status = objects::status_with_usage(&view, usage.ok().and_then(Result::ok));
    objects::add_versions(&mut status, &view, &releases.unwrap_or_default());
    if let Ok(Ok(health)) = timeout(within(None), served.cluster.health(false)).await {
        objects::add_health(&mut status, &health);
    }
    if let Ok(Ok(warnings)) = timeout(within(None), served.cluster.warnings()).await {
        objects::add_warnings(&mut status, &warnings);
    }
    Ok(Json(status).into_response())
}

pub(super) async fn current(served: &Served) -> Result<Status, Error> {
    served.cluster.own_status(within(None)).await
}

/// The liveness check. It fails only if the node needs a restart.
pub(super) async fn health(State(served): State<Served>) -> Result<&'static str, Problem> {
    match current(&served).await {
        Err(error @ (Error::Closed | Error::Storage { .. })) => Err(error.into()),
        _ => Ok("ok\n"),
    }
}

/// The readiness check. It succeeds if a quorum of seats can vote, and this node's disk works.
pub(super) async fn ready(State(served): State<Served>) -> Result<String, Problem> {
    let status = current(&served).await?;
    if served.cluster.counters().is_stalled {
        let code = if status.quorum { "Storage" } else { "NoQuorum" };
        return Err(Problem::new(
            StatusCode::SERVICE_UNAVAILABLE,
            code,
            format!("{status}: this node's disk is stalled"),
        ));
    }
    match status.quorum {
        true => Ok(format!("{status}\n")),
        false => Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "NoQuorum", status.to_string())),
    }
}
