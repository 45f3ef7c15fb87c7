//! `PUT` and `DELETE` with `If-Match`.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Json, Response};
use paxoskv_core::{Cluster, Error, Found, Key, Value};
use serde_json::json;

use super::Deadline;
use super::body::{self, Form};
use super::condition::{IfMatch, tagged};
use super::problem::Problem;
use crate::json::objects;

/// A write that takes effect only if the key has an accepted version.
pub(super) struct Conditional<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) bucket: &'a str,
    pub(super) key: Key,
    /// The key as the client wrote it.
    pub(super) name: &'a str,
    pub(super) condition: IfMatch,
    pub(super) deadline: Deadline,
}

impl Conditional<'_> {
    /// Replaces the value. After a loss it tries again if the condition also accepts the winner's version.
    pub(super) async fn swap(&self, value: Value, form: Form) -> Result<Response, Problem> {
        let lost = |found: &Found| {
            (StatusCode::PRECONDITION_FAILED, body::written(found, false, form)).into_response()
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
            let chosen = swap.timeout(self.deadline.left()).await.map_err(Problem::of_swap)?;
            let chosen = chosen.ok_or_else(|| self.absent())?;
            if chosen.won() {
                return Ok(body::written(chosen.found(), true, form));
            }
            expected = chosen.version();
            if !self.condition.accepts(expected) {
                return Ok(lost(chosen.found()));
            }
        }
    }

    /// Erases the entry, which must also have `generation` if that is given.
    pub(super) async fn erase(&self, generation: Option<u64>) -> Result<Response, Problem> {
        loop {
            let found = self.current().await?;
            let version = found.version();
            if !self.condition.accepts(version) || generation.is_some_and(|only| only != version.generation.0)
            {
                let mut current = objects::found(&found);
                current["erased"] = false.into();
                return Ok(tagged((StatusCode::PRECONDITION_FAILED, Json(current)).into_response(), &found));
            }
            let erase =
                self.cluster.erase(self.key.clone()).bucket(self.bucket).timeout(self.deadline.left());
            let erase = match self.condition {
                IfMatch::Any => erase.only(version.generation),
                IfMatch::OneOf(_) => erase.if_version(version),
            };
            if erase.await.map_err(Problem::of_entry)? {
                return Ok(Json(json!({ "erased": true })).into_response());
            }
        }
    }

    async fn current(&self) -> Result<Found, Problem> {
        let get = self.cluster.get(self.key.clone()).bucket(self.bucket).timeout(self.deadline.left());
        get.await?.ok_or_else(|| self.absent())
    }

    fn absent(&self) -> Problem {
        Problem::new(StatusCode::PRECONDITION_FAILED, "Absent", format!("{} has no value", self.name))
    }
}
