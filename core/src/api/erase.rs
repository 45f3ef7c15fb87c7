//! Erases.

use std::future::IntoFuture;

use super::call::{BoxFuture, Call, Caller, Target, bucket_method, timeout_method};
use super::get::Get;
use crate::types::{Error, Generation, Lease};

/// An erase and its options. Created by [`Cluster::erase`](crate::Cluster::erase).
#[must_use = "an erase does nothing until it is awaited"]
pub struct Erase {
    pub(super) caller: Caller,
    pub(super) target: Target,
    pub(super) generation: Option<Generation>,
}

impl Erase {
    timeout_method!(caller);
    bucket_method!(target.bucket);

    /// Erases the entry only if it has this generation, and otherwise resolves to `false`.
    ///
    /// This makes it safe to retry an erase whose outcome is unknown.
    pub fn only(mut self, generation: Generation) -> Self {
        self.generation = Some(generation);
        self
    }

    /// Reads the entry, then ends its latch. Only the second step is retried, with the same latch, because retrying
    /// both could erase a newer entry.
    async fn run(self) -> Result<bool, Error> {
        let call: Call = self.caller.clone().begin();
        let get = Get::new(self.caller, self.target).due(call.due);
        let found = get.await?.filter(|found| self.generation.is_none_or(|only| found.generation() == only));
        let Some(found) = found else { return Ok(false) };
        // Only the entry's own latch: one inherited from a parent key or bucket would end other entries too.
        let latch = Lease::own_latch(found.entry().request);
        if !found.leases().contains(&latch) {
            return Err(Error::invalid("this entry is not erasable: it was put without the erasable option"));
        }
        call.end(latch).await.map(|()| true)
    }
}

impl IntoFuture for Erase {
    type Output = Result<bool, Error>;
    type IntoFuture = BoxFuture<bool>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}
