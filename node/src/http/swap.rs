//! `PUT` and `DELETE` with `If-Match`.

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Json, Response};
use paxoskv_core::{Cluster, Error, Found, Key, KeyVersion, Value};

use super::Deadline;
use super::body;
use super::condition::{Attempt, IfMatch, tagged};
use super::problem::Problem;
use crate::json::ordered::{object, objects};

/// A write that takes effect only if the key has an accepted version.
pub(super) struct Conditional<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) bucket: &'a str,
    pub(super) key: Key,
    /// The key as the client wrote it.
    pub(super) name: &'a str,
    pub(super) condition: IfMatch,
    pub(super) attempt: Attempt,
    pub(super) deadline: Deadline,
}

impl Conditional<'_> {
    /// Replaces the value. After a loss it tries again if the condition also accepts the winner's version.
    pub(super) async fn swap(&self, value: Value, request: &HeaderMap) -> Result<Response, Problem> {
        let lost = |found: &Found| {
            (StatusCode::PRECONDITION_FAILED, body::written(found, false, request)).into_response()
        };
        let mut expected = match self.condition.only() {
            Some(version) => version,
            None => match self.current().await? {
                found if found.revision().is_none() => return Err(Error::WriteOnce.into()),
                found if self.condition.accepts(found.version()) => found.version(),
                found => return Ok(lost(&found)),
            },
        };
        loop {
            let swap = self.cluster.swap(self.key.clone(), expected, value.clone()).bucket(self.bucket);
            let swap = match self.attempt {
                Attempt::Unidentified => swap,
                Attempt::First(id) => swap.id(id),
                Attempt::Retry(id) => swap.retry_of(id),
            };
            let chosen = swap.timeout(self.deadline.left()).await.map_err(Problem::of_swap)?;
            let chosen = chosen.ok_or_else(|| self.absent())?;
            if chosen.won() {
                return Ok(body::written(chosen.found(), true, request));
            }
            expected = chosen.version();
            if self.attempt != Attempt::Unidentified || !self.condition.accepts(expected) {
                return Ok(lost(chosen.found()));
            }
        }
    }

    /// Erases the entry, which must also have `generation` if that is given.
    pub(super) async fn erase(&self, generation: Option<u64>) -> Result<Response, Problem> {
        let accepts = |version: KeyVersion| {
            self.condition.accepts(version) && generation.is_none_or(|only| only == version.generation.0)
        };
        let erased = || Json(object!({ "erased": true })).into_response();
        // A read would not tell whether an earlier attempt is what erased the entry.
        if let Some(version) = self.condition.only().filter(|_| self.attempt != Attempt::Unidentified) {
            let has_won = accepts(version) && self.erase_version(version).await?;
            return Ok(if has_won { erased() } else { kept(&self.current().await?) });
        }
        loop {
            let found = self.current().await?;
            if !accepts(found.version()) {
                return Ok(kept(&found));
            }
            if self.erase_version(found.version()).await? {
                return Ok(erased());
            }
        }
    }

    async fn erase_version(&self, version: KeyVersion) -> Result<bool, Problem> {
        let erase = self.cluster.erase(self.key.clone()).bucket(self.bucket).timeout(self.deadline.left());
        let erase = match self.attempt {
            _ if self.condition == IfMatch::Any => erase.only(version.generation),
            Attempt::Unidentified => erase.if_version(version),
            Attempt::First(id) => erase.if_version(version).id(id),
            Attempt::Retry(id) => erase.if_version(version).retry_of(id),
        };
        erase.await.map_err(Problem::of_entry)
    }

    async fn current(&self) -> Result<Found, Problem> {
        let get = self.cluster.get(self.key.clone()).bucket(self.bucket).timeout(self.deadline.left());
        get.await?.ok_or_else(|| self.absent())
    }

    fn absent(&self) -> Problem {
        Problem::new(StatusCode::PRECONDITION_FAILED, "Absent", format!("{} has no value", self.name))
    }
}

/// The response to an erase that lost.
fn kept(found: &Found) -> Response {
    let mut current = objects::found(found);
    current["erased"] = false.into();
    tagged((StatusCode::PRECONDITION_FAILED, Json(current)).into_response(), found)
}
