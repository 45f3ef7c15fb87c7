//! `/v1/watch`: one watch as server-sent events, for `EventSource` or any client that reads lines.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, Uri};
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use paxoskv_transport_ws::Slot;
use serde::Deserialize;
use tokio::task::JoinSet;

use super::feed::{Event, Feed, Subject, is_id};
use super::{HEARTBEAT, LINGER};
use crate::http::access::Rights;
use crate::http::problem::Problem;
use crate::http::warning::warn;
use crate::http::{LAST_EVENT, Served, body};

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct OneQuery {
    bucket: String,
    from: u64,
}

/// Watches one key.
pub(in crate::http) async fn one(
    State(served): State<Served>,
    Path(name): Path<String>,
    Extension(slot): Extension<Arc<Slot>>,
    rights: Rights,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let OneQuery { bucket, from } = body::query(&uri)?;
    respond(&served, &slot, &rights, &bucket, Subject::Key(&name, from), &headers)
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct ManyQuery {
    bucket: String,
    prefix: String,
}

/// Watches a prefix.
pub(in crate::http) async fn many(
    State(served): State<Served>,
    Extension(slot): Extension<Arc<Slot>>,
    rights: Rights,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let ManyQuery { bucket, prefix } = body::query(&uri)?;
    respond(&served, &slot, &rights, &bucket, Subject::Prefix(&prefix), &headers)
}

/// Streams events until the pass expires.
fn respond(
    served: &Served,
    slot: &Slot,
    rights: &Rights,
    bucket: &str,
    subject: Subject<'_>,
    headers: &HeaderMap,
) -> Result<Response, Problem> {
    let last = headers.get(LAST_EVENT).map(|last| last.to_str().unwrap_or_default());
    if last.is_some_and(|last| !is_id(last)) {
        warn("last-event-id", "not an event's ID, so the watch starts with the current state");
    }
    let Feed { has_quorum, events } = Feed::open(served, rights, bucket, subject, last)?;
    let held = (served.room.for_socket()?, close_after_expiry(slot, rights));
    let texts = stream::unfold((events, held), |(mut events, held)| async move {
        let mut text = match tokio::time::timeout(HEARTBEAT, events.next()).await {
            Ok(event) => text(event?),
            Err(_) => ":\n\n".to_owned(),
        };
        // Only the length counts towards the limit on unread responses.
        text.shrink_to_fit();
        Some((Ok::<_, Infallible>(text), (events, held)))
    });
    let headers = [
        ("content-type", "text/event-stream"),
        // Proxies hold events back while they compress or buffer a response.
        ("cache-control", "no-store, no-transform"),
        ("x-accel-buffering", "no"),
        ("paxoskv-quorum", if has_quorum { "true" } else { "false" }),
    ];
    Ok((headers, Body::from_stream(texts.take_until(rights.expiry()))).into_response())
}

/// Closes the connection soon after the pass expires, unless the result is dropped first.
///
/// The server does not poll a stream whose client has stopped reading, so such a stream cannot end by itself.
fn close_after_expiry(slot: &Slot, rights: &Rights) -> JoinSet<()> {
    let (eviction, expiry, mut task) = (slot.eviction.clone(), rights.expiry(), JoinSet::new());
    task.spawn(async move {
        expiry.await;
        tokio::time::sleep(LINGER).await;
        eviction.trigger();
    });
    task
}

fn text(event: Event) -> String {
    match event {
        Event::State { id, data } => format!("id: {id}\ndata: {data}\n\n"),
        // Older clients take every line that starts with "data: " for a state, so this omits the optional space.
        Event::Quorum(has_quorum) => format!("event: quorum\ndata:{{\"quorum\":{has_quorum}}}\n\n"),
        Event::Failed(error) => {
            format!("event: error\ndata: {}\n\n", error.to_string().replace(['\r', '\n'], " "))
        }
    }
}
