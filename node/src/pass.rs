//! Access tokens for the HTTP API.
//!
//! A [`Pass`] grants limited access to a script or page that must not hold the cluster secret. It consists of claims
//! signed with the secret (HMAC-SHA-256, RFC 2104), so any node can verify it without storing anything, and its holder
//! cannot alter it.
//!
//! ```
//! use std::time::Duration;
//!
//! use paxoskv::pass::{Pass, Action};
//! use paxoskv::Secret;
//!
//! let secret = Secret::new(b"0123456789abcdef")?;
//! let pass = Pass { prefixes: vec!["config/".into()], ..Pass::read_only() };
//! let text = pass.valid_for(Duration::from_secs(3600)).sign(&secret)?;
//!
//! let pass = Pass::verify(&text, &secret, 1_700_000_000)?;
//! assert!(pass.permits(Action::Read, "", "config/theme"));
//! assert!(!pass.permits(Action::Write, "", "config/theme"));
//! assert!(!pass.permits(Action::Read, "", "users/anna"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A pass cannot be revoked before it expires, except by changing the cluster secret.

use std::time::{Duration, UNIX_EPOCH};

use data_encoding::BASE64URL_NOPAD;
use hmac::{Hmac, KeyInit, Mac};
use paxoskv_core::Error;
use paxoskv_links::Secret;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::Sha256;

/// The prefix of an encoded pass.
const START: &str = "pass1.";

/// The label from which the signing key is derived.
const PURPOSE: &[u8] = b"paxoskv pass 1\0";

/// The same for a [`MetricsPass`]. With a key of its own, not even a verifier that ignores claims takes it for more.
const METRICS_PURPOSE: &[u8] = b"paxoskv metrics pass 1\0";

/// The claims of an access token. A token with an unknown claim is rejected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pass {
    /// Whether the pass permits writes as well as reads.
    pub write: bool,
    /// The bucket that `prefixes` applies to.
    #[serde(default)]
    pub bucket: String,
    /// The permitted prefixes of key and lock names. If there are none, the pass applies to every name in every bucket,
    /// unless it is [signed](Self::sign) with a `bucket`.
    #[serde(default)]
    pub prefixes: Vec<String>,
    /// The expiry time in seconds since the Unix epoch. Signing requires it, but a token without one stays valid.
    pub until: Option<u64>,
}

/// The kind of access that a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Reading, listing or watching.
    Read,
    /// Any change, including taking a lock.
    Write,
}

/// The reason why a pass was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadPass {
    /// The pass is malformed, was altered, or was signed with another secret.
    #[error("this pass is not valid for this cluster: create one with `paxoskv ticket --for 30d`")]
    Forged,
    /// The pass has expired.
    #[error("this pass has expired: create a new one with `paxoskv ticket --for 30d`")]
    Expired,
}

impl Pass {
    /// Returns a pass that permits reading everything.
    #[must_use]
    pub fn read_only() -> Self {
        Self { write: false, bucket: String::new(), prefixes: Vec::new(), until: None }
    }

    /// Returns a pass that permits everything.
    #[must_use]
    pub fn full() -> Self {
        Self { write: true, ..Self::read_only() }
    }

    /// Makes the pass expire this long from now.
    #[must_use]
    pub fn valid_for(self, time: Duration) -> Self {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default();
        Self { until: Some(now.saturating_add(time).as_secs()), ..self }
    }

    /// Signs the pass and returns it as a bearer token. With a `bucket` and no `prefixes`, the token covers that
    /// bucket, and its claims have one empty prefix.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if `until` is `None`, or a prefix is empty.
    pub fn sign(&self, secret: &Secret) -> Result<String, Error> {
        if self.prefixes.iter().any(String::is_empty) {
            return Err(Error::invalid(
                "a prefix is empty, so the pass would cover every name: set it, or omit it",
            ));
        }
        let mut claims = self.clone();
        if claims.prefixes.is_empty() && !claims.bucket.is_empty() {
            claims.prefixes.push(String::new());
        }
        sign(&claims, self.until, secret, PURPOSE)
    }

    /// Verifies a token and returns its claims. `unix` is the current time in seconds since the Unix epoch.
    ///
    /// # Errors
    /// Returns [`BadPass::Forged`] if the token is malformed or not signed with `secret`, and [`BadPass::Expired`] if
    /// it has expired.
    pub fn verify(text: &str, secret: &Secret, unix: u64) -> Result<Self, BadPass> {
        let pass: Self = read(text, secret, PURPOSE).ok_or(BadPass::Forged)?;
        if pass.until.is_some_and(|until| unix >= until) { Err(BadPass::Expired) } else { Ok(pass) }
    }

    /// Returns whether this pass may renew or release a session, lock or leadership that was acquired with `other`.
    ///
    /// It must permit writes, and either be unrestricted or have the same bucket and prefixes.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        let is_same = self.prefixes == other.prefixes && self.bucket == other.bucket;
        self.write && (self.prefixes.is_empty() || is_same)
    }

    /// Returns whether the pass permits `action` on the key or lock `name` in `bucket`. Expiry is not checked.
    #[must_use]
    pub fn permits(&self, action: Action, bucket: &str, name: &str) -> bool {
        let is_in = self.prefixes.is_empty()
            || bucket == self.bucket && self.prefixes.iter().any(|prefix| name.starts_with(prefix.as_str()));
        is_in && (self.write || action == Action::Read)
    }
}

/// The claims of an access token that permits only `GET /metrics`. [`Pass::verify`] rejects such a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MetricsPass {
    /// The same as [`Pass::until`].
    pub until: Option<u64>,
}

impl MetricsPass {
    /// Signs the pass and returns it as a bearer token.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if `until` is `None`.
    pub fn sign(&self, secret: &Secret) -> Result<String, Error> {
        sign(self, self.until, secret, METRICS_PURPOSE)
    }

    /// Verifies a token and returns its claims. `unix` is the current time in seconds since the Unix epoch.
    ///
    /// # Errors
    /// The same as for [`Pass::verify`].
    pub fn verify(text: &str, secret: &Secret, unix: u64) -> Result<Self, BadPass> {
        let pass: Self = read(text, secret, METRICS_PURPOSE).ok_or(BadPass::Forged)?;
        if pass.until.is_some_and(|until| unix >= until) { Err(BadPass::Expired) } else { Ok(pass) }
    }
}

fn sign(
    claims: &impl Serialize,
    until: Option<u64>,
    secret: &Secret,
    purpose: &'static [u8],
) -> Result<String, Error> {
    if until.is_none() {
        return Err(Error::invalid("a pass must expire: set `until`"));
    }
    let claims = serde_json::to_vec(claims).unwrap_or_default();
    let code = code(secret, purpose, &claims).finalize().into_bytes();
    Ok(format!("{START}{}.{}", BASE64URL_NOPAD.encode(&claims), BASE64URL_NOPAD.encode(&code)))
}

/// The claims of a token, if its signature is valid.
fn read<T: DeserializeOwned>(text: &str, secret: &Secret, purpose: &'static [u8]) -> Option<T> {
    let (claims, shown) = text.strip_prefix(START)?.split_once('.')?;
    let claims = BASE64URL_NOPAD.decode(claims.as_bytes()).ok()?;
    let shown = BASE64URL_NOPAD.decode(shown.as_bytes()).ok()?;
    code(secret, purpose, &claims).verify_slice(&shown).ok()?;
    serde_json::from_slice(&claims).ok()
}

fn code(secret: &Secret, purpose: &'static [u8], claims: &[u8]) -> Hmac<Sha256> {
    let key = secret.key(purpose);
    let mut code =
        Hmac::<Sha256>::new_from_slice(&key).unwrap_or_else(|_| unreachable!("HMAC accepts any key length"));
    code.update(claims);
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(n: u8) -> Secret {
        Secret::new(&[n; 16]).unwrap()
    }

    #[test]
    fn a_pass_that_is_changed_in_any_way_is_none() {
        let pass = Pass { prefixes: vec!["a".into()], until: Some(10), ..Pass::read_only() };
        let text = pass.sign(&secret(1)).unwrap();
        assert_eq!(Pass::verify(&text, &secret(1), 9), Ok(pass));
        assert_eq!(Pass::verify(&text, &secret(1), 10), Err(BadPass::Expired));
        assert_eq!(Pass::verify(&text, &secret(2), 9), Err(BadPass::Forged));
        for at in 0..text.len() {
            let mut other = text.clone().into_bytes();
            other[at] = if other[at] == b'A' { b'B' } else { b'A' };
            let other = String::from_utf8(other).unwrap();
            assert_eq!(Pass::verify(&other, &secret(1), 9), Err(BadPass::Forged), "{other}");
            assert_eq!(Pass::verify(&text[..at], &secret(1), 9), Err(BadPass::Forged));
        }
    }

    #[test]
    fn signing_needs_an_expiry_and_never_widens_the_scope() {
        let (secret, pass) = (secret(1), Pass::full().valid_for(Duration::MAX));
        assert!(Pass::full().sign(&secret).is_err());
        assert!(MetricsPass { until: None }.sign(&secret).is_err());
        assert!(Pass { prefixes: vec!["a".into(), String::new()], ..pass.clone() }.sign(&secret).is_err());
        let text = Pass { bucket: "b".into(), ..pass }.sign(&secret).unwrap();
        let pass = Pass::verify(&text, &secret, 0).unwrap();
        assert!(pass.permits(Action::Write, "b", "k") && !pass.permits(Action::Read, "", "k"));
    }

    #[test]
    fn a_claim_that_is_not_known_is_refused() {
        let claims = br#"{"write":true,"until":null,"only_on_sundays":true}"#;
        let code = code(&secret(1), PURPOSE, claims).finalize().into_bytes();
        let text = format!("{START}{}.{}", BASE64URL_NOPAD.encode(claims), BASE64URL_NOPAD.encode(&code));
        assert_eq!(Pass::verify(&text, &secret(1), 0), Err(BadPass::Forged));
    }

    #[test]
    fn what_was_taken_with_one_pass_is_no_business_of_others_but_full_ones() {
        let one = Pass { prefixes: vec!["x/".into()], until: Some(1), ..Pass::full() };
        let (later, other) =
            (Pass { until: Some(2), ..one.clone() }, Pass { prefixes: vec!["y/".into()], ..one.clone() });
        let reads = Pass { write: false, ..one.clone() };
        let may =
            [&one, &later, &Pass::full(), &other, &reads, &Pass::read_only()].map(|pass| pass.covers(&one));
        assert_eq!(may, [true, true, true, false, false, false]);
    }

    #[test]
    fn a_pass_for_some_keys_is_for_no_others() {
        let pass = Pass { bucket: "b".into(), prefixes: vec!["x/".into(), "y".into()], ..Pass::full() };
        for (bucket, name, permitted) in
            [("b", "x/1", true), ("b", "yes", true), ("b", "x", false), ("", "x/1", false), ("b", "", false)]
        {
            assert_eq!(pass.permits(Action::Write, bucket, name), permitted, "{bucket:?} {name:?}");
        }
        assert!(Pass::read_only().permits(Action::Read, "any", "thing"));
        assert!(!Pass::read_only().permits(Action::Write, "any", "thing"));
    }
}
