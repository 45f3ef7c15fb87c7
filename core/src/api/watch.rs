//! Watching keys.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::{Stream, StreamExt, stream};

use super::call::{Call, Caller, Target, bucket_method, library_method, unexpected};
use super::found::{Found, State};
use crate::sorted::{Gather, Map};
use crate::types::{Bucket, Error, Generation, Key, KeyId, KeyVersion};
use crate::wire::{Change, Cursor, Op, Outcome, Version};

/// The stream of a call. Boxed to avoid duplicating its code in every caller.
pub(super) type Items<T> = Pin<Box<dyn Stream<Item = Result<T, Error>> + Send>>;

/// A stream of one key's states. Created by [`Cluster::watch`](crate::Cluster::watch).
#[must_use = "a stream does nothing until it is polled"]
pub struct Watch {
    caller: Caller,
    target: Target,
    from: Generation,
    states: Option<Items<State>>,
}

/// The progress of a single-key watch.
struct At {
    call: Call,
    id: KeyId,
    from: Generation,
    /// The last state, with its revision if the entry is mutable.
    known: Option<(Version, Option<u64>)>,
}

impl At {
    /// The first state comes from a linearizable read, and later ones from one seat.
    async fn next(&mut self) -> Result<State, Error> {
        loop {
            let id = self.id.clone();
            let op = match self.known {
                None => Op::Get { id },
                Some((after, None)) => Op::Watch { id, after },
                Some((Version { generation, .. }, Some(revision))) => {
                    Op::WatchRevision { id, after: KeyVersion { generation, revision } }
                }
            };
            let state = self.call.state(op).await?;
            self.known = Some(state.position());
            if state.generation >= self.from {
                return Ok(state);
            }
        }
    }
}

impl Watch {
    pub(super) fn new(caller: Caller, target: Target) -> Self {
        Self { caller, target, from: Generation(0), states: None }
    }

    bucket_method!(target.bucket);
    library_method!(target.bucket);

    /// Skips states whose generation is lower than `generation`.
    pub fn from(mut self, generation: Generation) -> Self {
        self.from = generation;
        self
    }

    fn begin(&self) -> Items<State> {
        let call = self.caller.clone().begin();
        let at = call.key_id(self.target.clone()).map(|id| At { call, id, from: self.from, known: None });
        match at {
            Ok(at) => Box::pin(stream::try_unfold(at, |mut at| async move {
                let next = at.next().await?;
                Ok(Some((next, at)))
            })),
            Err(error) => Box::pin(stream::iter([Err(error)])),
        }
    }
}

impl Stream for Watch {
    type Item = Result<State, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let states = match self.states.take() {
            Some(states) => states,
            None => self.begin(),
        };
        self.states.insert(states).poll_next_unpin(cx)
    }
}

/// A stream of the states of keys with a prefix. Created by [`Cluster::watch_prefix`](crate::Cluster::watch_prefix).
#[must_use = "a stream does nothing until it is polled"]
pub struct WatchPrefix {
    caller: Caller,
    bucket: Result<Bucket, Error>,
    prefix: String,
    with_vacant: bool,
    states: Option<Items<(Key, State)>>,
}

impl WatchPrefix {
    pub(super) fn new(caller: Caller, prefix: &str) -> Self {
        let (bucket, prefix) = (Ok(Bucket::default()), prefix.to_owned());
        Self { caller, bucket, prefix, with_vacant: false, states: None }
    }

    bucket_method!(bucket);
    library_method!(bucket);

    /// Includes keys that have become vacant in the initial listing, so that a returning watcher learns what ended
    /// while it was away.
    pub fn with_vacant(mut self) -> Self {
        self.with_vacant = true;
        self
    }

    fn begin(&self) -> Items<(Key, State)> {
        let bucket = match self.bucket.clone() {
            Ok(bucket) => bucket,
            Err(error) => return Box::pin(stream::iter([Err(error)])),
        };
        let following = Following {
            call: self.caller.clone().begin(),
            bucket,
            prefix: self.prefix.clone(),
            after: None,
            page: Vec::new().into_iter(),
            known: Map::new(),
            list: 0,
            is_listing: false,
            missing: Vec::new(),
            with_vacant: self.with_vacant,
            beginning: !self.with_vacant,
            more: true,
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
        let states = match self.states.take() {
            Some(states) => states,
            None => self.begin(),
        };
        self.states.insert(states).poll_next_unpin(cx)
    }
}

/// The maximum number of missing keys to read between two requests for changes.
const AT_A_TIME: usize = 64;

/// The progress of a prefix watch.
struct Following {
    call: Call,
    bucket: Bucket,
    prefix: String,
    after: Option<Cursor>,
    page: std::vec::IntoIter<Change>,
    /// Filters out duplicate and stale states after a switch to another seat.
    known: Map<Key, Reported>,
    /// The number of full listings started. `is_listing` is set while the latest is in progress.
    list: u32,
    is_listing: bool,
    /// Keys that had values but are absent from the latest listing. They may be vacant and compacted.
    missing: Vec<Key>,
    with_vacant: bool,
    /// Whether the initial listing, which reports only values, is still in progress.
    beginning: bool,
    more: bool,
}

/// The latest state of one key.
#[derive(Default)]
struct Reported {
    version: Version,
    revision: Option<u64>,
    /// The last listing that included the key.
    list: u32,
}

impl Following {
    /// Records a key's state, and returns it if it should be reported.
    fn take_in(&mut self, key: Key, state: State) -> Option<(Key, State)> {
        let (version, revision) = state.position();
        let known = self.known.entry(key.clone()).or_default();
        let (before, is_new) = (known.version, known.list == 0);
        known.list = self.list;
        if (version, revision) <= (before, known.revision) && !is_new {
            return None;
        }
        (known.version, known.revision) = (version, revision);
        // A listing repeats keys that were already vacant, with a higher generation after a compaction.
        if self.is_listing && !self.with_vacant && !version.valued && !before.valued {
            return None;
        }
        // The initial listing omits the end of an entry that was never reported.
        (!self.beginning || version.valued || before.valued).then_some((key, state))
    }

    async fn next(&mut self) -> Result<(Key, State), Error> {
        loop {
            while let Some(Change { key, generation, entry }) = self.page.next() {
                let found = entry.map(|entry| Found::new(key.clone(), entry, generation));
                if let Some(news) = self.take_in(key, State { generation, found }) {
                    return Ok(news);
                }
            }
            if !self.more && std::mem::take(&mut self.is_listing) {
                let is_missing = |known: &&Reported| known.version.valued && known.list != self.list;
                let all = self.known.iter().filter(|(_, known)| is_missing(known));
                self.missing = all.map(|(key, _)| key.clone()).gather();
            }
            // Read only a few at a time: a seat that is catching up will soon report the rest itself.
            for _ in 0..AT_A_TIME {
                let Some(key) = self.missing.pop() else { break };
                if self.known.get(&key).is_some_and(|known| known.list == self.list) {
                    continue;
                }
                let id = KeyId::new(self.bucket.clone(), key.clone());
                let state = self.call.state(Op::Get { id }).await?;
                if let Some(news) = self.take_in(key, state) {
                    return Ok(news);
                }
            }
            self.beginning &= self.more;
            let (bucket, prefix, after) = (self.bucket.clone(), self.prefix.clone(), self.after);
            match self.call.run(Op::Changes { bucket, prefix, after }).await? {
                Outcome::Changes { cursor, items, more } => {
                    let goes_on = |after: Cursor| {
                        after.incarnation == cursor.incarnation && after.number <= cursor.number
                    };
                    if !after.is_some_and(goes_on) {
                        (self.is_listing, self.list) = (true, self.list + 1);
                    }
                    self.after = Some(cursor);
                    self.page = items.into_iter();
                    self.more = more;
                }
                other => return Err(unexpected(&other)),
            }
        }
    }
}
