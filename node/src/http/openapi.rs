//! Holds every request to the OpenAPI description.
//!
//! A route that is not described is not served, one that is not described as public needs a pass, and input that is not
//! described is refused. Tests that follow the description therefore cover the whole API.

use std::sync::LazyLock;
use std::time::Duration;

use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use paxoskv_core::codec::Quoted;

use super::access::Access;
use super::body;
use super::headers::accept;
use super::headers::cluster_id::CLUSTER_ID;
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

/// The starts of the names of headers that change what a request does. Browsers and proxies add many others. The
/// response itself shows that one such as `Range` or `If-Modified-Since` was not applied.
const SIGNIFICANT: [&str; 7] = [
    "if-match",
    "if-unmodified-since",
    "paxoskv-",
    "content-range",
    "last-event-id",
    "idempotency-key",
    "x-http-method",
];

/// These have no options, and refusing a monitor's extra input would make it restart a healthy node.
const PROBES: [&str; 2] = ["/healthz", "/readyz"];

/// Limits on reading the body of a route that takes none.
const STRAY_BYTES: usize = 4096;
const STRAY_TIMEOUT: Duration = Duration::from_secs(5);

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
        if PROBES.contains(&self.path) {
            return Ok(());
        }
        self.check_query(request.uri())?;
        self.check_headers(request.headers())?;
        if !self.takes_body && !request.body().is_end_stream() {
            self.check_no_body(std::mem::take(request.body_mut())).await?;
        }
        Ok(())
    }

    fn check_query(&self, uri: &Uri) -> Result<(), Problem> {
        let Some(query) = uri.query() else { return Ok(()) };
        let sends_replacement = query.to_ascii_uppercase().contains("%EF%BF%BD");
        for (name, value) in body::query::<Vec<(String, String)>>(uri)? {
            if !self.query.contains(&name.as_str()) {
                let why = format!("unknown parameter {}: this route takes {}", Quoted(&name), self.options());
                return Err(Problem::invalid(why));
            }
            if value.contains(char::REPLACEMENT_CHARACTER) && !sends_replacement {
                return Err(Problem::invalid(format!("the parameter {} is not UTF-8", Quoted(&name))));
            }
        }
        Ok(())
    }

    fn check_headers(&self, headers: &HeaderMap) -> Result<(), Problem> {
        for name in headers.keys().filter(|name| **name != CLUSTER_ID).map(HeaderName::as_str) {
            if SIGNIFICANT.iter().any(|start| name.starts_with(start))
                && !self.headers.iter().any(|known| known.eq_ignore_ascii_case(name))
            {
                return Err(Problem::invalid(format!(
                    "this route does not support the header {name}: omit it"
                )));
            }
        }
        let mut encodings = headers.get_all(header::CONTENT_ENCODING).iter();
        if encodings.any(|encoding| !encoding.as_bytes().eq_ignore_ascii_case(b"identity")) {
            return Err(body::unsupported(
                "the header content-encoding is not supported: send the body as it is",
            ));
        }
        for name in [header::AUTHORIZATION, header::CONTENT_TYPE] {
            if headers.get_all(&name).iter().any(|line| Some(line) != headers.get(&name)) {
                return Err(Problem::invalid(format!("the header {name} has different values: send one")));
            }
        }
        Ok(())
    }

    /// Other stores take options such as a TTL as JSON or form fields, so clients try that here too. Some libraries
    /// send `{}` or `null` for no body.
    async fn check_no_body(&self, body: Body) -> Result<(), Problem> {
        let Ok(read) = tokio::time::timeout(STRAY_TIMEOUT, to_bytes(body, STRAY_BYTES)).await else {
            return Err(Problem::new(
                StatusCode::REQUEST_TIMEOUT,
                "Timeout",
                "timed out reading the request body",
            ));
        };
        if read.is_ok_and(|bytes| matches!(bytes.trim_ascii(), b"" | b"{}" | b"null")) {
            return Ok(());
        }
        Err(Problem::invalid(format!(
            "this route takes no body: in the query string, it takes {}",
            self.options()
        )))
    }

    fn options(&self) -> String {
        if self.query.is_empty() { "no parameters".into() } else { self.query.join(", ") }
    }
}
