//! `/v1/kv/{key}` and `/v1/keys`.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::extract::{Path, Request, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Json, Response};
use futures::StreamExt;
use paxoskv_core::codec::{Hex, Reader};
use paxoskv_core::{Error, Generation, Key, Listed, SessionId};
use serde::Deserialize;

use super::listing::Options;
use super::swap::Conditional;
use super::ttl::KeyTtl;
use crate::http::access::{Need, Rights};
use crate::http::headers::condition::{Attempt, Condition, tagged};
use crate::http::headers::expiry;
use crate::http::problem::Problem;
use crate::http::{Deadline, Flag, LONGEST, MOST_BYTES, Served, Shared, Time, Timeout, body, within};
use crate::json;
use crate::json::ordered::{object, objects};
use crate::pass::Action;

/// The default and maximum number of keys in a page.
const PAGE: usize = 1_000;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct PutQuery {
    bucket: String,
    until: Option<Time>,
    /// In milliseconds since the Unix epoch.
    deadline: Option<u64>,
    ttl: Option<Time>,
    change_ttl: Flag,
    erasable: Option<Flag>,
    mutable: Option<Flag>,
    set: Flag,
    session: Option<String>,
    bound_to: Option<String>,
    bound_to_bucket: Option<String>,
    #[serde(alias = "wait")]
    timeout: Option<Timeout>,
}

impl PutQuery {
    /// Refuses the parameters that a conditional overwrite cannot honour.
    fn check_swap(&self, has_if_match: bool) -> Result<(), Problem> {
        let has_leases = self.until.is_some()
            || self.deadline.is_some()
            || self.session.is_some()
            || self.bound_to.is_some();
        let what = match has_if_match {
            true if has_leases || self.set.0 => "If-Match cannot be combined with set,",
            false if has_leases => "set with versions in If-None-Match cannot be combined with",
            _ => return Ok(()),
        };
        Err(Problem::invalid(format!(
            "a swap changes only the value: {what} until, deadline, session or bound_to"
        )))
    }

    /// Refuses the parameters that would have no effect.
    fn check_unused(&self, is_swap: bool) -> Result<(), Problem> {
        let is_mutable = is_swap || self.set.0 || self.mutable == Some(Flag(true));
        for (name, flag) in [("mutable", self.mutable), ("erasable", self.erasable)] {
            if is_mutable && flag == Some(Flag(false)) {
                let why =
                    format!("{name} cannot be false, because this request writes a mutable, erasable entry");
                return Err(Problem::invalid(why));
            }
        }
        if self.bound_to_bucket.is_some() && self.bound_to.is_none() {
            return Err(Problem::invalid("bound_to_bucket needs bound_to"));
        }
        Ok(())
    }
}

/// Puts, sets or swaps a value, and returns the key's value.
pub(super) async fn put(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    write(&served, &rights, &name, request).await.map_err(|problem| problem.of_key(&name))
}

fn moment(unix_ms: u64) -> Result<SystemTime, Problem> {
    // A smaller number is a duration, or is in seconds.
    let moment = UNIX_EPOCH.checked_add(Duration::from_millis(unix_ms)).filter(|_| unix_ms >= 10_u64.pow(12));
    moment.ok_or_else(|| {
        Problem::invalid("deadline must be in milliseconds since 1970: for a duration, use until")
    })
}

async fn write(served: &Shared, rights: &Rights, name: &str, request: Request) -> Result<Response, Problem> {
    let query: PutQuery = body::query(request.uri())?;
    let (head, body) = request.into_parts();
    let key = rights.key(Action::Write, &query.bucket, name)?;
    let (bytes, _reserved) = served.permits.upload(served.uploads.receive(head.version, body)).await?;
    let value = body::value(&head.headers, bytes).await?;
    let _permit = served.permits.for_write()?;
    let (cluster, bucket) = (&served.cluster, &query.bucket);
    let condition = Condition::of(&head.method, &head.headers, None)?;
    let attempt = Attempt::of(&head.headers, &condition)?;
    let (is_swap, overwrites) = (condition.needs_value(), query.set.0 && !condition.needs_absence());
    let ttl = KeyTtl::new(query.ttl, query.change_ttl)?;
    query.check_unused(is_swap)?;
    if is_swap || overwrites && condition.is_given() {
        query.check_swap(is_swap)?;
        // This only validates the TTL, so that a later `InvalidArgument` means a conflict with the entry.
        drop(ttl.put(cluster.set(key.clone(), value.clone())).check_leases().await?);
        let deadline = Deadline::after(query.timeout);
        let write = Conditional { served, bucket, key, name, condition, attempt, deadline };
        return match is_swap {
            true => Box::pin(write.swap(value, ttl, &head.headers)).await,
            false => Box::pin(write.set(value, ttl, &head.headers)).await,
        };
    }
    let put = if overwrites { cluster.set(key, value) } else { cluster.put(key, value) };
    let mut put = ttl.put(put).bucket(bucket).timeout(within(query.timeout));
    if query.mutable == Some(Flag(true)) || query.set.0 && !overwrites {
        put = put.mutable();
    }
    if query.erasable == Some(Flag(true)) {
        put = put.erasable();
    }
    if let Some(Time(until)) = query.until {
        put = put.expires_in(until);
    }
    if let Some(deadline) = query.deadline {
        put = put.until(moment(deadline)?);
    }
    if let Some(session) = query.session {
        put = put.bound_to_peer(session.parse::<SessionId>()?);
    }
    if let Some(parent) = query.bound_to {
        let bucket = query.bound_to_bucket.as_ref().unwrap_or(bucket);
        put = put.bound_to_key_in(bucket, rights.key(Action::Read, bucket, &parent)?);
    }
    let put = put.check_leases().await.map_err(Problem::of_leases)?;
    let chosen = put.await.map_err(if query.set.0 { Problem::of_entry } else { Problem::of_change })?;
    let mut response = body::written(&served.texts, chosen.found(), chosen.won(), &head.headers).await;
    if !chosen.won() && !condition.accepts(chosen.version()) {
        *response.status_mut() = StatusCode::PRECONDITION_FAILED;
    }
    Ok(response)
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct GetQuery {
    bucket: String,
    local: Flag,
    guess: Flag,
    wait: Option<Time>,
    timeout: Option<Timeout>,
}

/// Returns a key's value.
pub(super) async fn get(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    read(&served, &rights, &name, request).await.map_err(|problem| problem.of_key(&name))
}

async fn read(served: &Shared, rights: &Rights, name: &str, request: Request) -> Result<Response, Problem> {
    let (head, _) = request.into_parts();
    let query: GetQuery = body::query(&head.uri)?;
    let condition = Condition::of(&head.method, &head.headers, None)?;
    let key = rights.key(Action::Read, &query.bucket, name)?;
    let reading = served.permits.for_request()?;
    let get = |within| served.cluster.get(key.clone()).bucket(&query.bucket).timeout(within);
    let deadline = Deadline::after(query.timeout);
    let mut found = if query.guess.0 { get(deadline.left()).guess().await? } else { None };
    if found.is_none() {
        let now = get(deadline.left());
        found = if query.local.0 { now.local() } else { now }.await?;
    }
    drop(reading);
    // The `wait` period starts only once the key is known to be vacant.
    if let (None, Some(Time(wait))) = (&found, query.wait) {
        let _permit = served.permits.for_waiter()?;
        found = match get(wait.min(LONGEST)).wait().await {
            Err(Error::Timeout { .. }) => None,
            found => found?,
        };
    }
    let found = found.ok_or_else(|| Problem::absent(format!("{name} has no value")))?;
    let version = found.version();
    if !condition.matches(version) {
        let why = condition.never.map_or_else(|| format!("{name} has version {version}"), str::to_owned);
        return Ok(tagged(
            Problem::new(StatusCode::PRECONDITION_FAILED, "InvalidArgument", why).into_response(),
            &found,
        ));
    }
    if !condition.accepts(version) {
        return Ok(tagged(StatusCode::NOT_MODIFIED.into_response(), &found));
    }
    let mut response = body::found(&served.texts, &found, &head.headers).await?;
    // Looking up a TTL can need a quorum, which a local read or a guess must not wait for.
    if !found.leases().is_empty() && !query.local.0 && !query.guess.0 {
        expiry::add(&served.cluster, &found, within(query.timeout), response.headers_mut()).await?;
    }
    Ok(response)
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct DeleteQuery {
    bucket: String,
    generation: Option<u64>,
    #[serde(alias = "wait")]
    timeout: Option<Timeout>,
}

/// Erases an erasable entry.
pub(super) async fn delete(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    erase(&served, &rights, &name, request).await.map_err(|problem| problem.of_key(&name))
}

async fn erase(served: &Shared, rights: &Rights, name: &str, request: Request) -> Result<Response, Problem> {
    let query: DeleteQuery = body::query(request.uri())?;
    let key = rights.key(Action::Write, &query.bucket, name)?;
    let _permit = served.permits.for_write()?;
    let condition = Condition::of(request.method(), request.headers(), query.generation)?;
    let attempt = Attempt::of(request.headers(), &condition)?;
    if condition.is_given() {
        let (bucket, deadline) = (&query.bucket, Deadline::after(query.timeout));
        return Conditional { served, bucket, key, name, condition, attempt, deadline }.erase().await;
    }
    let mut erase = served.cluster.erase(key).bucket(&query.bucket).timeout(within(query.timeout));
    if let Some(generation) = query.generation {
        erase = erase.only(Generation(generation));
    }
    match erase.await.map_err(Problem::of_entry)? {
        true => Ok(Json(object!({ "erased": true })).into_response()),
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
    consistent: Flag,
    local: Flag,
    timeout: Option<Timeout>,
}

/// Lists a page of the keys with a prefix. If there are more, `next` is the cursor to pass as `after`.
pub(super) async fn keys(
    State(served): State<Served>,
    rights: Rights,
    uri: Uri,
) -> Result<Response, Problem> {
    let query: KeysQuery = body::query(&uri)?;
    rights.require(Need::Prefix { bucket: &query.bucket, prefix: &query.prefix })?;
    let _permit = served.permits.for_request()?;
    let limit = query.limit.unwrap_or(PAGE).clamp(1, PAGE);
    let options = Options { consistent: query.consistent, local: query.local, timeout: query.timeout };
    let mut keys = options.apply(served.cluster.keys(&query.prefix).bucket(&query.bucket));
    if let Some(after) = &query.after {
        keys = keys.after(Key::from_cbor(&json::from_argument(after)?)?);
    }
    let (mut page, mut next, mut bytes) = (Vec::<Listed>::new(), None, 0);
    while let Some(listed) = keys.next().await {
        let listed = listed?;
        bytes += listed.found.cbor().len();
        if page.len() == limit || bytes > MOST_BYTES && !page.is_empty() {
            next = page.last().map(|last| exactly(&last.key));
            break;
        }
        page.push(listed);
    }
    bytes += page.iter().map(|listed| listed.key.cbor().len()).sum::<usize>();
    let write = move || {
        let (keys, next) = (body::array(page.iter().map(objects::listed)), serde_json::json!(next));
        format!(r#"{{"keys":{keys},"next":{next}}}"#)
    };
    Ok(body::large_json(bytes, write).await)
}

/// Encodes a key so that it parses back exactly. Plain JSON would turn the float 1.0 into the integer 1.
fn exactly(key: &Key) -> String {
    match Reader::new(key.cbor()).text() {
        Ok(text) => serde_json::json!(text).to_string(),
        Err(_) => object!({ "$cbor": Hex(key.cbor()).to_string() }).to_string(),
    }
}
