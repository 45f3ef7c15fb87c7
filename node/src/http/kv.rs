//! `/v1/kv/{key}` and `/v1/keys`.

use axum::extract::{Path, Request, State};
use axum::http::Uri;
use axum::response::{IntoResponse, Json, Response};
use futures::StreamExt;
use paxoskv_core::codec::{Hex, Reader};
use paxoskv_core::{Error, Generation, Key, SessionId};
use serde::Deserialize;
use serde_json::json;

use super::body::{self, Form};
use super::condition::{IfMatch, refuse_if_none_match, tagged};
use super::problem::Problem;
use super::swap::Conditional;
use super::{Deadline, Flag, MOST_BYTES, Served, Time, within};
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
    mutable: Flag,
    set: Flag,
    session: Option<String>,
    bound_to: Option<String>,
    #[serde(alias = "wait")]
    timeout: Option<Time>,
}

/// Puts, sets or swaps a value, and returns the key's value.
pub(super) async fn put(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: PutQuery = body::query(request.uri())?;
    let (head, body) = request.into_parts();
    let key = served.access.key(&head.headers, Action::Write, &query.bucket, &name)?;
    let _room = served.room.for_request()?;
    let value = body::value(&head.headers, body, served.max_value).await?;
    let (cluster, bucket, form) = (&served.cluster, &query.bucket, Form::wanted(&head.headers));
    if let Some(condition) = IfMatch::of(&head.headers)? {
        if query.set.0 || query.until.is_some() || query.session.is_some() || query.bound_to.is_some() {
            let why = "a swap changes only the value: If-Match cannot be combined with set, until, session or bound_to";
            return Err(Problem::invalid(why));
        }
        let deadline = Deadline::after(query.timeout);
        return Conditional { cluster, bucket, key, name: &name, condition, deadline }
            .swap(value, form)
            .await;
    }
    let put = if query.set.0 {
        refuse_if_none_match(&head.headers)?;
        cluster.set(key, value)
    } else {
        cluster.put(key, value)
    };
    let mut put = put.bucket(bucket).timeout(within(query.timeout));
    if query.mutable.0 {
        put = put.mutable();
    }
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
    let chosen = put.await.map_err(if query.set.0 { Problem::of_entry } else { Problem::of_change })?;
    Ok(body::written(chosen.found(), chosen.won(), form))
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
    let response = match Form::wanted(request.headers()) {
        Form::Json => Json(objects::found(&found)).into_response(),
        form => body::bare(&found, form)?,
    };
    Ok(tagged(response, &found))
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
    if let Some(condition) = IfMatch::of(request.headers())? {
        let (cluster, bucket, deadline) = (&served.cluster, &query.bucket, Deadline::after(query.timeout));
        let conditional = Conditional { cluster, bucket, key, name: &name, condition, deadline };
        return conditional.erase(query.generation).await;
    }
    let mut erase = served.cluster.erase(key).bucket(&query.bucket).timeout(within(query.timeout));
    if let Some(generation) = query.generation {
        erase = erase.only(Generation(generation));
    }
    match erase.await.map_err(Problem::of_entry)? {
        true => Ok(Json(json!({ "erased": true })).into_response()),
        false => Err(Problem::absent(format!("{name} has no value"))),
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
