//! Keeps a waiting request's connection busy, because clients and proxies abandon one that is silent for minutes.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use paxoskv_core::Cluster;
use tokio::time::{sleep, timeout};

use super::cut_off::has_quorum;
use crate::http::problem::Problem;
use crate::json::ordered::Json;
use crate::pass::BadPass;

pub(super) const EVENTS: &str = "text/event-stream";

const COMMENT: &str = ":\n\n";

/// How often a silent response checks whether the quorum is back.
const RECHECK: Duration = Duration::from_secs(1);

/// Responds as usual if `answer` is ready within `interval`. Otherwise it streams a comment per interval, and then one
/// event with the result or the problem. Dropping the response drops the request.
///
/// A node without a quorum sends no comments, so that the client's limit on silence moves it to another.
pub(super) async fn respond(
    cluster: Cluster,
    interval: Duration,
    pass_expiry: impl Future<Output = ()> + Send + 'static,
    answer: impl Future<Output = Result<Json, Problem>> + Send + 'static,
) -> Result<Response, Problem> {
    let mut answer = Box::pin(async move {
        tokio::select! {
            biased;
            answer = answer => answer,
            () = pass_expiry => Err(BadPass::Expired.into()),
        }
    });
    if let Ok(answer) = timeout(interval, &mut answer).await {
        return Ok(axum::Json(answer?).into_response());
    }
    let rest = stream::unfold(Some((answer, cluster)), move |waiting| async move {
        let (mut answer, cluster) = waiting?;
        let comment_is_due = async {
            sleep(interval).await;
            while !has_quorum(&cluster).await {
                sleep(RECHECK).await;
            }
        };
        let result = tokio::select! {
            biased;
            result = &mut answer => Some(result),
            () = comment_is_due => None,
        };
        Some(match result {
            Some(result) => {
                (format!("data: {}\n\n", result.unwrap_or_else(|problem| problem.to_json())), None)
            }
            None => (COMMENT.to_owned(), Some((answer, cluster))),
        })
    });
    // Proxies hold events back while they compress or buffer a response.
    let headers =
        [("content-type", EVENTS), ("cache-control", "no-store, no-transform"), ("x-accel-buffering", "no")];
    let body = stream::iter([COMMENT.to_owned()]).chain(rest).map(Ok::<_, Infallible>);
    Ok((headers, Body::from_stream(body)).into_response())
}
