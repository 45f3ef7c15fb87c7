//! The HTTP API, served on the node's listen address.
//!
//! | Request | Purpose |
//! |---|---|
//! | `PUT /v1/kv/{key}` | Put a value unless the key has one; overwrite with `?set`; swap with `If-Match` |
//! | `GET /v1/kv/{key}` | Get a value |
//! | `DELETE /v1/kv/{key}` | Erase an erasable entry |
//! | `GET /v1/keys` | List keys by prefix |
//! | `GET /v1/watch/{key}`, `GET /v1/watch` | Watch a key or a prefix |
//! | `POST /v1/sessions`, `PUT` and `DELETE /v1/sessions/{id}` | Open, renew and close sessions |
//! | `GET /v1/sessions` | List what each session holds |
//! | `POST` and `DELETE /v1/locks/{name}` | Acquire and release locks |
//! | `POST`, `GET` and `DELETE /v1/elections/{name}` | Campaign, get the leader and resign |
//! | `GET /v1/status`, `/healthz`, `/readyz`, `/metrics` | Status, health checks and metrics |
//! | `GET /` | Web page |
//! | `GET /openapi.json` | OpenAPI description |
//!
//! `docs/reference/http.md` describes the parameters, responses and errors.

mod accept;
mod access;
mod body;
mod cluster_id;
mod condition;
mod held;
mod holders;
mod kv;
mod label;
mod locks;
mod metrics;
mod openapi;
mod page;
mod problem;
mod quota;
mod room;
mod sessions;
mod status;
mod swap;
mod warning;
mod watch;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::{HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::{from_fn, from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use paxoskv_core::Cluster;
use paxoskv_links::Secret;
use paxoskv_links::outstanding::Outstanding;
use serde::{Deserialize, Deserializer};
use tokio::time::Instant;
use tower_http::cors::{AllowOrigin, CorsLayer};

use access::Access;
use cluster_id::CLUSTER_ID;
use held::Held;
use metrics::Metrics;
use problem::Problem;
use quota::Quota;
use room::Room;

/// The header in which a reconnecting watcher names the last event that it received.
const LAST_EVENT: HeaderName = HeaderName::from_static("last-event-id");

/// The default and maximum request timeout.
const TIMEOUT: Duration = Duration::from_secs(10);
const LONGEST: Duration = Duration::from_secs(3600);

/// The limit on the total size of the values in a listing page, in bytes.
const MOST_BYTES: usize = 4 << 20;

/// State shared by all handlers.
#[derive(Clone)]
struct Served {
    cluster: Cluster,
    access: Access,
    held: Held,
    quota: Arc<Quota>,
    room: Arc<Room>,
    metrics: Arc<Metrics>,
    /// The maximum value size in bytes.
    max_value: usize,
}

/// All routes of the [module](self).
pub(crate) fn routes(
    cluster: Cluster,
    secret: Option<Secret>,
    max_value: usize,
    outstanding: Vec<Arc<Outstanding>>,
    budget: crate::budget::HttpBudget,
) -> Router {
    let (access, room) = (Access(secret), Arc::new(Room::new(budget)));
    let metrics = Arc::new(Metrics::new(outstanding));
    let served =
        Served { cluster, access, held: Held::default(), quota: Arc::default(), room, metrics, max_value };
    Router::new()
        .route("/v1/kv/{*key}", get(kv::get).put(kv::put).delete(kv::delete))
        .route("/v1/keys", get(kv::keys))
        .route("/v1/watch", get(watch::many))
        .route("/v1/watches", get(watch::socket))
        .route("/v1/watch/{*key}", get(watch::one))
        .route("/v1/sessions", get(holders::sessions).post(sessions::open))
        .route("/v1/sessions/{id}", put(sessions::renew).delete(sessions::close))
        .route("/v1/locks", get(holders::locks))
        .route("/v1/elections", get(holders::elections))
        .route("/v1/locks/{*name}", post(locks::lock).delete(locks::unlock))
        .route("/v1/elections/{*name}", get(holders::leader).post(locks::campaign).delete(locks::resign))
        .route("/v1/status", get(status::status))
        .route("/healthz", get(status::health))
        .route("/readyz", get(status::ready))
        .route("/metrics", get(metrics::show))
        .route("/openapi.json", get(openapi::show))
        .route_layer(from_fn_with_state(served.clone(), openapi::enforce))
        .route_layer(from_fn(warning::collect))
        .route_layer(from_fn_with_state(served.cluster.clone(), cluster_id::check))
        .merge(page::routes())
        .layer(map_response(explain))
        .layer(map_response(forbid_caching))
        .layer(from_fn_with_state(served.clone(), metrics::count))
        .layer(DefaultBodyLimit::disable())
        .layer(cors())
        .with_state(served)
}

/// The origin has already been checked, so CORS can mirror it.
fn cors() -> CorsLayer {
    CorsLayer::new()
        .allow_origin(AllowOrigin::mirror_request())
        .allow_methods([Method::GET, Method::PUT, Method::POST, Method::DELETE])
        .allow_headers([
            header::AUTHORIZATION,
            header::CONTENT_TYPE,
            header::ACCEPT,
            header::IF_MATCH,
            condition::SWAP_ID,
            LAST_EVENT,
            CLUSTER_ID,
        ])
        .expose_headers([
            body::GENERATION,
            body::WON,
            header::ETAG,
            header::RETRY_AFTER,
            header::WWW_AUTHENTICATE,
            HeaderName::from_static("paxoskv-quorum"),
            warning::WARNING,
            CLUSTER_ID,
        ])
}

/// Adds a problem body to the router's own 404 and 405 responses, which have none.
async fn explain(method: Method, uri: Uri, mut response: Response) -> Response {
    let status = response.status();
    let (code, why) = match status {
        _ if response.headers().contains_key(header::CONTENT_TYPE) => return response,
        StatusCode::NOT_FOUND => ("Absent", "no such path"),
        StatusCode::METHOD_NOT_ALLOWED => ("InvalidArgument", "method not allowed for this path"),
        _ => return response,
    };
    let why = format!("{why} ({method} {}): see /openapi.json for the routes", uri.path());
    let mut explained = problem(status, code, why);
    if let Some(methods) = response.headers_mut().remove(header::ALLOW) {
        explained.headers_mut().insert(header::ALLOW, methods);
    }
    explained
}

/// A cache would otherwise be free to serve an outdated value, or an outdated 404.
async fn forbid_caching(mut response: Response) -> Response {
    response.headers_mut().entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Builds an error response in the API's format.
pub(crate) fn problem(status: StatusCode, code: &'static str, why: String) -> Response {
    Problem::new(status, code, why).into_response()
}

/// The requested timeout, capped at `LONGEST`, or the default.
fn within(time: Option<Time>) -> Duration {
    time.map_or(TIMEOUT, |time| time.at_most_longest("timeout"))
}

/// The time limit of a request that makes several calls.
#[derive(Clone, Copy)]
struct Deadline(Instant);

impl Deadline {
    fn after(timeout: Option<Time>) -> Self {
        Self(Instant::now() + within(timeout))
    }

    fn left(self) -> Duration {
        self.0.saturating_duration_since(Instant::now())
    }
}

/// A duration in a query string, such as `30s` or `2h`.
#[derive(Clone, Copy)]
struct Time(Duration);

impl Time {
    fn at_most_longest(self, name: &str) -> Duration {
        warning::clamp(name, self.0, Duration::ZERO, LONGEST)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let wrong = |why: &dyn Display| {
            serde::de::Error::custom(format!("{text:?} is not a duration such as 30s: {why}"))
        };
        match humantime::parse_duration(&text) {
            Ok(_) if text == "0" => Err(wrong(&"it has no unit")),
            parsed => parsed.map(Self).map_err(|error| wrong(&error)),
        }
    }
}

/// A boolean parameter that is true if present without a value.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Flag(bool);

impl<'de> Deserialize<'de> for Flag {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match &*String::deserialize(deserializer)? {
            "" | "true" | "1" => Ok(Self(true)),
            "false" | "0" => Ok(Self(false)),
            other => Err(serde::de::Error::custom(format!("{other:?} is neither true nor false"))),
        }
    }
}
