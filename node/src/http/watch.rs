//! `/v1/watch`: key states as server-sent events, for `EventSource` or any client that reads lines.

use std::convert::Infallible;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::extract::{Path, Request, State};
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures::{Stream, StreamExt};
use paxoskv_core::{Bucket, Error, Key};
use serde::Deserialize;

use super::body;
use super::problem::Problem;
use super::{LAST_EVENT, Served};
use crate::json::objects;
use crate::pass::{Action, Pass};

/// The interval of keep-alive comments, which stop proxies from closing an idle connection.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct OneQuery {
    bucket: String,
}

/// Watches one key. The state named by `Last-Event-ID` is not sent again.
pub(super) async fn one(
    State(served): State<Served>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query: OneQuery = body::query(request.uri())?;
    let headers = request.headers();
    let key = served.access.key(headers, Action::Read, &query.bucket, &name)?;
    let pass = served.access.pass(headers)?;
    let states =
        served.cluster.watch(key).bucket(&query.bucket).map(|state| state.map(|state| (None, state)));
    events(&served, states, (&pass, false), last_event(headers).map(str::to_owned))
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ManyQuery {
    bucket: String,
    prefix: String,
}

/// Watches a prefix. A reconnecting client receives every key again, including vacant ones, so it misses nothing unless
/// keys were compacted while it was away.
pub(super) async fn many(State(served): State<Served>, request: Request) -> Result<Response, Problem> {
    let query: ManyQuery = body::query(request.uri())?;
    let pass = served.access.check(request.headers(), Action::Read, &query.bucket, &query.prefix)?;
    Bucket::new(&query.bucket)?;
    let mut states = served.cluster.watch_prefix(&query.prefix).bucket(&query.bucket);
    if last_event(request.headers()).is_some() {
        states = states.with_vacant();
    }
    events(&served, states.map(|state| state.map(|(key, state)| (Some(key), state))), (&pass, true), None)
}

/// Streams states until the pass expires. The first state is skipped if its ID is `seen`.
fn events(
    served: &Served,
    states: impl Stream<Item = Result<(Option<Key>, paxoskv_core::State), Error>> + Send + 'static,
    (pass, of_many): (&Pass, bool),
    mut seen: Option<String>,
) -> Result<Response, Problem> {
    let permit = served.room.for_watcher(of_many)?;
    let events = states.filter_map(move |state| {
        // Hold the permit for the lifetime of the stream.
        let _counts = &permit;
        let event = match state {
            Ok((key, state)) => {
                let id = id(&state);
                let is_new = seen.take().is_none_or(|seen| seen != id);
                is_new.then(|| Event::default().id(id).data(objects::state(key.as_ref(), &state).to_string()))
            }
            Err(error) => Some(Event::default().event("error").data(error.to_string())),
        };
        std::future::ready(event.map(Ok::<_, Infallible>))
    });
    let left = pass.until.map(|until| {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Duration::from_secs(until).saturating_sub(now)
    });
    let over = async move {
        match left {
            Some(left) => tokio::time::sleep(left).await,
            None => std::future::pending().await,
        }
    };
    let events = events.take_until(Box::pin(over));
    Ok(Sse::new(events).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)).into_response())
}

/// An event's ID: `G.R` for a mutable entry, `G` for a write-once entry and `G-` for a vacant key.
fn id(state: &paxoskv_core::State) -> String {
    match &state.found {
        Some(found) if found.revision().is_some() => found.version().to_string(),
        Some(_) => state.generation.0.to_string(),
        None => format!("{}-", state.generation.0),
    }
}

fn last_event(headers: &HeaderMap) -> Option<&str> {
    headers.get(LAST_EVENT)?.to_str().ok()
}
