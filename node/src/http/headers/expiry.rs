//! The time limits of an entry. They are headers, so that they also accompany a bare value, and so that clients that
//! compare whole bodies keep working.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use paxoskv_core::{Cluster, Error, Found};

use crate::json::ordered::objects::{millis, timestamp};

const EXPIRES_AT: HeaderName = HeaderName::from_static("paxoskv-expires-at");
const TTL: HeaderName = HeaderName::from_static("paxoskv-ttl-ms");

/// A failure must fail the get, because an entry without these headers does not expire.
pub(in crate::http) async fn add(
    cluster: &Cluster,
    found: &Found,
    timeout: Duration,
    headers: &mut HeaderMap,
) -> Result<(), Error> {
    let expiry = cluster.expiry(found).timeout(timeout).await?;
    let deadline = expiry.deadline.and_then(|at| HeaderValue::try_from(timestamp(at)).ok());
    headers.extend(deadline.map(|at| (EXPIRES_AT, at)));
    headers.extend(expiry.ttl.map(|ttl| (TTL, HeaderValue::from(millis(ttl)))));
    Ok(())
}
