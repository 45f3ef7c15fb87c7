//! Request and response bodies: JSON, CBOR or raw bytes.

use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::Query;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Json, Response};
use paxoskv_core::codec::{Head, Reader};
use paxoskv_core::{Found, Value};
use serde::de::DeserializeOwned;

use super::condition::tagged;
use super::problem::Problem;
use crate::json::{self, objects};

/// The time limit for receiving a request body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// The header that reports whether a put or swap won.
pub(super) const WON: HeaderName = HeaderName::from_static("paxoskv-won");

/// The header that carries the fencing token when the body is a bare value.
pub(super) const GENERATION: HeaderName = HeaderName::from_static("paxoskv-generation");

/// The response format that the `Accept` header selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Json,
    Cbor,
    Bytes,
}

impl Form {
    pub(super) fn wanted(headers: &HeaderMap) -> Self {
        let accepted = headers.get(header::ACCEPT).and_then(|accepted| accepted.to_str().ok()).unwrap_or("");
        let kinds = accepted.split(',').map(|kind| kind.split(';').next().unwrap_or_default().trim());
        kinds.into_iter().find_map(Self::of).unwrap_or(Self::Json)
    }

    fn of(kind: &str) -> Option<Self> {
        match kind {
            "application/json" => Some(Self::Json),
            "application/cbor" => Some(Self::Cbor),
            "application/octet-stream" => Some(Self::Bytes),
            _ => None,
        }
    }
}

/// Parses the query string.
pub(super) fn query<T: DeserializeOwned>(uri: &Uri) -> Result<T, Problem> {
    let read = Query::try_from_uri(uri);
    read.map(|Query(query)| query).map_err(|rejection| Problem::invalid(rejection.body_text()))
}

/// Reads the request body as a value, according to its `Content-Type`.
pub(super) async fn value(headers: &HeaderMap, body: Body, limit: usize) -> Result<Value, Problem> {
    // JSON can be longer than its CBOR encoding. The exact limit is checked later, on the CBOR.
    let read = tokio::time::timeout(BODY_TIMEOUT, to_bytes(body, limit.saturating_mul(4))).await;
    let bytes = match read {
        Ok(Ok(bytes)) => bytes,
        Ok(Err(error)) => {
            let why = format!("the value is unreadable or exceeds the limit of {limit} bytes: {error}");
            return Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "TooLarge", why));
        }
        Err(_) => {
            let why = "timed out reading the request body";
            return Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "Timeout", why));
        }
    };
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let text = || {
        str::from_utf8(&bytes).map_err(|error| Problem::invalid(format!("the value is not UTF-8: {error}")))
    };
    let cbor = match kind.split(';').next().unwrap_or_default().trim() {
        "application/json" => json::from_text(text()?)?,
        "application/cbor" => bytes.to_vec(),
        "application/octet-stream" => json::byte_string(&bytes),
        "text/plain" => json::to_cbor(&text()?.into())?,
        // `curl -d` sends the form type by default. Other clients send no type.
        "" | "application/x-www-form-urlencoded" if !bytes.is_empty() => json::from_argument(text()?)?,
        "" | "application/x-www-form-urlencoded" => {
            return Err(Problem::invalid("the request has no value: send one as its body"));
        }
        other => {
            let why = format!("unsupported content type {other}: use JSON, CBOR, text or an octet-stream");
            return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "InvalidArgument", why));
        }
    };
    Ok(Value::from_cbor(cbor)?)
}

/// The response to a put or swap: the key's value, and whether this request wrote it.
pub(super) fn written(found: &Found, won: bool, form: Form) -> Response {
    // The write is decided, so fall back to JSON if the value cannot be sent in the requested format.
    let bare = match form {
        Form::Json => None,
        form => bare(found, form).ok(),
    };
    let mut response = bare.unwrap_or_else(|| {
        let mut object = objects::found(found);
        object["won"] = won.into();
        Json(object).into_response()
    });
    response.headers_mut().insert(WON, HeaderValue::from_static(if won { "true" } else { "false" }));
    tagged(response, found)
}

/// A response whose body is the bare value, with the fencing token in a header.
pub(super) fn bare(found: &Found, form: Form) -> Result<Response, Problem> {
    let (kind, body) = match form {
        Form::Bytes => ("application/octet-stream", bytes(found.cbor())?),
        _ => ("application/cbor", found.cbor().to_vec()),
    };
    let headers = [(header::CONTENT_TYPE, kind.to_owned()), (GENERATION, found.generation().0.to_string())];
    Ok((headers, body).into_response())
}

/// The content of a CBOR byte string or text string.
fn bytes(cbor: &[u8]) -> Result<Vec<u8>, Problem> {
    let mut r = Reader::new(cbor);
    let read = match r.head() {
        Ok(Head::Bytes(length)) => r.bytes_of(length).map(std::borrow::Cow::into_owned).ok(),
        Ok(Head::Text(length)) => r.text_of(length).map(|text| text.into_owned().into_bytes()).ok(),
        _ => None,
    };
    read.ok_or_else(|| {
        let why = "the value is neither bytes nor text: accept application/json or application/cbor";
        Problem::new(StatusCode::NOT_ACCEPTABLE, "InvalidArgument", why)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(kind: Option<&str>, body: &'static [u8]) -> Result<Vec<u8>, StatusCode> {
        let kind = kind.map(|kind| (header::CONTENT_TYPE, kind.parse().unwrap()));
        let headers = kind.into_iter().collect();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let read = runtime.block_on(value(&headers, body.into(), 100));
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
            (Some("text/plain"), &[b'a'; 401], 413),
        ];
        for (kind, body, status) in wrong {
            assert_eq!(read(kind, body).unwrap_err().as_u16(), status, "{kind:?} {body:?}");
        }
    }

    #[test]
    fn bytes_and_text_are_given_as_they_are_and_nothing_else() {
        assert_eq!(bytes(b"\x42\xff\x00").unwrap(), b"\xff\x00");
        assert_eq!(bytes(b"\x62me").unwrap(), b"me");
        assert!(bytes(b"\x07").is_err());
    }

    #[test]
    fn the_first_form_that_is_known_is_wanted() {
        let wanted =
            |accept: &str| Form::wanted(&[(header::ACCEPT, accept.parse().unwrap())].into_iter().collect());
        assert_eq!(wanted("*/*"), Form::Json);
        assert_eq!(wanted("text/html, application/cbor;q=0.9, application/json"), Form::Cbor);
    }
}
