//! Authentication and authorisation. [`Rights::require`] makes every decision about what a request may do.
//!
//! A cluster without a secret listens only on loopback, and permits every request. With a secret, each request needs a
//! [pass](crate::pass).

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use headers::authorization::Bearer;
use headers::{Authorization, HeaderMapExt};
use paxoskv_core::codec::{Quoted, Reader};
use paxoskv_core::{Bucket, Key};
use paxoskv_links::Secret;

use super::problem::Problem;
use crate::json;
use crate::pass::{Action, BadPass, MetricsPass, Pass};

/// Verifies passes against the cluster secret, if there is one.
#[derive(Clone)]
pub(super) struct Access(pub(super) Option<Secret>);

impl Access {
    /// Verifies the request's bearer token.
    pub(super) fn of_request(&self, headers: &HeaderMap) -> Result<Rights, Problem> {
        self.rights(headers.typed_get::<Authorization<Bearer>>().as_ref().map(Authorization::token))
    }

    /// Like [`of_request`](Self::of_request), for `/metrics`. No other route accepts a [`MetricsPass`].
    pub(super) fn of_scrape(&self, headers: &HeaderMap) -> Result<Rights, Problem> {
        match (&self.0, headers.typed_get::<Authorization<Bearer>>()) {
            (Some(secret), Some(bearer)) if verify(MetricsPass::verify, bearer.token(), secret).is_ok() => {
                Ok(Rights(Pass::read_only()))
            }
            _ => self.of_request(headers),
        }
    }

    /// Verifies a pass.
    pub(super) fn rights(&self, token: Option<&str>) -> Result<Rights, Problem> {
        let Some(secret) = &self.0 else { return Ok(Rights(Pass::full())) };
        let token = token.ok_or_else(Problem::no_pass)?;
        match verify(Pass::verify, token, secret) {
            Err(BadPass::Forged) => {
                verify(MetricsPass::verify, token, secret)?;
                Err(Problem::forbidden("the pass permits only reading /metrics".to_owned()))
            }
            verified => Ok(Rights(verified?)),
        }
    }
}

/// Verifies a token with each secret that the node accepts.
fn verify<T>(
    check: fn(&str, &Secret, u64) -> Result<T, BadPass>,
    token: &str,
    secret: &Secret,
) -> Result<T, BadPass> {
    let mut checked = secret.accepted().map(|secret| check(token.trim(), &secret, now().as_secs()));
    checked.find(|result| !matches!(result, Err(BadPass::Forged))).unwrap_or(Err(BadPass::Forged))
}

/// What a request wants to do.
#[derive(Clone, Copy)]
pub(super) enum Need<'a> {
    /// Read the status or the metrics.
    Overview,
    /// Read or write a key.
    Key { action: Action, bucket: &'a str, key: &'a Key },
    /// Read all keys with a prefix.
    Prefix { bucket: &'a str, prefix: &'a str },
    /// Erase all keys with a prefix.
    ErasePrefix { bucket: &'a str, prefix: &'a str },
    /// Read or take the locks and elections whose names start with this. They count as part of the unnamed bucket.
    Claim(Action, &'a str),
    /// Have sessions.
    Sessions,
    /// Use a session that was opened with this pass.
    SessionOf(&'a Pass),
    /// Steal a lock or leadership. That ends the holder's session, whatever else it holds.
    Steal,
    /// End a session that has no TTL.
    Evict,
}

/// A verified pass. Handlers take it as an argument.
#[derive(Clone)]
pub(super) struct Rights(Pass);

impl Rights {
    /// Fails with 403 unless the pass permits `need`.
    pub(super) fn require(&self, need: Need<'_>) -> Result<(), Problem> {
        let pass = &self.0;
        let unless = |is_permitted: bool, why: &str| (!is_permitted).then(|| why.to_owned());
        let named = |action, bucket: &str, name: &str| {
            let what = if action == Action::Write { "writing" } else { "reading" };
            (!pass.permits(action, bucket, name))
                .then(|| format!("the pass does not permit {what} {}", Quoted(name)))
        };
        let refusal = match need {
            Need::Overview => {
                unless(pass.permits(Action::Read, "", ""), "this needs a pass without a prefix or bucket")
            }
            // A key that is not a string is checked as the empty name.
            Need::Key { action, bucket, key } => {
                named(action, bucket, Reader::new(key.cbor()).text().as_deref().unwrap_or_default())
            }
            Need::Prefix { bucket, prefix } => named(Action::Read, bucket, prefix),
            Need::ErasePrefix { bucket, prefix } => named(Action::Write, bucket, prefix),
            Need::Claim(action, name) => named(action, "", name),
            Need::Steal => unless(pass.covers(&Pass::full()), "steal needs an unrestricted pass"),
            Need::Evict => unless(
                pass.covers(&Pass::full()),
                "ending a session without a TTL needs an unrestricted pass",
            ),
            Need::Sessions => unless(pass.write, "the pass is read-only"),
            Need::SessionOf(owner) => {
                unless(pass.covers(owner), "this session belongs to a pass with different permissions")
            }
        };
        refusal.map_or(Ok(()), |why| Err(Problem::forbidden(why)))
    }

    /// Parses a key and checks that the request may perform `action` on it.
    pub(super) fn key(&self, action: Action, bucket: &str, typed: &str) -> Result<Key, Problem> {
        Bucket::new(bucket)?;
        let key = Key::from_cbor(&json::from_url(typed)?)?;
        self.require(Need::Key { action, bucket, key: &key })?;
        Ok(key)
    }

    /// The claims, to record as the owner of a session.
    pub(super) fn owner(&self) -> Pass {
        self.0.clone()
    }

    /// Resolves when the pass expires.
    pub(super) fn expiry(&self) -> impl Future<Output = ()> + Send + use<> {
        let until = self.0.until;
        async move {
            match until {
                Some(until) => tokio::time::sleep(Duration::from_secs(until).saturating_sub(now())).await,
                None => std::future::pending().await,
            }
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Rights {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        parts.extensions.remove().ok_or_else(Problem::no_pass)
    }
}

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}
