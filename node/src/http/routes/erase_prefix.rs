//! `DELETE /v1/keys`.

use axum::extract::State;
use axum::http::Uri;
use axum::response::Response;
use futures::TryStreamExt;
use paxoskv_core::{EraseReport, Erasure};
use serde::Deserialize;

use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;
use crate::http::{MOST_BYTES, Served, Timeout, body, within};
use crate::json::ordered::objects;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct EraseQuery {
    prefix: String,
    #[serde(default)]
    bucket: String,
    timeout: Option<Timeout>,
}

/// Erases all erasable keys with a prefix. Only the report has a size limit.
pub(super) async fn erase(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let EraseQuery { prefix, bucket, timeout } = body::query(&uri)?;
    rights.require(Need::ErasePrefix { bucket: &bucket, prefix: &prefix })?;
    let _permit = served.permits.for_write()?;
    let mut erasures =
        served.cluster.erase_prefix(&prefix).bucket(&bucket).timeout(within(timeout)).into_stream();
    let (mut report, mut bytes) = (EraseReport::default(), 0_usize);
    while let Some(erasure) = erasures.try_next().await.map_err(Problem::of_change)? {
        let (Erasure::Erased(key) | Erasure::Permanent(key)) = &erasure;
        bytes = bytes.saturating_add(key.len() + size_of::<String>());
        report.extend((bytes <= MOST_BYTES).then_some(erasure));
    }
    let mut report = objects::erase_report(&report);
    if bytes > MOST_BYTES {
        report["truncated"] = true.into();
    }
    Ok(body::large_json(bytes, move || report.to_string()).await)
}
