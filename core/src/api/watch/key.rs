//! Watching one key.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::{Stream, StreamExt, stream};

use crate::api::call::{Call, Caller, Target, bucket_method, library_method};
use crate::api::found::{Found, State};
use crate::types::{Error, Generation, KeyId, KeyVersion, Lease};
use crate::wire::{Op, Version};

/// The stream of a call. Boxed to avoid duplicating its code in every caller.
pub(in crate::api) type Items<T> = Pin<Box<dyn Stream<Item = Result<T, Error>> + Send>>;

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
    fn request(&self) -> Op {
        let id = self.id.clone();
        match self.known {
            None => Op::Get { id },
            Some((after, None)) => Op::Watch { id, after },
            Some((Version { generation, .. }, Some(revision))) => {
                Op::WatchRevision { id, after: KeyVersion { generation, revision } }
            }
        }
    }

    /// A read or a deadline cannot be shared. Nor can an error, which may be older than this watcher's request.
    async fn shared_state(&self) -> Result<State, Error> {
        if let Some(known) = self.known.filter(|_| self.call.due.at().is_none()) {
            let shared = self.call.cluster.shared.watches.join((self.id.clone(), known), || {
                let (call, op) = (self.call.clone(), self.request());
                Box::pin(async move { call.state(op).await.ok() })
            });
            if let Some(state) = shared.await {
                return Ok(state);
            }
        }
        // Boxed, because each watcher moves this future for each change.
        Box::pin(self.call.state(self.request())).await
    }

    async fn next(&mut self) -> Result<State, Error> {
        loop {
            let state = self.shared_state().await?;
            self.known = Some(state.position());
            if state.generation >= self.from {
                return Ok(state);
            }
        }
    }
}

impl Call {
    /// Waits for a later state of a key than `known`. It needs no read first.
    pub(crate) async fn state_after(&self, id: KeyId, known: &Found) -> Result<State, Error> {
        let known = Some((Version { generation: known.generation(), valued: true }, known.revision()));
        At { call: self.clone(), id, from: Generation(0), known }.next().await
    }

    /// Like `ended`, but the node's calls without a deadline share one request.
    pub(crate) async fn ended_shared(&self, lease: &Lease) -> Result<(), Error> {
        let known = Some((Version::default(), None));
        At { call: self.clone(), id: lease.end(), from: Generation(0), known }.next().await.map(drop)
    }
}

impl Watch {
    pub(in crate::api) fn new(caller: Caller, target: Target) -> Self {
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
