//! `/v1/kv/{key}` and `/v1/keys`.

use axum::extract::{Path, Request, State};
use axum::http::{HeaderValue, StatusCode, Uri};
use axum::response::{IntoResponse, Json, Response};
use futures::StreamExt;
use paxoskv_core::codec::{Hex, Reader};
use paxoskv_core::{Error, Generation, Key, SessionId};
use serde::Deserialize;
use serde_json::json;

use super::body::{self, Form};
use super::problem::Problem;
use super::{Flag, MOST_BYTES, Served, Time, within};
use crate::json::{self as cbor, objects};
use crate::pass::Action;

/// The default and maximum number of keys in a page.
const PAGE: usize = 1_000;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct PutQuery {
    bucket: String,
    until: Option<Time>,
    erasable: Flag,
    session: Option<String>,
    bound_to: Option<String>,
    #[serde(alias = "wait")]
    timeout: Option<Time>,
}

/// Puts a value unless the key has one, and returns the key's value.
pub(super) async fn put(
    State(served): State<Served>,
    Path(key): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: PutQuery = body::query(request.uri())?;
    let (head, body) = request.into_parts();
    let key = served.access.key(&head.headers, Action::Write, &query.bucket, &key)?;
    let _room = served.room.for_request()?;
    let value = body::value(&head.headers, body, served.max_value).await?;
    let mut put = served.cluster.put(key, value).bucket(&query.bucket).timeout(within(query.timeout));
    if query.erasable.0 {
        put = put.erasable();
    }
    if let Some(Time(until)) = query.until {
        put = put.expires_in(until);
    }
    if let Some(session) = query.session {
        put = put.bound_to_peer(session.parse::<SessionId>()?);
    }
    if let Some(parent) = query.bound_to {
        let parent = served.access.key(&head.headers, Action::Read, &query.bucket, &parent)?;
        put = put.bound_to_key_in(&query.bucket, parent);
    }
    let chosen = put.await.map_err(Problem::of_change)?;
    // The put has taken effect, so fall back to JSON if the value cannot be sent in the requested format.
    let bare = match Form::wanted(&head.headers) {
        Form::Json => None,
        form => body::bare(chosen.found(), form).ok(),
    };
    let mut answer = bare.unwrap_or_else(|| Json(objects::chosen(&chosen)).into_response());
    answer
        .headers_mut()
        .insert(body::WON, HeaderValue::from_static(if chosen.won() { "true" } else { "false" }));
    Ok(answer)
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct GetQuery {
    bucket: String,
    local: Flag,
    wait: Option<Time>,
    timeout: Option<Time>,
}

/// Returns a key's value.
pub(super) async fn get(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: GetQuery = body::query(request.uri())?;
    let key = served.access.key(request.headers(), Action::Read, &query.bucket, &name)?;
    let _room = served.room.for_request()?;
    let get = |within| served.cluster.get(key.clone()).bucket(&query.bucket).timeout(within);
    let now = get(within(query.timeout));
    let mut found = if query.local.0 { now.local() } else { now }.await?;
    // The `wait` period starts only once the key is known to be vacant.
    if let (None, Some(wait)) = (&found, query.wait) {
        found = match get(within(Some(wait))).wait().await {
            Err(Error::Timeout { .. }) => None,
            found => found?,
        };
    }
    let found = found.ok_or_else(|| Problem::absent(format!("{name} has no value")))?;
    match Form::wanted(request.headers()) {
        Form::Json => Ok(Json(objects::found(&found)).into_response()),
        form => body::bare(&found, form),
    }
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct DeleteQuery {
    bucket: String,
    generation: Option<u64>,
    #[serde(alias = "wait")]
    timeout: Option<Time>,
}

/// Erases an erasable entry.
pub(super) async fn delete(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: DeleteQuery = body::query(request.uri())?;
    let key = served.access.key(request.headers(), Action::Write, &query.bucket, &name)?;
    let _room = served.room.for_request()?;
    let mut erase = served.cluster.erase(key).bucket(&query.bucket).timeout(within(query.timeout));
    if let Some(generation) = query.generation {
        erase = erase.only(Generation(generation));
    }
    match erase.await {
        Ok(true) => Ok(Json(json!({ "erased": true })).into_response()),
        Ok(false) => Err(Problem::absent(format!("{name} has no value"))),
        // The key is valid, so the error means that the entry is not erasable.
        Err(Error::InvalidArgument { why }) => {
            Err(Problem::new(StatusCode::CONFLICT, "InvalidArgument", why))
        }
        Err(error) => Err(Problem::of_change(error)),
    }
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct KeysQuery {
    prefix: String,
    bucket: String,
    after: Option<String>,
    limit: Option<usize>,
    timeout: Option<Time>,
}

/// Lists a page of the keys with a prefix. If there are more, `next` is the cursor to pass as `after`.
pub(super) async fn keys(
    State(served): State<Served>,
    uri: Uri,
    request: Request,
) -> Result<Response, Problem> {
    let query: KeysQuery = body::query(&uri)?;
    served.access.check(request.headers(), Action::Read, &query.bucket, &query.prefix)?;
    let _room = served.room.for_request()?;
    let limit = query.limit.unwrap_or(PAGE).clamp(1, PAGE);
    let mut keys = served.cluster.keys(&query.prefix).bucket(&query.bucket).timeout(within(query.timeout));
    if let Some(after) = &query.after {
        keys = keys.after(Key::from_cbor(&cbor::from_argument(after)?)?);
    }
    let (mut page, mut last, mut bytes) = (Vec::new(), None, 0);
    while let Some(listed) = keys.next().await {
        let listed = listed?;
        bytes += listed.found.cbor().len();
        if page.len() == limit || bytes > MOST_BYTES && !page.is_empty() {
            return Ok(Json(json!({ "keys": page, "next": last })).into_response());
        }
        last = Some(exactly(&listed.key));
        page.push(objects::listed(&listed));
    }
    Ok(Json(json!({ "keys": page, "next": null })).into_response())
}

/// Encodes a key so that it parses back exactly. Plain JSON would turn the float 1.0 into the integer 1.
fn exactly(key: &Key) -> String {
    match Reader::new(key.cbor()).text() {
        Ok(text) => json!(text).to_string(),
        Err(_) => json!({ "$cbor": Hex(key.cbor()).to_string() }).to_string(),
    }
}
