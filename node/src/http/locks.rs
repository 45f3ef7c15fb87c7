//! `/v1/sessions`, `/v1/locks` and `/v1/elections`.

use std::time::Duration;

use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Json, Response};
use futures::StreamExt;
use paxoskv_core::recipes::Holding;
use paxoskv_core::{Error, Keys, SessionId};
use serde::Deserialize;
use serde_json::json;

use super::body;
use super::held::What;
use super::problem::Problem;
use super::{MOST_BYTES, Served, TIMEOUT, Time, within};
use crate::json::objects;
use crate::pass::{Action, Pass};

/// The default, minimum and maximum TTL.
const USUAL: Duration = Duration::from_secs(10);
const SHORTEST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(3600);

/// A request with a shorter `wait` than this tries once and does not queue.
const NO_WAIT: Duration = Duration::from_secs(1);

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct HoldQuery {
    ttl: Option<Time>,
    wait: Option<Time>,
    session: Option<String>,
    /// A label for the holder, shown in listings.
    by: Option<String>,
    /// Whether to take the lock in shared mode.
    shared: bool,
}

impl HoldQuery {
    fn ttl(&self) -> Duration {
        self.ttl.map_or(USUAL, |Time(ttl)| ttl.clamp(SHORTEST, LONGEST))
    }

    fn session(&self) -> Result<SessionId, Problem> {
        let session =
            self.session.as_ref().ok_or_else(|| Problem::invalid("missing parameter: ?session=…"))?;
        Ok(session.parse()?)
    }
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct SessionsQuery {
    bucket: String,
}

/// Opens a session that keys can be attached to.
pub(super) async fn open(State(served): State<Served>, request: Request) -> Result<Response, Problem> {
    let query: HoldQuery = body::query(request.uri())?;
    let pass = served.access.writer(request.headers())?;
    let _room = served.room.for_request()?;
    served.held.check_room()?;
    let session = served.cluster.open_session().timeout(within(query.wait)).await?;
    let id = served.held.keep("session".into(), pass, What::Session(session), query.ttl());
    Ok((StatusCode::CREATED, Json(json!({ "session": id.to_string(), "ttl_ms": millis(query.ttl()) })))
        .into_response())
}

/// Renews a session. Each lock and leadership has its own session, and is renewed in the same way.
pub(super) async fn renew(
    State(served): State<Served>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let ttl = served.held.renew(id.parse()?, &served.access.writer(request.headers())?)?;
    Ok(Json(json!({ "session": id, "ttl_ms": millis(ttl) })).into_response())
}

/// Closes a session, which makes its keys vacant.
pub(super) async fn close(
    State(served): State<Served>,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    served.held.give_up(id.parse()?, "session", &served.access.writer(request.headers())?).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Acquires a lock, queueing behind other waiters.
pub(super) async fn lock(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: HoldQuery = body::query(request.uri())?;
    let pass = served.access.check(request.headers(), Action::Write, "", &name)?;
    let _room = served.room.for_request()?;
    served.held.check_room()?;
    let by = query.by.as_deref().unwrap_or("an HTTP client");
    let (mut lock, wait) = (served.cluster.lock(&name).held_by(by), within(query.wait));
    if query.shared {
        lock = lock.shared();
    }
    let guard = if wait < NO_WAIT {
        lock.timeout(TIMEOUT).try_now().await?
    } else {
        match lock.timeout(wait).await {
            Err(Error::Timeout { .. }) => None,
            guard => Some(guard?),
        }
    };
    let taken = || Problem::new(StatusCode::CONFLICT, "Taken", format!("the lock {name:?} is already held"));
    Ok(hold(&served, format!("lock {name}"), pass, guard.ok_or_else(taken)?.into(), &query))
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

/// Releases a lock.
pub(super) async fn unlock(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    give_up(&served, Path(name), "lock", request).await
}

/// Campaigns with a value and waits until elected.
pub(super) async fn campaign(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: HoldQuery = body::query(request.uri())?;
    let (head, body) = request.into_parts();
    let pass = served.access.check(&head.headers, Action::Write, "", &name)?;
    let _room = served.room.for_request()?;
    served.held.check_room()?;
    let value = body::value(&head.headers, body, served.max_value).await?;
    let (election, mut wait) = (served.cluster.election(&name), within(query.wait));
    let taken =
        || Problem::new(StatusCode::CONFLICT, "Taken", format!("the election {name:?} already has a leader"));
    if wait < NO_WAIT {
        if election.leader().timeout(TIMEOUT).await?.is_some() {
            return Err(taken());
        }
        wait = TIMEOUT;
    }
    match election.campaign(value).timeout(wait).await {
        Err(Error::Timeout { .. }) => Err(taken()),
        office => Ok(hold(&served, format!("election {name}"), pass, office?.into(), &query)),
    }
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

/// Resigns a leadership.
pub(super) async fn resign(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    give_up(&served, Path(name), "election", request).await
}

fn hold(served: &Served, path: String, pass: Pass, holding: Holding, query: &HoldQuery) -> Response {
    let (token, ttl) = (holding.token(), query.ttl());
    let id = served.held.keep(path, pass, What::Holding(holding), ttl);
    Json(json!({ "token": token, "session": id.to_string(), "ttl_ms": millis(ttl) })).into_response()
}

async fn give_up(
    served: &Served,
    Path(name): Path<String>,
    kind: &str,
    request: Request,
) -> Result<Response, Problem> {
    let query: HoldQuery = body::query(request.uri())?;
    let pass = served.access.check(request.headers(), Action::Write, "", &name)?;
    served.held.give_up(query.session()?, &format!("{kind} {name}"), &pass).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
