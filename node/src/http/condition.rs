//! Entity tags and the `If-Match` header (RFC 9110, sections 8.8.3 and 13.1.1).

use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::Response;
use paxoskv_core::{Found, KeyVersion};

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
        let lines: Vec<_> = headers.get_all(header::IF_MATCH).iter().map(HeaderValue::as_bytes).collect();
        if lines.is_empty() {
            return Ok(None);
        }
        refuse_if_none_match(headers)?;
        Self::parse(&String::from_utf8_lossy(&lines.join(&b','))).map(Some).ok_or_else(|| {
            Problem::invalid(r#"malformed If-Match: expected * or versions in double quotes, such as "0.3""#)
        })
    }

    fn parse(text: &str) -> Option<Self> {
        const SEPARATORS: [char; 3] = [',', ' ', '\t'];
        if text.trim_ascii() == "*" {
            return Some(Self::Any);
        }
        let (mut rest, mut versions) = (text.trim_matches(SEPARATORS), Vec::new());
        loop {
            let weak = rest.strip_prefix("W/");
            let (tag, after) = weak.unwrap_or(rest).strip_prefix('"')?.split_once('"')?;
            if tag.contains([' ', '\t']) {
                return None;
            }
            // Tags are compared as text, so "00.1" is not version 0.1.
            let is_exact = |version: &KeyVersion| weak.is_none() && version.to_string() == tag;
            versions.extend(tag.parse().ok().filter(is_exact));
            if after.is_empty() {
                return Some(Self::OneOf(versions));
            }
            rest = after.trim_ascii_start().strip_prefix(',')?.trim_start_matches(SEPARATORS);
        }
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

/// Ignoring this header would overwrite a value that the client meant to keep.
pub(super) fn refuse_if_none_match(headers: &HeaderMap) -> Result<(), Problem> {
    match headers.contains_key(header::IF_NONE_MATCH) {
        true => Err(Problem::invalid(
            "If-None-Match is not supported: ?mutable creates a key only if it is vacant",
        )),
        false => Ok(()),
    }
}

/// Adds an `ETag` if the entry is mutable.
pub(super) fn tagged(mut response: Response, found: &Found) -> Response {
    if found.revision().is_some()
        && let Ok(tag) = HeaderValue::try_from(format!("\"{}\"", found.version()))
    {
        response.headers_mut().insert(header::ETAG, tag);
        response.headers_mut().append(header::VARY, header::ACCEPT.into());
    }
    response
}
