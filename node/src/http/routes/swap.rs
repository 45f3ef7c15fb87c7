//! `PUT` and `DELETE` with preconditions.

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Json, Response};
use paxoskv_core::{Error, Found, Key, KeyVersion, Value};

use super::ttl::KeyTtl;
use crate::http::headers::condition::{Attempt, Condition};
use crate::http::problem::Problem;
use crate::http::{Deadline, Shared, body};
use crate::json::ordered::object;

/// A write that takes effect only if the key has an accepted version.
pub(super) struct Conditional<'a> {
    pub(super) served: &'a Shared,
    pub(super) bucket: &'a str,
    pub(super) key: Key,
    /// The key as the client wrote it.
    pub(super) name: &'a str,
    pub(super) condition: Condition,
    pub(super) attempt: Attempt,
    pub(super) deadline: Deadline,
}

impl Conditional<'_> {
    /// Replaces the value. After a loss it tries again if the condition also accepts the winner's version.
    pub(super) async fn swap(
        &self,
        value: Value,
        ttl: KeyTtl,
        request: &HeaderMap,
    ) -> Result<Response, Problem> {
        let expected = match self.condition.only().filter(|_| self.condition.never.is_none()) {
            Some(version) => version,
            None => match self.current().await? {
                found if found.revision().is_none() => return Err(Error::WriteOnce.into()),
                found if self.condition.accepts(found.version()) => found.version(),
                found => return Ok(self.lost(&found, request).await),
            },
        };
        self.swap_from(expected, &value, ttl, request).await?.ok_or_else(|| self.absent())
    }

    /// Creates a mutable key, or replaces any version that `If-None-Match` does not name.
    pub(super) async fn set(
        &self,
        value: Value,
        ttl: KeyTtl,
        request: &HeaderMap,
    ) -> Result<Response, Problem> {
        loop {
            let put = self.served.cluster.put(self.key.clone(), value.clone()).bucket(self.bucket).mutable();
            let chosen = ttl.put(put).timeout(self.deadline.left()).await.map_err(Problem::of_change)?;
            if chosen.won() {
                return Ok(body::written(&self.served.texts, chosen.found(), true, request).await);
            }
            if !self.condition.accepts(chosen.version()) {
                return Ok(self.lost(chosen.found(), request).await);
            }
            if let Some(response) = self.swap_from(chosen.version(), &value, ttl, request).await? {
                return Ok(response);
            }
        }
    }

    /// Returns `None` if the key is vacant.
    async fn swap_from(
        &self,
        mut expected: KeyVersion,
        value: &Value,
        ttl: KeyTtl,
        request: &HeaderMap,
    ) -> Result<Option<Response>, Problem> {
        loop {
            let swap =
                self.served.cluster.swap(self.key.clone(), expected, value.clone()).bucket(self.bucket);
            let swap = match self.attempt {
                Attempt::Unidentified => swap,
                Attempt::First(id) => swap.id(id),
                Attempt::Retry(id) => swap.retry(id),
            };
            let chosen = ttl
                .swap(swap)
                .timeout(self.deadline.left())
                .await
                .map_err(|error| ttl.problem_of_swap(error))?;
            let Some(chosen) = chosen else { return Ok(None) };
            if chosen.won() {
                return Ok(Some(body::written(&self.served.texts, chosen.found(), true, request).await));
            }
            expected = chosen.version();
            if self.attempt != Attempt::Unidentified || !self.condition.accepts(expected) {
                return Ok(Some(self.lost(chosen.found(), request).await));
            }
        }
    }

    pub(super) async fn erase(&self) -> Result<Response, Problem> {
        let accepts = |version| self.condition.accepts(version);
        let erased = || Json(object!({ "erased": true })).into_response();
        // A read would not tell whether an earlier attempt is what erased the entry.
        if let Some(version) = self.condition.only().filter(|_| self.attempt != Attempt::Unidentified) {
            let has_won = accepts(version) && self.erase_version(version).await?;
            return Ok(if has_won { erased() } else { self.kept(&self.current().await?).await });
        }
        loop {
            let found = self.current().await?;
            if !accepts(found.version()) {
                return Ok(self.kept(&found).await);
            }
            if self.erase_version(found.version()).await? {
                return Ok(erased());
            }
        }
    }

    async fn erase_version(&self, version: KeyVersion) -> Result<bool, Problem> {
        let erase =
            self.served.cluster.erase(self.key.clone()).bucket(self.bucket).timeout(self.deadline.left());
        let erase = match self.attempt {
            _ if self.condition.ignores_revisions() => erase.only(version.generation),
            Attempt::Unidentified => erase.if_version(version),
            Attempt::First(id) => erase.if_version(version).id(id),
            Attempt::Retry(id) => erase.if_version(version).retry(id),
        };
        erase.await.map_err(Problem::of_entry)
    }

    async fn current(&self) -> Result<Found, Problem> {
        let get = self.served.cluster.get(self.key.clone()).bucket(self.bucket).timeout(self.deadline.left());
        get.await?.ok_or_else(|| self.absent())
    }

    async fn lost(&self, found: &Found, request: &HeaderMap) -> Response {
        body::lost(&self.served.texts, found, self.condition.never, request).await
    }

    async fn kept(&self, found: &Found) -> Response {
        body::unchanged(found, "erased", self.condition.never).await
    }

    fn absent(&self) -> Problem {
        let status = if self.condition.needs_value() {
            StatusCode::PRECONDITION_FAILED
        } else {
            StatusCode::NOT_FOUND
        };
        let never = self.condition.never.map(|why| format!(", and {why}")).unwrap_or_default();
        Problem::new(status, "Absent", format!("{} has no value{never}", self.name))
    }
}
