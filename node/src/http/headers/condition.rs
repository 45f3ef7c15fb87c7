//! Entity tags, `If-Match` and `If-None-Match` (RFC 9110, sections 8.8.3 and 13), and swap IDs.

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use axum::response::Response;
use headers::{ETag, HeaderMapExt};
use paxoskv_core::{Found, KeyVersion, SwapId};

use crate::http::problem::Problem;

/// The versions that a header names.
#[derive(Debug, PartialEq, Eq)]
enum Tags {
    Any,
    /// Tags that no node issues are valid but never match, so this can be empty.
    OneOf(Vec<KeyVersion>),
}

impl Tags {
    /// Parses the header, if present. Repeated header lines form one list.
    fn of(headers: &HeaderMap, name: &HeaderName) -> Result<Option<Self>, Problem> {
        const EXPECTED: &str = r#"expected * or versions in double quotes, such as "0.3""#;
        let Some(list) = joined(headers, name) else { return Ok(None) };
        let is_weak = name == header::IF_NONE_MATCH;
        let tags = if list.trim_ascii() == "*" { Some(Self::Any) } else { Self::parse(&list, is_weak) };
        if tags.is_none() {
            let name = if is_weak { "If-None-Match" } else { "If-Match" };
            return Err(Problem::invalid(format!("malformed {name}: {EXPECTED}")));
        }
        Ok(tags)
    }

    /// Parses tag by tag, because `headers::IfMatch` skips malformed tags and does not reveal the others.
    fn parse(list: &str, is_weak: bool) -> Option<Self> {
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
            item.parse::<ETag>().ok()?;
            let item = item.strip_prefix("W/").filter(|_| is_weak).unwrap_or(item);
            // Tags are compared as text, so "00.1" is not version 0.1.
            let version = item.trim_matches('"').parse::<KeyVersion>().ok();
            versions.extend(version.filter(|version| item == format!("\"{version}\"")));
        }
        Some(Self::OneOf(versions))
    }

    fn has(&self, version: KeyVersion) -> bool {
        match self {
            Self::Any => true,
            Self::OneOf(versions) => versions.contains(&version),
        }
    }
}

/// Whether a request has `If-None-Match: *`.
pub(in crate::http) fn needs_absence(headers: &HeaderMap) -> Result<bool, Problem> {
    Ok(Tags::of(headers, &header::IF_NONE_MATCH)? == Some(Tags::Any))
}

/// The preconditions of a request for a key.
pub(in crate::http) struct Condition {
    if_match: Option<Tags>,
    if_none_match: Option<Tags>,
    /// The parameter of an erase.
    generation: Option<u64>,
    /// Why no state of the key lets the request succeed, if that is so.
    pub(in crate::http) never: Option<&'static str>,
}

impl Condition {
    pub(in crate::http) fn of(
        method: &Method,
        headers: &HeaderMap,
        generation: Option<u64>,
    ) -> Result<Self, Problem> {
        let if_match = Tags::of(headers, &header::IF_MATCH)?;
        let if_none_match = Tags::of(headers, &header::IF_NONE_MATCH)?;
        let condition = Self { if_match, if_none_match, generation, never: None };
        Ok(Self { never: condition.contradiction(method), ..condition })
    }

    fn contradiction(&self, method: &Method) -> Option<&'static str> {
        Some(match &self.if_match {
            Some(Tags::OneOf(versions)) if versions.is_empty() => {
                r#"If-Match can never hold: it needs a version such as "0.3", and weak tags (W/) never match"#
            }
            _ if method.is_safe() => return None,
            Some(_) if self.needs_absence() => "If-Match and If-None-Match: * can never both hold",
            Some(Tags::OneOf(versions)) if !versions.iter().any(|version| self.accepts(*version)) => {
                "If-Match can never hold: If-None-Match or generation excludes all its versions"
            }
            None if method == Method::DELETE && self.needs_absence() => {
                "If-None-Match: * can never hold for a key that has a value to erase"
            }
            _ => return None,
        })
    }

    pub(in crate::http) fn is_given(&self) -> bool {
        self.if_match.is_some() || self.if_none_match.is_some()
    }

    pub(in crate::http) fn needs_value(&self) -> bool {
        self.if_match.is_some()
    }

    pub(in crate::http) fn needs_absence(&self) -> bool {
        self.if_none_match == Some(Tags::Any)
    }

    pub(in crate::http) fn ignores_revisions(&self) -> bool {
        self.if_match == Some(Tags::Any) && self.if_none_match.is_none()
    }

    /// Whether `If-Match` holds.
    pub(in crate::http) fn matches(&self, version: KeyVersion) -> bool {
        self.if_match.as_ref().is_none_or(|tags| tags.has(version))
    }

    /// Whether all preconditions hold.
    pub(in crate::http) fn accepts(&self, version: KeyVersion) -> bool {
        self.matches(version)
            && !self.if_none_match.as_ref().is_some_and(|tags| tags.has(version))
            && self.generation.is_none_or(|only| only == version.generation.0)
    }

    /// The version in `If-Match`, if there is exactly one.
    pub(in crate::http) fn only(&self) -> Option<KeyVersion> {
        match &self.if_match {
            Some(Tags::OneOf(versions)) if versions.len() == 1 => versions.first().copied(),
            _ => None,
        }
    }
}

/// The header that identifies a conditional write across its repeats.
pub(in crate::http) const SWAP_ID: HeaderName = HeaderName::from_static("paxoskv-swap-id");

/// Which attempt at a conditional write a request is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::http) enum Attempt {
    Unidentified,
    First(SwapId),
    Retry(SwapId),
}

impl Attempt {
    pub(in crate::http) fn of(headers: &HeaderMap, condition: &Condition) -> Result<Self, Problem> {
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
        match condition.only() {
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

fn tag(version: KeyVersion) -> Option<ETag> {
    format!("\"{version}\"").parse().ok()
}

/// Adds an `ETag` if the entry is mutable.
pub(in crate::http) fn tagged(mut response: Response, found: &Found) -> Response {
    if found.revision().is_some()
        && let Some(tag) = tag(found.version())
    {
        response.headers_mut().typed_insert(tag);
        response.headers_mut().append(header::VARY, header::ACCEPT.into());
    }
    response
}
