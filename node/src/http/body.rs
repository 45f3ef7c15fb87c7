//! Request and response bodies: JSON, CBOR or raw bytes.

use std::borrow::Cow;

use axum::body::{Body, Bytes};
use axum::extract::Query;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use mediatype::{MediaType, ReadParams, names};
use paxoskv_core::{Found, Value};
use serde::de::DeserializeOwned;

use super::headers::accept;
use super::headers::condition::tagged;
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

const USE_TYPE: &str = "set Content-Type to text/plain for a string, or to application/json for JSON";

/// Parses the query string.
pub(super) fn query<T: DeserializeOwned>(uri: &Uri) -> Result<T, Problem> {
    let read = Query::try_from_uri(uri);
    read.map(|Query(query)| query).map_err(|rejection| Problem::invalid(rejection.body_text()))
}

/// Reads the request body as a value, according to its `Content-Type`.
pub(super) async fn value(headers: &HeaderMap, bytes: Bytes) -> Result<Value, Problem> {
    let kind = content_type(headers, &bytes)?;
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
        "" | FORM if !bytes.is_empty() => json::from_untyped(text()?, USE_TYPE)?,
        "" | FORM => {
            return Err(Problem::invalid("the request has no value: send one as its body"));
        }
        other => {
            let why = format!("unsupported content type {other}: use JSON, CBOR, text or an octet-stream");
            return Err(unsupported(why));
        }
    };
    Ok(Value::from_cbor(cbor)?)
}

/// The request's media type in lower case, without parameters. Empty if there is none.
fn content_type(headers: &HeaderMap, body: &[u8]) -> Result<Cow<'static, str>, Problem> {
    let Some(line) = headers.get(header::CONTENT_TYPE) else { return Ok("".into()) };
    if let Some(plain) = [JSON, CBOR, BYTES, TEXT, FORM, ""].into_iter().find(|plain| line == plain) {
        return Ok(plain.into());
    }
    let Some(kind) = line.to_str().ok().and_then(|line| MediaType::parse(line).ok()) else {
        return Err(Problem::invalid("malformed Content-Type: expected a type such as application/json"));
    };
    let essence = kind.essence().to_string().to_ascii_lowercase();
    let charset = kind.get_param(names::CHARSET).map(|name| name.unquoted_str().to_ascii_lowercase());
    match charset.as_deref() {
        None | Some("utf-8" | "utf8" | "us-ascii") => Ok(essence.into()),
        Some(_) if essence == CBOR || essence == BYTES => Ok(essence.into()),
        // Java's clients name these by default.
        Some("iso-8859-1" | "windows-1252") if body.is_ascii() => Ok(essence.into()),
        Some(other) => Err(unsupported(format!("unsupported charset {other} in Content-Type: send UTF-8"))),
    }
}

/// The body is in a form that the node cannot read.
pub(super) fn unsupported(why: impl Into<String>) -> Problem {
    Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "InvalidArgument", why)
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
    let mut response = match bare(found, request).unwrap_or_default() {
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
        assert_eq!(read(Some("text/plain; charset=ISO-8859-1"), b"me"), Ok(b"\x62me".to_vec()));
        assert_eq!(read(Some("application/json"), b"1.0"), Ok(vec![1]));
        let wrong = [
            (None, &b""[..], 400),
            (Some("application/json"), b"me", 400),
            (Some("application/cbor"), b"\x61", 400),
            (Some("text/plain"), b"\xff", 400),
            (Some("image/png"), b"7", 415),
            (None, b"1.10", 400),
            (None, b"{\"a\":1,}", 400),
            (Some("text/plain; utf-8"), b"me", 400),
            (Some("text/plain; charset=utf-16"), b"me", 415),
            (Some("text/plain; charset=ISO-8859-1"), b"\xc3\xa9", 415),
        ];
        for (kind, body, status) in wrong {
            assert_eq!(read(kind, body).unwrap_err().as_u16(), status, "{kind:?} {body:?}");
        }
    }
}
