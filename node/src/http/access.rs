//! Authentication and authorisation.
//!
//! A cluster without a secret listens only on loopback, and permits every request. With a secret, each request needs a
//! [pass](crate::pass).

use std::time::{SystemTime, UNIX_EPOCH};

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use paxoskv_core::codec::Reader;
use paxoskv_core::{Bucket, Key};
use paxoskv_links::Secret;

use super::problem::Problem;
use crate::json;
use crate::pass::{Action, BadPass, Pass};

/// Checks requests against the cluster secret, if there is one.
#[derive(Clone)]
pub(super) struct Access(pub(super) Option<Secret>);

impl Access {
    /// Verifies the request's bearer token.
    pub(super) fn pass(&self, headers: &HeaderMap) -> Result<Pass, Problem> {
        let Some(secret) = &self.0 else { return Ok(Pass::full()) };
        let refused = |why: String| Problem::new(StatusCode::UNAUTHORIZED, "Refused", why);
        let shown = headers.get(header::AUTHORIZATION).map(HeaderValue::to_str);
        let shown = shown.and_then(Result::ok).and_then(|shown| shown.strip_prefix("Bearer "));
        let Some(text) = shown else {
            let why = "this cluster has a secret, so requests need a pass (access token): create one with \
                       `paxoskv ticket --for 30d` and send it as `Authorization: Bearer …`";
            return Err(refused(why.into()));
        };
        let unix = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let mut checked = secret.accepted().map(|secret| Pass::verify(text.trim(), &secret, unix));
        let is_known = |result: &Result<Pass, BadPass>| *result != Err(BadPass::Forged);
        checked.find(is_known).unwrap_or(Err(BadPass::Forged)).map_err(|why| refused(why.to_string()))
    }

    /// Returns the request's pass if it permits writes, whatever its prefixes.
    pub(super) fn writer(&self, headers: &HeaderMap) -> Result<Pass, Problem> {
        let pass = self.pass(headers)?;
        if pass.write { Ok(pass) } else { Err(Problem::forbidden("the pass is read-only")) }
    }

    /// Checks that the request may perform `action` on `name`, which is a key, a lock or a key prefix.
    pub(super) fn check(
        &self,
        headers: &HeaderMap,
        action: Action,
        bucket: &str,
        name: &str,
    ) -> Result<Pass, Problem> {
        let pass = self.pass(headers)?;
        match pass.permits(action, bucket, name) {
            true => Ok(pass),
            false => {
                let what = if action == Action::Write { "writing" } else { "reading" };
                Err(Problem::forbidden(format!("the pass does not permit {what} {name:?}")))
            }
        }
    }

    /// Parses a key and checks that the request may perform `action` on it.
    pub(super) fn key(
        &self,
        headers: &HeaderMap,
        action: Action,
        bucket: &str,
        typed: &str,
    ) -> Result<Key, Problem> {
        Bucket::new(bucket)?;
        let key = Key::from_cbor(&json::from_argument(typed)?)?;
        // A key that is not a string is checked as the empty name.
        self.check(headers, action, bucket, Reader::new(key.cbor()).text().as_deref().unwrap_or_default())?;
        Ok(key)
    }
}
