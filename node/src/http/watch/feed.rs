//! One watch, whether an event stream or a WebSocket carries it.

use std::future::ready;

use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt, TryStreamExt};
use paxoskv_core::{Bucket, Error, Generation, State, Watched};

use crate::http::Served;
use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;
use crate::json::ordered::{Json, objects};
use crate::pass::Action;

/// What to watch, as the client wrote it.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    /// A key, and the lowest generation to report.
    Key(&'a str, u64),
    Prefix(&'a str),
}

pub(super) enum Event {
    State {
        id: String,
        data: Json,
    },
    Quorum(bool),
    /// Ends the watch.
    Failed(Error),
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
    /// A resumed prefix watch sends every key again, including vacant ones, so the client misses nothing unless keys
    /// were compacted while it was away.
    pub(super) fn open(
        served: &Served,
        rights: &Rights,
        bucket: &str,
        subject: Subject<'_>,
        last: Option<&str>,
    ) -> Result<Self, Problem> {
        let states = match subject {
            Subject::Key(typed, from) => {
                let states = served.cluster.watch(rights.key(Action::Read, bucket, typed)?).bucket(bucket);
                let mut seen = last.map(str::to_owned);
                let is_new = move |state: &State| ready(seen.take().is_none_or(|seen| seen != id(state)));
                states.from(Generation(from)).try_filter(is_new).map_ok(|state| (None, state)).boxed()
            }
            Subject::Prefix(prefix) => {
                rights.require(Need::Prefix { bucket, prefix })?;
                Bucket::new(bucket)?;
                let states = served.cluster.watch_prefix(prefix).bucket(bucket);
                let states = if last.is_some() { states.with_vacant() } else { states };
                states.map_ok(|(key, state)| (Some(key), state)).boxed()
            }
        };
        let permit = served.room.for_watch(matches!(subject, Subject::Prefix(_)))?;
        let events = served.cluster.with_quorum(states).map(move |watched| {
            let _held_by_the_stream = &permit;
            match watched {
                Ok(Watched::Change((key, state))) => {
                    Event::State { id: id(&state), data: objects::state(key.as_ref(), &state) }
                }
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

pub(super) fn is_id(text: &str) -> bool {
    let (generation, revision) =
        text.split_once('.').unwrap_or((text.strip_suffix('-').unwrap_or(text), "0"));
    [generation, revision].iter().all(|number| number.parse::<u64>().is_ok())
}
