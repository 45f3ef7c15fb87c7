//! Watching many keys.
// See `docs/internals/protocol.md#prefix-watches`.

use std::collections::BTreeMap;
use std::mem::take;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::{Stream, StreamExt, stream};

use super::key::Items;
use crate::api::call::{Call, Caller, bucket_method, unexpected};
use crate::api::found::{Found, State};
use crate::sorted::Gather;
use crate::types::{Bucket, Error, Key, KeyId};
use crate::wire::{Change, Cursor, Op, Outcome, Version};

/// A watch forgets its vacant keys once the number of its keys has doubled, and grown by this many.
const FORGET_AFTER: usize = 256;

/// A stream of the states of keys with a prefix. Created by [`Cluster::watch_prefix`](crate::Cluster::watch_prefix).
#[must_use = "a stream does nothing until it is polled"]
pub struct WatchPrefix {
    caller: Caller,
    bucket: Result<Bucket, Error>,
    prefix: String,
    with_vacant: bool,
    events: Option<Items<PrefixEvent>>,
}

/// An item of a [resumed](WatchPrefix::resume) prefix watch.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PrefixEvent {
    /// The whole current state follows, and replaces what earlier watches have reported.
    Reset,
    /// A key's state.
    State(Key, State),
    /// The whole state has been reported, so all other keys are vacant. Changes follow.
    Listed {
        /// Always true.
        exact: bool,
    },
}

impl WatchPrefix {
    pub(in crate::api) fn new(caller: Caller, prefix: &str) -> Self {
        let (bucket, prefix) = (Ok(Bucket::default()), prefix.to_owned());
        Self { caller, bucket, prefix, with_vacant: false, events: None }
    }

    bucket_method!(bucket);

    /// Includes keys that have become vacant in the initial listing, unless they were compacted. A returning watcher
    /// needs [`resume`](Self::resume).
    pub fn with_vacant(mut self) -> Self {
        self.with_vacant = true;
        self
    }

    /// Takes over from an earlier watch, such as one of another node or process, whose results the caller has kept.
    ///
    /// The stream yields [`Reset`](PrefixEvent::Reset), the whole state, [`Listed`](PrefixEvent::Listed), and changes.
    /// No state is older than one that any watch or read of this cluster had returned when the stream was first polled.
    /// Waiting for an item is cancel-safe.
    ///
    /// ```no_run
    /// # use std::collections::HashMap;
    /// # use futures::TryStreamExt;
    /// # use paxoskv_core::{Cluster, Error, Found, Key, PrefixEvent};
    /// # async fn example(cluster: Cluster, mut cache: HashMap<Key, Found>) -> Result<(), Error> {
    /// let mut events = cluster.watch_prefix("config/").resume();
    /// while let Some(event) = events.try_next().await? {
    ///     match event {
    ///         PrefixEvent::Reset => cache.clear(),
    ///         PrefixEvent::State(key, state) => match state.found {
    ///             Some(found) => drop(cache.insert(key, found)),
    ///             None => drop(cache.remove(&key)),
    ///         },
    ///         PrefixEvent::Listed { .. } => println!("the cache is complete"),
    ///         _ => {}
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn resume(self) -> impl Stream<Item = Result<PrefixEvent, Error>> + Send + Unpin + 'static {
        self.begin(true)
    }

    fn begin(&self, is_resetting: bool) -> Items<PrefixEvent> {
        let bucket = match self.bucket.clone() {
            Ok(bucket) => bucket,
            Err(error) => return Box::pin(stream::iter([Err(error)])),
        };
        let following = Following {
            call: self.caller.clone().begin(),
            bucket,
            prefix: self.prefix.clone(),
            with_vacant: self.with_vacant,
            after: Cursor::UNKNOWN,
            page: Vec::new().into_iter(),
            more: true,
            known: BTreeMap::new(),
            forget_at: FORGET_AFTER,
            list: 0,
            is_listing: false,
            is_resetting,
            unsure: Vec::new(),
        };
        Box::pin(stream::try_unfold(following, |mut following| async move {
            let next = following.next().await?;
            Ok(Some((next, following)))
        }))
    }
}

impl Stream for WatchPrefix {
    type Item = Result<(Key, State), Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let events = self.events.take().unwrap_or_else(|| self.begin(false));
        Poll::Ready(match ready!(self.events.insert(events).poll_next_unpin(cx)?) {
            Some(PrefixEvent::State(key, state)) => Some(Ok((key, state))),
            // Only a resumed watch has other events.
            _ => None,
        })
    }
}

/// The progress of a prefix watch.
struct Following {
    call: Call,
    bucket: Bucket,
    prefix: String,
    with_vacant: bool,
    /// At first it is unknown to every seat, which therefore syncs with a quorum before it lists.
    after: Cursor,
    page: std::vec::IntoIter<Change>,
    more: bool,
    /// All keys with values, and some vacant ones. Filters out duplicate and stale states.
    known: BTreeMap<Key, Reported>,
    /// The size of `known` at which its vacant keys are forgotten.
    forget_at: usize,
    /// The number of full listings started. `is_listing` is set while the latest is in progress.
    list: u32,
    is_listing: bool,
    /// Whether [`PrefixEvent::Listed`] is still to come.
    is_resetting: bool,
    /// The keys to read from a quorum.
    unsure: Vec<Key>,
}

/// The latest state of one key.
#[derive(Default)]
struct Reported {
    version: Version,
    revision: Option<u64>,
    /// The last listing that included the key.
    list: u32,
    /// The last listing from which it was missing. It was read from a quorum then, and can be ahead of that seat.
    missed: u32,
}

impl Following {
    /// Records a key's state, and returns it if it should be reported.
    fn take_in(&mut self, key: Key, state: State) -> Option<PrefixEvent> {
        let (version, revision) = state.position();
        let known = self.known.entry(key.clone()).or_default();
        let (before, is_new) = (known.version, known.list == 0);
        known.list = self.list;
        if (version, revision) <= (before, known.revision) && !is_new {
            return None;
        }
        (known.version, known.revision) = (version, revision);
        // A listing repeats keys that were already vacant, with a higher generation after a compaction.
        let is_news = version.valued || before.valued || self.with_vacant || !self.is_listing;
        is_news.then_some(PrefixEvent::State(key, state))
    }

    async fn next(&mut self) -> Result<PrefixEvent, Error> {
        loop {
            let event = if let Some(key) = self.unsure.pop() {
                let id = KeyId::new(self.bucket.clone(), key.clone());
                let mut state = self.call.state(Op::Get { id }).await?;
                // A synced seat reports a later entry itself. It would not report the end of one that it never learns.
                state.found = None;
                self.take_in(key, state)
            } else if let Some(Change { key, generation, entry }) = self.page.next() {
                let found = entry.map(|entry| Found::new(key.clone(), entry, generation));
                self.take_in(key, State { generation, found })
            } else if !self.more && take(&mut self.is_listing) {
                self.find_missing();
                None
            } else if !self.more && take(&mut self.is_resetting) {
                Some(PrefixEvent::Listed { exact: true })
            } else {
                let (bucket, prefix, after) = (self.bucket.clone(), self.prefix.clone(), Some(self.after));
                match self.call.run(Op::Changes { bucket, prefix, after }).await? {
                    Outcome::Changes { cursor, items, more } => self.apply_page(cursor, items, more)?,
                    other => return Err(unexpected(&other)),
                }
            };
            if let Some(event) = event {
                return Ok(event);
            }
        }
    }

    /// Finds the keys that had values but were not in the listing. They may be vacant and compacted.
    fn find_missing(&mut self) {
        let list = self.list;
        let missing = self.known.iter_mut().filter(|(_, known)| known.version.valued && known.list != list);
        let keys = missing.map(|(key, known)| {
            known.missed = list;
            key.clone()
        });
        self.unsure = keys.gather();
    }

    fn apply_page(
        &mut self,
        cursor: Cursor,
        items: Vec<Change>,
        more: bool,
    ) -> Result<Option<PrefixEvent>, Error> {
        if self.known.len() >= self.forget_at {
            self.known.retain(|_, known| known.version.valued || known.missed == self.list);
            self.forget_at = 2 * self.known.len() + FORGET_AFTER;
        }
        let is_continued = self.after.incarnation == cursor.incarnation && self.after.number <= cursor.number;
        (self.page, self.more, self.after) = (items.into_iter(), more, cursor);
        if is_continued {
            return Ok(None);
        }
        (self.is_listing, self.list) = (true, self.list + 1);
        Ok((self.is_resetting && self.list == 1).then_some(PrefixEvent::Reset))
    }
}
