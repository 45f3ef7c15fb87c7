//! Erases.

use std::future::IntoFuture;

use super::call::{BoxFuture, Caller, Target, bucket_method, timeout_method, unexpected};
use super::found::{Found, State};
use super::lanes::Try;
use crate::types::{Effect, Error, Generation, KeyVersion, Lease, SwapId};
use crate::wire::{Op, Outcome};

/// An erase and its options. Created by [`Cluster::erase`](crate::Cluster::erase).
#[must_use = "an erase does nothing until it is awaited"]
pub struct Erase {
    pub(super) caller: Caller,
    pub(super) target: Target,
    pub(super) generation: Option<Generation>,
    pub(super) revision: Option<u64>,
    pub(super) given: Option<Try>,
}

impl Erase {
    timeout_method!(caller);
    bucket_method!(target.bucket);

    /// Erases the entry only if it has this generation, and otherwise resolves to `false`.
    ///
    /// Of all conditional erases of an entry, only one resolves to `true`, provided that all seats support
    /// [swaps](crate::Cluster::swap). It is safe to retry one whose outcome is unknown.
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

    /// Gives an erase [of one version](Self::if_version) an ID, like [`Swap::id`](crate::Swap::id).
    pub fn id(mut self, id: SwapId) -> Self {
        self.given = Some(Try { id, is_retry: false });
        self
    }

    /// Repeats the erase that had this [ID](Self::id), like [`Swap::retry_of`](crate::Swap::retry_of).
    pub fn retry_of(mut self, id: SwapId) -> Self {
        self.given = Some(Try { id, is_retry: true });
        self
    }

    /// Reads the entry, then ends it. Only the second step is retried, because retrying both could erase a newer entry.
    async fn run(self) -> Result<bool, Error> {
        let call = self.caller.begin();
        let id = call.key_id(self.target)?;
        let is_meant = |found: &Found| {
            self.generation.is_none_or(|only| found.generation() == only)
                && self.revision.is_none_or(|only| found.version().revision == only)
        };
        let State { generation, found: mut current } = call.state(Op::Get { id: id.clone() }).await?;
        // Receipts make an erase's result exact even after its generation, so it costs nothing to assume a duplicate.
        let again = self.given.map(Try::again);
        if let Some(given) = self.given {
            let expected = self
                .generation
                .zip(self.revision)
                .ok_or_else(|| Error::invalid("an erase with an ID needs a version"))?;
            let expected = KeyVersion { generation: expected.0, revision: expected.1 };
            if generation > expected.generation {
                return match call.replace(id, expected, None, again).await {
                    Err(Error::Unsupported { .. }) if !given.is_retry => Ok(false),
                    // Without swaps there are no receipts.
                    Err(Error::Unsupported { .. }) => Err(Error::LeaseEnded),
                    outcome => Ok(matches!(outcome?, Outcome::Ended {})),
                };
            }
            if given.is_retry && current.as_ref().is_none_or(|found| found.version() < expected) {
                // The first try could still win, once the key reaches that version.
                return Err(Error::Timeout { effect: Effect::Unknown });
            }
        }
        while let Some(found) = current.filter(is_meant) {
            if !found.entry().is_erasable() {
                return Err(Error::invalid(
                    "this entry is not erasable: it was put without the erasable option",
                ));
            }
            let latch = Lease::own_latch(found.entry().request);
            if self.generation.is_none() {
                return call.end(latch).await.map(|()| true);
            }
            current = match call.replace(id.clone(), found.version(), None, again).await {
                Ok(Outcome::Ended {}) => return Ok(true),
                Ok(Outcome::Value { entry, generation, .. }) => Some(Found::new(entry, generation)),
                Ok(Outcome::Absent { .. }) => None,
                Ok(other) => return Err(unexpected(&other)),
                Err(Error::Unsupported { .. }) if found.revision().is_none() => {
                    return call.end(latch).await.map(|()| true);
                }
                Err(error) => return Err(error),
            };
        }
        Ok(false)
    }
}

impl IntoFuture for Erase {
    type Output = Result<bool, Error>;
    type IntoFuture = BoxFuture<bool>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}
