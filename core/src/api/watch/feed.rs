//! Carries the changes of a prefix from a task in the driver to the handles of a map.
//!
//! The task decodes nothing, so an application's `Deserialize` cannot delay or crash the node.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::channel::oneshot;
use futures::future::Shared;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt, TryStreamExt};

use crate::api::{Cluster, Found, PrefixEvent};
use crate::codec::Reader;
use crate::types::{Bucket, Error, Key};

pub(super) type Events = BoxStream<'static, Result<PrefixEvent, Error>>;
type Listing = BTreeMap<String, Found>;

/// The latest entry of each key that has changed, or `None` if it has become vacant.
type Changes = BTreeMap<String, Option<Found>>;

#[derive(Clone, Default)]
pub(super) struct Feed(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    unread: Changes,
    /// The keys that had values at the last read. Only their vacancies are kept, so an idle map does not grow.
    read: BTreeSet<String>,
    /// The number of changes so far.
    version: u64,
    /// Why the feed has ended.
    error: Option<Error>,
    /// Dropped to wake the handles that wait.
    signal: Option<(oneshot::Sender<()>, Shared<oneshot::Receiver<()>>)>,
}

impl Feed {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state();
        change(&mut state);
        let signal = state.signal.take();
        drop(state);
        drop(signal);
    }

    pub(super) fn version(&self) -> u64 {
        self.state().version
    }

    fn replace(&self, listing: Listing) {
        self.change(|state| {
            state.unread = state.read.iter().map(|key| (key.clone(), None)).collect();
            state.unread.extend(listing.into_iter().map(|(key, found)| (key, Some(found))));
            state.version += 1;
        });
    }

    fn record(&self, key: String, found: Option<Found>) {
        self.change(|state| {
            match found {
                None if !state.read.contains(&key) => state.unread.remove(&key),
                found => state.unread.insert(key, found),
            };
            state.version += 1;
        });
    }

    fn end(&self, error: Error) {
        self.change(|state| {
            state.error.get_or_insert(error);
        });
    }

    pub(super) fn take_changes(&self) -> Changes {
        let state = &mut *self.state();
        for (key, found) in &state.unread {
            match found {
                Some(_) => state.read.insert(key.clone()),
                None => state.read.remove(key),
            };
        }
        take(&mut state.unread)
    }

    /// Waits for a version other than `seen`, and returns it.
    pub(super) async fn changed(&self, seen: u64) -> Result<u64, Error> {
        loop {
            let signal = match &mut *self.state() {
                State { version, .. } if *version != seen => return Ok(*version),
                State { error: Some(error), .. } => return Err(error.clone()),
                State { signal, .. } => {
                    let channel = || {
                        let (sender, receiver) = oneshot::channel();
                        (sender, receiver.shared())
                    };
                    signal.get_or_insert_with(channel).1.clone()
                }
            };
            signal.await.ok();
        }
    }
}

/// Writes to a feed, and ends it when the driver drops it.
pub(super) struct Follower {
    pub(super) cluster: Cluster,
    pub(super) bucket: Bucket,
    pub(super) prefix: String,
    pub(super) feed: Feed,
}

impl Follower {
    /// Starts a watch, and replaces the feed's contents with its whole listing at once.
    pub(super) async fn list(&self) -> Result<Events, Error> {
        let mut events = self.cluster.watch_prefix(&self.prefix).bucket(self.bucket.name()).resume().boxed();
        let mut listing = Listing::new();
        loop {
            match events.try_next().await?.ok_or(Error::Closed)? {
                PrefixEvent::Reset => listing.clear(),
                PrefixEvent::State(key, state) => match (text_of(&key), state.found) {
                    (Some(key), Some(found)) => drop(listing.insert(key, found)),
                    (Some(key), None) => drop(listing.remove(&key)),
                    (None, _) => {}
                },
                PrefixEvent::Listed { .. } => break,
            }
        }
        self.feed.replace(listing);
        Ok(events)
    }

    /// Follows the prefix until the node stops. It lists again after an error that may pass.
    pub(super) async fn run(self, events: Events) {
        let mut events = Ok(events);
        loop {
            let error = match events {
                Ok(events) => self.forward(events).await,
                Err(error) => error,
            };
            if !matches!(error, Error::Overloaded { .. } | Error::Timeout { .. } | Error::NoQuorum { .. }) {
                return self.feed.end(error);
            }
            if self.cluster.pause_before_retry().await.is_err() {
                return;
            }
            events = self.list().await;
        }
    }

    async fn forward(&self, mut events: Events) -> Error {
        loop {
            match events.next().await.unwrap_or(Err(Error::Closed)) {
                Ok(PrefixEvent::State(key, state)) => {
                    if let Some(key) = text_of(&key) {
                        self.feed.record(key, state.found);
                    }
                }
                Ok(PrefixEvent::Reset | PrefixEvent::Listed { .. }) => {}
                Err(error) => return error,
            }
        }
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.feed.end(Error::Closed);
    }
}

/// An empty prefix also matches the keys that are not strings.
fn text_of(key: &Key) -> Option<String> {
    Reader::new(key.cbor()).text().ok().map(str::to_owned)
}
