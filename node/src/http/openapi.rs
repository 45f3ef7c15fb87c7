//! Holds every request to the OpenAPI description.
//!
//! A route that is not described is not served, one that is not described as public needs a pass, and input that is not
//! described gets a warning. Tests that follow the description therefore cover the whole API.

use std::sync::LazyLock;
use std::time::Duration;

use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value as Json, json};

use super::cluster_id::CLUSTER_ID;
use super::problem::Problem;
use super::warning::warn;
use super::{Served, accept, body};

const TEXT: &str = include_str!("openapi.json");

static DESCRIPTION: LazyLock<Json> = LazyLock::new(|| serde_json::from_str(TEXT).unwrap_or_default());

/// The starts of the names of headers that change what a request means. Browsers and proxies add many others.
const SIGNIFICANT: [&str; 9] = [
    "if-",
    "paxoskv-",
    "range",
    "content-range",
    "content-encoding",
    "last-event-id",
    "idempotency-key",
    "prefer",
    "x-http-method",
];

/// Limits on reading an unexpected body, which is done only to name its fields.
const STRAY_BYTES: usize = 4096;
const STRAY_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) async fn show() -> Response {
    ([(header::CONTENT_TYPE, "application/json")], TEXT).into_response()
}

/// Authenticates and checks a request before its handler runs.
pub(super) async fn enforce(
    State(served): State<Served>,
    route: MatchedPath,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let Some(operation) = Operation::find(request.method(), route.as_str()) else {
        return Ok(StatusCode::METHOD_NOT_ALLOWED.into_response());
    };
    // A WebSocket can carry its pass in another header, so its handler authenticates it.
    if !operation.is_public() && operation.0["responses"]["101"].is_null() {
        let rights = served.access.of_request(request.headers())?;
        request.extensions_mut().insert(rights);
    }
    accept::check(request.headers(), &operation.response_types())?;
    operation.check_query(request.uri())?;
    operation.check_headers(request.headers());
    if operation.0.get("requestBody").is_none() && !request.body().is_end_stream() {
        warn_of_body(std::mem::take(request.body_mut())).await;
    }
    Ok(next.run(request).await)
}

/// The description of one method of one path.
struct Operation(&'static Json);

impl Operation {
    fn find(method: &Method, route: &str) -> Option<Self> {
        let method = if method == Method::HEAD { "get".into() } else { method.as_str().to_ascii_lowercase() };
        DESCRIPTION["paths"][route.replace('*', "")].get(method).map(Self)
    }

    fn is_public(&self) -> bool {
        self.0["security"] == json!([{}])
    }

    fn response_types(&self) -> Vec<&'static str> {
        let contents = ["200", "201"].map(|status| self.0["responses"][status]["content"].as_object());
        contents.into_iter().flatten().flat_map(Map::keys).map(String::as_str).collect()
    }

    /// The names of the parameters in `query` or `header`.
    fn parameters(&self, place: &'static str) -> impl Iterator<Item = &'static str> {
        let all = self.0["parameters"].as_array().into_iter().flatten();
        all.filter(move |parameter| parameter["in"] == place)
            .flat_map(|parameter| [&parameter["name"], &parameter["x-alias"]])
            .filter_map(Json::as_str)
    }

    fn check_query(&self, uri: &Uri) -> Result<(), Problem> {
        let Some(query) = uri.query() else { return Ok(()) };
        let sends_replacement = query.to_ascii_uppercase().contains("%EF%BF%BD");
        for (name, value) in body::query::<Vec<(String, String)>>(uri)? {
            if !self.parameters("query").any(|known| known == name) {
                warn(&name, "this parameter has no effect on this route");
            } else if value.contains(char::REPLACEMENT_CHARACTER) && !sends_replacement {
                warn(&name, "bytes that are not UTF-8 were replaced with U+FFFD");
            }
        }
        Ok(())
    }

    fn check_headers(&self, headers: &HeaderMap) {
        for name in headers.keys().filter(|name| **name != CLUSTER_ID).map(HeaderName::as_str) {
            if SIGNIFICANT.iter().any(|start| name.starts_with(start))
                && !self.parameters("header").any(|known| known.eq_ignore_ascii_case(name))
            {
                warn(name, "this header has no effect on this route");
            }
        }
        for name in [header::AUTHORIZATION, header::CONTENT_TYPE] {
            if headers.get_all(&name).iter().nth(1).is_some() {
                warn(name.as_str(), "only the first of these headers is used");
            }
        }
    }
}

/// Other stores take options such as a TTL as JSON or form fields, so clients try that here too.
async fn warn_of_body(body: Body) {
    let bytes = match tokio::time::timeout(STRAY_TIMEOUT, to_bytes(body, STRAY_BYTES)).await {
        Ok(Ok(bytes)) if bytes.is_empty() => return,
        read => read.ok().and_then(Result::ok).unwrap_or_default(),
    };
    let text = String::from_utf8_lossy(&bytes);
    let object = serde_json::from_str::<Map<String, Json>>(&text);
    let fields: Vec<&str> = match &object {
        Ok(object) => object.keys().map(String::as_str).collect(),
        Err(_) => text.split('&').filter_map(|field| Some(field.split_once('=')?.0)).collect(),
    };
    if fields.is_empty() {
        warn("body", "this route takes no body");
    }
    for field in fields {
        warn(field, "this body field has no effect: options belong in the query string");
    }
}
