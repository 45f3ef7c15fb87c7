//! Reading who holds locks, leaderships and keys.

use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse, Json, Response};
use futures::StreamExt;
use paxoskv_core::Keys;
use serde::Deserialize;
use serde_json::json;

use super::problem::Problem;
use super::{MOST_BYTES, Served, TIMEOUT, body};
use crate::json::objects;
use crate::pass::Action;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct SessionsQuery {
    bucket: String,
}

/// Lists the held locks with their fencing tokens.
pub(super) async fn locks(State(served): State<Served>, request: Request) -> Result<Response, Problem> {
    served.access.check(request.headers(), Action::Read, "", "")?;
    list(served.cluster.locks(), "locks").await
}

/// Lists the elections that have a leader.
pub(super) async fn elections(State(served): State<Served>, request: Request) -> Result<Response, Problem> {
    served.access.check(request.headers(), Action::Read, "", "")?;
    list(served.cluster.elections(), "elections").await
}

/// Lists the sessions that hold locks, leaderships, or keys of a bucket.
pub(super) async fn sessions(State(served): State<Served>, request: Request) -> Result<Response, Problem> {
    let SessionsQuery { bucket } = body::query(request.uri())?;
    served.access.check(request.headers(), Action::Read, &bucket, "")?;
    let _room = served.room.for_request()?;
    let (mut held, mut bytes) = (Vec::new(), 0);
    let keys = served.cluster.keys("").bucket(&bucket);
    for (kind, keys) in
        [("lock", served.cluster.locks()), ("election", served.cluster.elections()), ("key", keys)]
    {
        let mut keys = keys.timeout(TIMEOUT);
        while let Some(listed) = keys.next().await {
            let listed = listed?;
            // Keys without an owner count towards the limit, because scanning them takes time too.
            bytes += listed.key.cbor().len() + listed.found.cbor().len();
            if bytes > MOST_BYTES {
                break;
            }
            held.extend(listed.found.owner().map(|_| (kind, listed)));
        }
    }
    Ok(Json(json!({ "sessions": objects::sessions(held), "more": bytes > MOST_BYTES })).into_response())
}

/// Lists the entries, truncated to `MOST_BYTES` of values.
async fn list(keys: Keys, what: &str) -> Result<Response, Problem> {
    let (mut keys, mut all, mut bytes) = (keys.timeout(TIMEOUT), Vec::new(), 0);
    while let Some(listed) = keys.next().await {
        let listed = listed?;
        bytes += listed.found.cbor().len();
        if bytes > MOST_BYTES {
            break;
        }
        all.push(objects::held(&listed));
    }
    Ok(Json(json!({ what: all })).into_response())
}

/// Returns the leader's value and fencing token.
pub(super) async fn leader(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    served.access.check(request.headers(), Action::Read, "", &name)?;
    let found = served.cluster.election(&name).leader().timeout(TIMEOUT).await?;
    let found = found.ok_or_else(|| Problem::absent(format!("the election {name:?} has no leader")))?;
    Ok(Json(objects::found(&found)).into_response())
}
