//! Erases.

use std::future::IntoFuture;

use futures::TryFutureExt;

use super::sliding::free_session;
use crate::api::call::{BoxFuture, Caller, Target, Try, bucket_method, timeout_method, unexpected};
use crate::api::found::Found;
use crate::types::{Error, Generation, KeyVersion, Lease};
use crate::wire::{Op, Outcome};

/// An erase and its options. Created by [`Cluster::erase`](crate::Cluster::erase).
#[must_use = "an erase does nothing until it is awaited"]
pub struct Erase {
    pub(in crate::api) caller: Caller,
    pub(in crate::api) target: Target,
    pub(in crate::api) generation: Option<Generation>,
    pub(in crate::api) revision: Option<u64>,
    pub(in crate::api) identified: Option<Try<Self, bool>>,
}

impl Erase {
    timeout_method!(caller);
    bucket_method!(target.bucket);

    /// Erases the entry only if it has this generation, and otherwise resolves to `false`.
    ///
    /// Of all conditional erases of an entry, only one resolves to `true`. It is safe to retry one whose outcome is
    /// unknown.
    pub fn only(mut self, generation: Generation) -> Self {
        self.generation = Some(generation);
        self
    }

    /// Like [`only`](Self::only), but the entry must also have this revision. Either the erase or a swap of that
    /// version wins, never both.
    pub fn if_version(mut self, version: KeyVersion) -> Self {
        self.revision = Some(version.revision);
        self.only(version.generation)
    }

    /// Reads the entry, then ends it. Only the second step is retried, because retrying both could erase a newer entry.
    async fn run(self) -> Result<bool, Error> {
        let call = self.caller.begin();
        let id = call.key_id(self.target)?;
        let is_meant = |found: &Found| {
            self.generation.is_none_or(|only| found.generation() == only)
                && self.revision.is_none_or(|only| found.version().revision == only)
        };
        let mut current = call.state(Op::Get { id: id.clone() }).await?.found;
        while let Some(found) = current.filter(is_meant) {
            let latch = latch_of(&found)?;
            let outcome = match self.generation {
                None => call.run(Op::End { lease: latch }).await,
                Some(_) => call.replace(id.clone(), found.version(), None).await,
            };
            current = match outcome? {
                Outcome::Ended {} => {
                    free_session(&call, &found).await;
                    return Ok(true);
                }
                Outcome::Value { entry, generation, .. } => Some(Found::new(id.to_key(), entry, generation)),
                Outcome::Absent { .. } => None,
                other => return Err(unexpected(&other)),
            };
        }
        Ok(false)
    }
}

impl IntoFuture for Erase {
    type Output = Result<bool, Error>;
    type IntoFuture = BoxFuture<bool>;
    fn into_future(mut self) -> Self::IntoFuture {
        let naming = self.target.naming();
        match self.identified.take() {
            Some(attempt) => Box::pin((attempt.run)(self, attempt).map_err(naming)),
            None => Box::pin(self.run().map_err(naming)),
        }
    }
}

/// The latch whose end erases an entry.
pub(in crate::api) fn latch_of(found: &Found) -> Result<Lease, Error> {
    match found.entry().is_erasable() {
        true => Ok(Lease::own_latch(found.entry().request)),
        false => Err(Error::invalid("this entry is not erasable: it was put without the erasable option")),
    }
}
