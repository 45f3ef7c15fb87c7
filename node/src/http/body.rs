//! Request and response bodies: JSON, CBOR or raw bytes.

use std::borrow::Cow;

use axum::body::{Body, Bytes};
use axum::extract::Query;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use mediatype::{MediaType, ReadParams, names};
use paxoskv_core::{Found, Value};
use serde::de::{DeserializeOwned, IgnoredAny};

use super::headers::accept;
use super::headers::condition::tagged;
use super::headers::warning::warn;
use super::limits::offload;
use super::problem::Problem;
use super::texts::{Format, Texts, exact};
use crate::json;
use crate::json::ordered::Json;
use crate::json::ordered::objects::{self, Entry};

/// The header that reports whether a put or swap won.
pub(super) const WON: HeaderName = HeaderName::from_static("paxoskv-won");

/// The header that carries the fencing token when the body is a bare value.
pub(super) const GENERATION: HeaderName = HeaderName::from_static("paxoskv-generation");

const JSON: &str = "application/json";
const CBOR: &str = "application/cbor";
const BYTES: &str = "application/octet-stream";
const TEXT: &str = "text/plain";
const FORM: &str = "application/x-www-form-urlencoded";

const NOT_BYTES: &str = "the value is neither bytes nor text: accept application/json or application/cbor";

/// Parses the query string.
pub(super) fn query<T: DeserializeOwned>(uri: &Uri) -> Result<T, Problem> {
    let read = Query::try_from_uri(uri);
    read.map(|Query(query)| query).map_err(|rejection| Problem::invalid(rejection.body_text()))
}

/// Reads the request body as a value, according to its `Content-Type`.
pub(super) async fn value(headers: &HeaderMap, bytes: Bytes) -> Result<Value, Problem> {
    let kind = content_type(headers);
    offload::run(bytes.len(), move || parse(&kind, &bytes)).await
}

fn parse(kind: &str, bytes: &[u8]) -> Result<Value, Problem> {
    let text = || {
        str::from_utf8(bytes).map_err(|error| Problem::invalid(format!("the value is not UTF-8: {error}")))
    };
    let cbor = match kind {
        JSON => json::from_text(text()?)?,
        CBOR => bytes.to_vec(),
        BYTES => json::byte_string(bytes),
        TEXT => Json::from(text()?).to_cbor()?,
        // `curl -d` sends the form type by default. Other clients send no type.
        "" | FORM if !bytes.is_empty() => untyped(text()?)?,
        "" | FORM => {
            return Err(Problem::invalid("the request has no value: send one as its body"));
        }
        other => {
            let why = format!("unsupported content type {other}: use JSON, CBOR, text or an octet-stream");
            return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "InvalidArgument", why));
        }
    };
    Ok(Value::from_cbor(cbor)?)
}

/// The request's media type in lower case, without parameters. Empty if there is none.
fn content_type(headers: &HeaderMap) -> Cow<'static, str> {
    let Some(line) = headers.get(header::CONTENT_TYPE) else { return "".into() };
    if let Some(plain) = [JSON, CBOR, BYTES, TEXT, FORM].into_iter().find(|plain| line == plain) {
        return plain.into();
    }
    let line = line.to_str().unwrap_or_default();
    let Ok(kind) = MediaType::parse(line) else {
        warn("content-type", "malformed, so only the part before any semicolon is used");
        return line.split(';').next().unwrap_or_default().trim().to_ascii_lowercase().into();
    };
    for (name, value) in kind.params() {
        let is_utf8 =
            ["utf-8", "us-ascii"].iter().any(|known| value.unquoted_str().eq_ignore_ascii_case(known));
        if name != names::CHARSET || !is_utf8 {
            warn(
                "content-type",
                format_args!("{name}={value} has no effect: only charset=utf-8 is supported"),
            );
        }
    }
    kind.essence().to_string().to_ascii_lowercase().into()
}

/// Reads a body without a type, and warns if it looks like JSON with a mistake.
fn untyped(text: &str) -> Result<Vec<u8>, Problem> {
    let cbor = json_or_text("body", text)?;
    let starts_like_json =
        ["{", "[", "//", "/*", "#"].iter().any(|start| text.trim_start().starts_with(start));
    if starts_like_json
        && text.contains(['{', '['])
        && let Err(error) = serde_json::from_str::<IgnoredAny>(text)
    {
        warn(
            "body",
            format_args!("read as text, because it is not JSON ({error}): set Content-Type to choose"),
        );
    }
    Ok(cbor)
}

/// Reads the input `name` as JSON if it is valid and otherwise as a string, and warns if a number changes its spelling.
pub(super) fn json_or_text(name: &str, text: &str) -> Result<Vec<u8>, Problem> {
    let cbor = json::from_argument(text)?;
    if let Some((typed, number)) = json::rewritten_numbers(text).next() {
        warn(name, format_args!("{typed:.40} is read as the number {number}: quote it to keep it as text"));
    }
    Ok(cbor)
}

/// The response to a get.
pub(super) async fn found(texts: &Texts, found: &Found, request: &HeaderMap) -> Result<Response, Problem> {
    let response = match bare(found, request)? {
        Some(bare) => bare,
        None => entry(texts, found, None).await,
    };
    Ok(tagged(response, found))
}

/// The response to a put or swap: the key's value, and whether this request wrote it.
pub(super) async fn written(texts: &Texts, found: &Found, won: bool, request: &HeaderMap) -> Response {
    // The write is decided, so fall back to JSON if the value cannot be sent in the requested format.
    let bare = bare(found, request).inspect_err(|_| warn("accept", NOT_BYTES)).unwrap_or_default();
    let mut response = match bare {
        Some(bare) => bare,
        None => entry(texts, found, Some(won)).await,
    };
    response.headers_mut().insert(WON, HeaderValue::from_static(if won { "true" } else { "false" }));
    tagged(response, found)
}

/// The 412 response to a put or swap. `never` says why its precondition can never hold.
pub(super) async fn lost(
    texts: &Texts,
    found: &Found,
    never: Option<&'static str>,
    request: &HeaderMap,
) -> Response {
    let mut response = written(texts, found, false, request).await;
    if never.is_some() && response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == JSON) {
        *response.body_mut() = unchanged(found, "won", never).await.into_body();
    }
    (StatusCode::PRECONDITION_FAILED, response).into_response()
}

/// A 412 response with the current entry, in which the member `result` is false.
pub(super) async fn unchanged(found: &Found, result: &'static str, never: Option<&'static str>) -> Response {
    let current = found.clone();
    let response = large_json(found.cbor().len(), move || {
        let mut current = objects::found(&current);
        current[result] = false.into();
        if let Some(why) = never {
            current["detail"] = why.into();
        }
        current.to_string()
    });
    tagged((StatusCode::PRECONDITION_FAILED, response.await).into_response(), found)
}

/// An entry as JSON.
pub(super) async fn entry(texts: &Texts, found: &Found, won: Option<bool>) -> Response {
    let write = move |found: &Found| serde_json::to_string(&Entry::new(found, won)).unwrap_or_default();
    json_response(texts.get(found, Format::Entry { won }, write).await)
}

/// A response with JSON that `write` makes from this many bytes of keys and values.
pub(super) async fn large_json(bytes: usize, write: impl FnOnce() -> String + Send + 'static) -> Response {
    json_response(offload::run(bytes, || exact(write())).await)
}

/// The text of a JSON array. Only one item is a tree at a time.
pub(super) fn array(items: impl Iterator<Item = Json>) -> String {
    format!("[{}]", items.map(|item| item.to_string()).collect::<Vec<_>>().join(","))
}

fn json_response(json: Bytes) -> Response {
    ([(header::CONTENT_TYPE, const { HeaderValue::from_static(JSON) })], Body::from(json)).into_response()
}

struct Cbor(Found);

impl AsRef<[u8]> for Cbor {
    fn as_ref(&self) -> &[u8] {
        self.0.cbor()
    }
}

/// A response whose body is the bare value, with the fencing token in a header, if the client prefers that to JSON.
fn bare(found: &Found, request: &HeaderMap) -> Result<Option<Response>, Problem> {
    let respond = |kind: &str, body: Bytes| {
        let headers =
            [(header::CONTENT_TYPE, kind.to_owned()), (GENERATION, found.generation().0.to_string())];
        (headers, body).into_response()
    };
    let mut kind = accept::choose(request, &[JSON, CBOR, BYTES]).unwrap_or(JSON);
    if kind == BYTES {
        if let Some(content) = json::content(found.cbor()) {
            return Ok(Some(respond(BYTES, content.into())));
        }
        let refused = || Problem::new(StatusCode::NOT_ACCEPTABLE, "InvalidArgument", NOT_BYTES);
        kind = accept::choose(request, &[JSON, CBOR]).ok_or_else(refused)?;
    }
    Ok((kind == CBOR).then(|| respond(CBOR, Bytes::from_owner(Cbor(found.clone())))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kind: Option<&str>, body: &'static [u8]) -> Result<Vec<u8>, StatusCode> {
        let kind = kind.map(|kind| (header::CONTENT_TYPE, kind.parse().unwrap()));
        let headers = kind.into_iter().collect();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let read = runtime.block_on(value(&headers, body.into()));
        read.map(|value| value.cbor().to_vec()).map_err(|problem| problem.into_response().status())
    }

    #[test]
    fn a_value_is_what_its_type_says() {
        assert_eq!(read(None, b"7"), Ok(vec![7]));
        assert_eq!(read(None, b"me"), Ok(b"\x62me".to_vec()));
        assert_eq!(read(Some("application/x-www-form-urlencoded"), b"me"), Ok(b"\x62me".to_vec()));
        assert_eq!(read(Some("application/json; charset=utf-8"), b"\"7\""), Ok(b"\x617".to_vec()));
        assert_eq!(read(Some("text/plain"), b"7"), Ok(b"\x617".to_vec()));
        assert_eq!(read(Some("application/octet-stream"), b"7"), Ok(b"\x417".to_vec()));
        assert_eq!(read(Some("application/cbor"), b"\x07"), Ok(vec![7]));
        let wrong = [
            (None, &b""[..], 400),
            (Some("application/json"), b"me", 400),
            (Some("application/cbor"), b"\x61", 400),
            (Some("text/plain"), b"\xff", 400),
            (Some("image/png"), b"7", 415),
        ];
        for (kind, body, status) in wrong {
            assert_eq!(read(kind, body).unwrap_err().as_u16(), status, "{kind:?} {body:?}");
        }
    }
}
