//! `/v1/watch`: one watch as server-sent events, for `EventSource` or any client that reads lines.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, Uri};
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use paxoskv_transport_ws::Slot;
use serde::Deserialize;
use tokio::task::JoinSet;

use super::feed::{Event, Feed, Subject, state_text};
use super::{HEARTBEAT, LINGER};
use crate::http::access::Rights;
use crate::http::problem::Problem;
use crate::http::texts::{Format, Texts};
use crate::http::{LAST_EVENT, Served, body};

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct OneQuery {
    bucket: String,
    from: u64,
}

/// Watches one key.
pub(in crate::http::routes) async fn one(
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
pub(in crate::http::routes) async fn many(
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
    let last = headers.get(LAST_EVENT).filter(|last| !last.is_empty());
    let last = last.map(|last| last.to_str().unwrap_or_default());
    let Feed { has_quorum, events } = Feed::open(served, rights, bucket, subject, last)?;
    let held = (served.permits.for_socket()?, close_after_expiry(slot, rights));
    let texts = stream::unfold((events, Arc::clone(served), held), |(mut events, served, held)| async move {
        let text = match tokio::time::timeout(HEARTBEAT, events.next()).await {
            Ok(event) => text(&served.texts, event?).await,
            Err(_) => {
                served.texts.pacer.admit(0).await;
                ":\n\n".into()
            }
        };
        Some((Ok::<_, Infallible>(text), (events, served, held)))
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

async fn text(texts: &Texts, event: Event) -> Bytes {
    let text = match event {
        Event::State(key, state) => {
            return state_text(texts, key, state, Format::Event, |id, data| {
                format!("id: {id}\ndata: {data}\n\n")
            })
            .await;
        }
        Event::Notice(name, data) => format!("event: {name}\ndata: {data}\n\n"),
        Event::Quorum(has_quorum) => format!("event: quorum\ndata: {{\"quorum\":{has_quorum}}}\n\n"),
        Event::Failed(error) => {
            format!("event: error\ndata: {}\n\n", error.to_string().replace(['\r', '\n'], " "))
        }
    };
    texts.pacer.admit(0).await;
    text.into()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use paxoskv_core::Settings;

    #[tokio::test]
    async fn a_watch_that_resumes_after_a_compaction_gets_the_whole_state() {
        let tick = Duration::from_millis(20);
        let settings =
            Settings { keep_names: 1, keep_names_for: tick, heartbeat: tick, ..Settings::default() };
        let builder = crate::native("test").cluster_size(1).seat(1).memory().settings(settings).http();
        let node = builder.listen("127.0.0.1:0").start().await.unwrap();
        let cluster = node.cluster();
        cluster.put("kept", &1).await.unwrap();
        let session = cluster.open_session().ttl(Duration::from_secs(600)).await.unwrap();
        for key in 0..20 {
            cluster.put(&key, &1).bound_to(&session).await.unwrap();
        }
        session.close().await.unwrap();
        while cluster.counters().keys >= 20 {
            tokio::time::sleep(tick).await;
        }
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let request = client.get(format!("http://{}/v1/watch", node.address().unwrap()));
        let mut response = request.header("last-event-id", "0").send().await.unwrap();
        let mut text = String::new();
        let is_event = |line: &&str| {
            line.starts_with(r#"data: {"key""#) || line.starts_with("event: ") && !line.contains("quorum")
        };
        while !text.ends_with('\n') || text.lines().filter(is_event).count() < 3 {
            text += str::from_utf8(&response.chunk().await.unwrap().unwrap()).unwrap();
        }
        let events: Vec<_> = text.lines().filter(is_event).take(3).collect();
        assert_eq!(
            events,
            ["event: reset", r#"data: {"key":"kept","generation":0,"value":1}"#, "event: listed"]
        );
    }
}
