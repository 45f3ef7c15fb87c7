//! Keeps a waiting request's connection busy, because clients and proxies abandon one that is silent for minutes.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use tokio::time::timeout;

use crate::http::problem::Problem;
use crate::json::ordered::Json;
use crate::pass::BadPass;

pub(super) const EVENTS: &str = "text/event-stream";

const COMMENT: &str = ":\n\n";

/// Responds as usual if `answer` is ready within `interval`. Otherwise it streams a comment per interval, and then one
/// event with the result or the problem. Dropping the response drops the request.
pub(super) async fn respond(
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
    let rest = stream::unfold(Some(answer), move |answer| async move {
        let mut answer = answer?;
        Some(match timeout(interval, &mut answer).await {
            Ok(result) => (format!("data: {}\n\n", result.unwrap_or_else(|problem| problem.to_json())), None),
            Err(_) => (COMMENT.to_owned(), Some(answer)),
        })
    });
    // Proxies hold events back while they compress or buffer a response.
    let headers =
        [("content-type", EVENTS), ("cache-control", "no-store, no-transform"), ("x-accel-buffering", "no")];
    let body = stream::iter([COMMENT.to_owned()]).chain(rest).map(Ok::<_, Infallible>);
    Ok((headers, Body::from_stream(body)).into_response())
}
