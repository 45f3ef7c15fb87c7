//! Gets and owner lookups.

use std::future::{IntoFuture, ready};

use futures::TryFutureExt;

use crate::api::call::{
    BoxFuture, Caller, Target, bucket_method, due_method, library_method, timeout_method,
};
use crate::api::found::Found;
use crate::types::{Error, KeyId, SessionId};
use crate::wire::{Op, Version};

/// A get and its options. Created by [`Cluster::get`](crate::Cluster::get).
#[must_use = "a get does nothing until it is awaited"]
pub struct Get {
    pub(in crate::api) caller: Caller,
    pub(in crate::api) target: Target,
    local: bool,
    wait: bool,
}

impl Get {
    pub(in crate::api) fn new(caller: Caller, target: Target) -> Self {
        Self { caller, target, local: false, wait: false }
    }

    timeout_method!(caller);
    due_method!(caller);
    bucket_method!(target.bucket);
    library_method!(target.bucket);

    /// Reads what one seat has learned, without consulting a quorum. An observer still has to ask a seat.
    ///
    /// The result can be stale: a key reported as vacant may have a value, and a returned entry may already have ended.
    pub fn local(mut self) -> Self {
        self.local = true;
        self
    }

    /// If the key is vacant, waits until it has a value. The node's default timeout does not apply.
    pub fn wait(self) -> Self {
        Self { caller: self.caller.waiting(), wait: true, ..self }
    }

    /// Resolves to an entry, possibly outdated, that an update can try to replace without a read. For JavaScript and
    /// HTTP, whose updates run outside this crate.
    #[doc(hidden)]
    pub fn guess(self) -> BoxFuture<Option<Found>> {
        Box::pin(async move {
            let call = self.caller.begin();
            call.guess(&call.key_id(self.target)?).await
        })
    }

    /// The fast path for a cached permanent value, which skips setting up a call.
    fn known(&self) -> Option<Found> {
        let Target { bucket: Ok(bucket), key: Ok(key) } = &self.target else { return None };
        let shared = &self.caller.cluster.shared;
        let known = |id: &[u8]| shared.known.entry(id);
        let (generation, entry) = KeyId::with_bytes(bucket.name(), key.cbor(), known)?;
        (!shared.commands.is_closed()).then(|| Found::new(key.clone(), entry, generation))
    }

    async fn run(self) -> Result<Option<Found>, Error> {
        let call = self.caller.begin();
        let id = call.key_id(self.target)?;
        loop {
            let id = id.clone();
            let op = if self.local { Op::Peek { id: id.clone() } } else { Op::Get { id: id.clone() } };
            let state = call.state(op).await?;
            if state.found.is_some() || !self.wait {
                return Ok(state.found);
            }
            // The watch only signals a change at one seat. The next iteration reads the key again.
            let after = Version { generation: state.generation, valued: false };
            call.state(Op::Watch { id, after }).await?;
        }
    }
}

impl IntoFuture for Get {
    type Output = Result<Option<Found>, Error>;
    type IntoFuture = BoxFuture<Option<Found>>;
    fn into_future(self) -> Self::IntoFuture {
        match self.known() {
            Some(found) => Box::pin(ready(Ok(Some(found)))),
            None => {
                let naming = self.target.naming();
                Box::pin(self.run().map_err(naming))
            }
        }
    }
}

/// A lookup of a key's session. Created by [`Cluster::owner`](crate::Cluster::owner).
#[must_use = "this does nothing until it is awaited"]
pub struct Owner {
    pub(in crate::api) caller: Caller,
    pub(in crate::api) target: Target,
}

impl Owner {
    timeout_method!(caller);
    bucket_method!(target.bucket);
}

impl IntoFuture for Owner {
    type Output = Result<Option<SessionId>, Error>;
    type IntoFuture = BoxFuture<Option<SessionId>>;
    fn into_future(self) -> Self::IntoFuture {
        let get = Get::new(self.caller, self.target);
        Box::pin(async move { Ok(get.await?.and_then(|found| found.owner())) })
    }
}
