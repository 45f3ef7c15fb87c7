//! One watch, whether an event stream or a WebSocket carries it.

use std::future::ready;

use axum::body::Bytes;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt, TryStreamExt};
use paxoskv_core::{Bucket, Cluster, Error, Generation, Key, PrefixEvent, State, Watched};

use crate::http::Served;
use crate::http::access::{Need, Rights};
use crate::http::headers::cluster_id;
use crate::http::limits::offload::IN_PLACE;
use crate::http::problem::Problem;
use crate::http::texts::{Format, Texts, exact};
use crate::json::ordered::{Json, object, objects};
use crate::pass::Action;

/// What to watch, as the client wrote it.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    /// A key, and the lowest generation to report.
    Key(&'a str, u64),
    Prefix(&'a str),
}

pub(super) enum Event {
    /// Only a prefix watch names the key.
    State(Option<Key>, State),
    /// The name and the data of an event of a reset.
    Notice(&'static str, Json),
    Quorum(bool),
    /// Ends the watch.
    Failed(Error),
}

impl Event {
    fn of_prefix(cluster: &Cluster, event: PrefixEvent) -> Option<Self> {
        Some(match event {
            // The node may not have known its cluster yet when the client connected.
            PrefixEvent::Reset => Self::Notice("reset", object!({ "cluster": cluster_id::own(cluster) })),
            PrefixEvent::State(key, state) => Self::State(Some(key), state),
            PrefixEvent::Listed { exact } => Self::Notice("listed", object!({ "exact": exact })),
            _ => return None,
        })
    }
}

/// Returns the text that `write` makes of a state's ID and data, once it is this client's turn to send it.
pub(super) async fn state_text(
    texts: &Texts,
    key: Option<Key>,
    state: State,
    format: fn(Option<Key>) -> Format,
    write: fn(&str, &Json) -> String,
) -> Bytes {
    let (format, found) = (format(key.clone()), state.found.clone());
    let write = move || write(&id(&state), &objects::state(key.as_ref(), &state));
    texts.pacer.admit(0).await;
    let text = match found {
        Some(found) => texts.get(&found, format, move |_| write()).await,
        None => exact(write()),
    };
    // All clients that have waited for one conversion continue at once.
    if text.len() > IN_PLACE {
        texts.pacer.admit(text.len()).await;
    }
    text
}

/// An open watch.
pub(super) struct Feed {
    /// Whether the node had a quorum at the start. If not, the first event says so too.
    pub(super) has_quorum: bool,
    pub(super) events: BoxStream<'static, Event>,
}

impl Feed {
    /// Opens a watch, which resumes after the event with the ID `last` if that is given.
    ///
    /// An ID says nothing about other keys, so a resumed prefix watch starts with a reset. It includes vacant keys, for
    /// clients that ignore resets.
    pub(super) fn open(
        served: &Served,
        rights: &Rights,
        bucket: &str,
        subject: Subject<'_>,
        last: Option<&str>,
    ) -> Result<Self, Problem> {
        if last.is_some_and(|last| !is_id(last)) {
            return Err(Problem::invalid(
                "Last-Event-ID or last is not an event's ID: omit it to start again",
            ));
        }
        let states = match subject {
            Subject::Key(typed, from) => {
                let states = served.cluster.watch(rights.key(Action::Read, bucket, typed)?).bucket(bucket);
                let mut seen = last.map(str::to_owned);
                let is_new = move |state: &State| ready(seen.take().is_none_or(|seen| seen != id(state)));
                states
                    .from(Generation(from))
                    .try_filter(is_new)
                    .map_ok(|state| Event::State(None, state))
                    .boxed()
            }
            Subject::Prefix(prefix) => {
                rights.require(Need::Prefix { bucket, prefix })?;
                Bucket::new(bucket)?;
                let states = served.cluster.watch_prefix(prefix).bucket(bucket);
                let cluster = served.cluster.clone();
                match last {
                    Some(_) => states
                        .with_vacant()
                        .resume()
                        .try_filter_map(move |event| ready(Ok(Event::of_prefix(&cluster, event))))
                        .boxed(),
                    None => states.map_ok(|(key, state)| Event::State(Some(key), state)).boxed(),
                }
            }
        };
        let permit = served.permits.for_watch(matches!(subject, Subject::Prefix(_)))?;
        let events = served.cluster.with_quorum(states).map(move |watched| {
            let _held_by_the_stream = &permit;
            match watched {
                Ok(Watched::Change(event)) => event,
                Ok(Watched::NoQuorum) => Event::Quorum(false),
                Ok(Watched::Quorum) => Event::Quorum(true),
                Err(error) => Event::Failed(error),
            }
        });
        let mut events = events.fuse();
        match events.next().now_or_never().flatten() {
            // After an error event, clients would reconnect for ever.
            Some(Event::Failed(error @ (Error::InvalidArgument { .. } | Error::TooLarge { .. }))) => {
                Err(error.into())
            }
            first => Ok(Self {
                has_quorum: !matches!(first, Some(Event::Quorum(false))),
                events: stream::iter(first).chain(events).boxed(),
            }),
        }
    }
}

/// An event's ID: `G.R` for a mutable entry, `G` for a write-once entry and `G-` for a vacant key.
fn id(state: &State) -> String {
    match &state.found {
        Some(found) if found.revision().is_some() => found.version().to_string(),
        Some(_) => state.generation.0.to_string(),
        None => format!("{}-", state.generation.0),
    }
}

fn is_id(text: &str) -> bool {
    let (generation, revision) =
        text.split_once('.').unwrap_or((text.strip_suffix('-').unwrap_or(text), "0"));
    [generation, revision].iter().all(|number| number.parse::<u64>().is_ok())
}
