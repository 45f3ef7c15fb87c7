//! Entity tags, the `If-Match` header (RFC 9110, sections 8.8.3 and 13.1.1) and swap IDs.

use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use axum::response::Response;
use headers::{ETag, HeaderMapExt};
use paxoskv_core::{Found, KeyVersion, SwapId};

use super::problem::Problem;

/// The versions that a conditional request accepts.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum IfMatch {
    Any,
    /// Weak tags and tags that no node issues are valid but never match, so this can be empty.
    OneOf(Vec<KeyVersion>),
}

impl IfMatch {
    /// Parses the header, if present. Repeated header lines form one list.
    pub(super) fn of(headers: &HeaderMap) -> Result<Option<Self>, Problem> {
        let Some(list) = joined(headers, &header::IF_MATCH) else { return Ok(None) };
        refuse_if_none_match(headers)?;
        if headers.typed_get::<headers::IfMatch>().is_some_and(|condition| condition.is_any()) {
            return Ok(Some(Self::Any));
        }
        Self::parse(&list).map(Some).ok_or_else(|| {
            Problem::invalid(r#"malformed If-Match: expected * or versions in double quotes, such as "0.3""#)
        })
    }

    /// Parses tag by tag, because `headers::IfMatch` skips malformed tags and does not reveal the others.
    fn parse(list: &str) -> Option<Self> {
        let mut is_quoted = false;
        let items = list.split(|c| {
            is_quoted ^= c == '"';
            c == ',' && !is_quoted
        });
        let mut items = items.map(str::trim_ascii).filter(|item| !item.is_empty()).peekable();
        items.peek()?;
        let mut versions = Vec::new();
        for item in items {
            if item.contains([' ', '\t']) {
                return None;
            }
            let given: ETag = item.parse().ok()?;
            // Tags are compared as text, so "00.1" is not version 0.1.
            let version = item.trim_matches('"').parse().ok();
            versions.extend(version.filter(|version| tag(*version).as_ref() == Some(&given)));
        }
        Some(Self::OneOf(versions))
    }

    pub(super) fn accepts(&self, version: KeyVersion) -> bool {
        match self {
            Self::Any => true,
            Self::OneOf(versions) => versions.contains(&version),
        }
    }

    /// The accepted version, if there is exactly one.
    pub(super) fn only(&self) -> Option<KeyVersion> {
        match self {
            Self::OneOf(versions) if versions.len() == 1 => versions.first().copied(),
            _ => None,
        }
    }
}

/// The header that identifies a conditional write across its repeats.
pub(super) const SWAP_ID: HeaderName = HeaderName::from_static("paxoskv-swap-id");

/// Which attempt at a conditional write a request is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    Unidentified,
    First(SwapId),
    Retry(SwapId),
}

impl Attempt {
    pub(super) fn of(headers: &HeaderMap, condition: Option<&IfMatch>) -> Result<Self, Problem> {
        let Some(text) = joined(headers, &SWAP_ID) else { return Ok(Self::Unidentified) };
        let attempt = match text.split_once(';') {
            None => text.parse().ok().map(Self::First),
            Some((id, mark)) if mark.trim_ascii() == "retry" => id.parse().ok().map(Self::Retry),
            Some(_) => None,
        };
        let attempt = attempt.ok_or_else(|| {
            Problem::invalid(
                "malformed Paxoskv-Swap-Id: expected LANE.N or LANE.N;retry, where LANE is 20 random hexadecimal \
                 digits and N is a number below 2^48",
            )
        })?;
        match condition.and_then(IfMatch::only) {
            Some(_) => Ok(attempt),
            None => Err(Problem::invalid("Paxoskv-Swap-Id needs If-Match with exactly one version")),
        }
    }
}

/// All lines of a header as one list.
fn joined(headers: &HeaderMap, name: &HeaderName) -> Option<String> {
    let lines: Vec<_> = headers.get_all(name).iter().map(HeaderValue::as_bytes).collect();
    (!lines.is_empty()).then(|| String::from_utf8_lossy(&lines.join(&b',')).into_owned())
}

/// Ignoring this header would overwrite a value that the client meant to keep.
pub(super) fn refuse_if_none_match(headers: &HeaderMap) -> Result<(), Problem> {
    match headers.contains_key(header::IF_NONE_MATCH) {
        true => Err(Problem::invalid(
            "If-None-Match is not supported: ?mutable creates a key only if it is vacant",
        )),
        false => Ok(()),
    }
}

fn tag(version: KeyVersion) -> Option<ETag> {
    format!("\"{version}\"").parse().ok()
}

/// Adds an `ETag` if the entry is mutable.
pub(super) fn tagged(mut response: Response, found: &Found) -> Response {
    if found.revision().is_some()
        && let Some(tag) = tag(found.version())
    {
        response.headers_mut().typed_insert(tag);
        response.headers_mut().append(header::VARY, header::ACCEPT.into());
    }
    response
}
