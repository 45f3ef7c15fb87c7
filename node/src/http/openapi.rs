//! Holds every request to the OpenAPI description.
//!
//! A route that is not described is not served, one that is not described as public needs a pass, and input that is not
//! described gets a warning. Tests that follow the description therefore cover the whole API.

use std::sync::LazyLock;
use std::time::Duration;

use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, Method, Uri, header};
use axum::response::{IntoResponse, Response};

use super::access::Access;
use super::body;
use super::headers::accept;
use super::headers::cluster_id::CLUSTER_ID;
use super::headers::warning::warn;
use super::problem::Problem;
use crate::json::ordered::{Json, Map, object};

const TEXT: &str = include_str!("openapi.json");

static DESCRIPTION: LazyLock<Json> = LazyLock::new(|| serde_json::from_str(TEXT).unwrap_or_default());

static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(|| {
    let members = |object: &'static Json| object.as_object().into_iter().flatten();
    members(&DESCRIPTION["paths"])
        .flat_map(|(path, item)| {
            members(item).filter_map(|(method, json)| Operation::new(path, method, json))
        })
        .collect()
});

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

/// The description of one method of one path.
pub(super) struct Operation {
    method: Method,
    path: &'static str,
    needs_pass: bool,
    takes_body: bool,
    response_types: Vec<&'static str>,
    /// The names of the query parameters and of the headers.
    query: Vec<&'static str>,
    headers: Vec<&'static str>,
}

impl Operation {
    fn new(path: &'static str, method: &str, json: &'static Json) -> Option<Self> {
        let contents = ["200", "201"].map(|status| json["responses"][status]["content"].as_object());
        let parameters = |place: &str| {
            let all = json["parameters"].as_array().into_iter().flatten();
            all.filter(|parameter| parameter["in"].as_str() == Some(place))
                .flat_map(|parameter| [&parameter["name"], &parameter["x-alias"]])
                .filter_map(Json::as_str)
                .collect()
        };
        Some(Self {
            method: method.to_ascii_uppercase().parse().ok()?,
            path,
            // A WebSocket can carry its pass in another header, so its handler authenticates it.
            needs_pass: json["security"] != Json::Array(vec![object!({})])
                && json["responses"].get("101").is_none(),
            takes_body: json.get("requestBody").is_some(),
            response_types: contents.into_iter().flatten().flat_map(Map::keys).map(String::as_str).collect(),
            query: parameters("query"),
            headers: parameters("header"),
        })
    }

    /// `route` is the router's pattern, which has `{*key}` where the description has `{key}`.
    pub(super) fn find(method: &Method, route: &str) -> Option<&'static Self> {
        let method = if method == Method::HEAD { &Method::GET } else { method };
        let (start, end) = route.split_once('*').unwrap_or((route, ""));
        OPERATIONS.iter().find(|known| known.method == method && known.path.strip_prefix(start) == Some(end))
    }

    /// Authenticates and checks a request before its handler runs.
    pub(super) async fn enforce(&self, access: &Access, request: &mut Request) -> Result<(), Problem> {
        if self.needs_pass {
            let rights = match request.uri().path() {
                "/metrics" => access.of_scrape(request.headers())?,
                _ => access.of_request(request.headers())?,
            };
            request.extensions_mut().insert(rights);
        }
        accept::check(request.headers(), &self.response_types)?;
        self.check_query(request.uri())?;
        self.check_headers(request.headers());
        if !self.takes_body && !request.body().is_end_stream() {
            warn_of_body(std::mem::take(request.body_mut())).await;
        }
        Ok(())
    }

    fn check_query(&self, uri: &Uri) -> Result<(), Problem> {
        let Some(query) = uri.query() else { return Ok(()) };
        let sends_replacement = query.to_ascii_uppercase().contains("%EF%BF%BD");
        for (name, value) in body::query::<Vec<(String, String)>>(uri)? {
            if !self.query.contains(&name.as_str()) {
                warn(&name, "this parameter has no effect on this route");
            } else if value.contains(char::REPLACEMENT_CHARACTER) && !sends_replacement {
                warn(&name, "bytes that are not UTF-8 were replaced with U+FFFD");
            }
        }
        Ok(())
    }

    fn check_headers(&self, headers: &HeaderMap) {
        let is_universal = |name: &HeaderName| name == CLUSTER_ID || name == header::IF_NONE_MATCH;
        for name in headers.keys().filter(|name| !is_universal(name)).map(HeaderName::as_str) {
            if SIGNIFICANT.iter().any(|start| name.starts_with(start))
                && !self.headers.iter().any(|known| known.eq_ignore_ascii_case(name))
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
    let object = serde_json::from_str::<serde_json::Map<String, serde_json::Value>>(&text);
    let mut fields: Vec<&str> = match &object {
        Ok(object) => object.keys().map(String::as_str).collect(),
        Err(_) => text.split('&').filter_map(|field| Some(field.split_once('=')?.0)).collect(),
    };
    // The order of a map depends on the features of serde_json.
    fields.sort_unstable();
    if fields.is_empty() {
        warn("body", "this route takes no body");
    }
    for field in fields {
        warn(field, "this body field has no effect: options belong in the query string");
    }
}
