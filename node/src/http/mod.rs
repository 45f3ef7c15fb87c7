//! The HTTP API, served on the node's listen address.
//!
//! | Request | Purpose |
//! |---|---|
//! | `PUT /v1/kv/{key}` | Put a value unless the key has one; overwrite with `?set`; swap with `If-Match` |
//! | `GET /v1/kv/{key}` | Get a value |
//! | `DELETE /v1/kv/{key}` | Erase an erasable entry |
//! | `GET` and `DELETE /v1/keys` | List or erase keys by prefix |
//! | `GET /v1/watch/{key}`, `GET /v1/watch` | Watch a key or a prefix |
//! | `POST /v1/sessions`, `PUT` and `DELETE /v1/sessions/{id}` | Open, renew and close sessions |
//! | `GET /v1/sessions` | List what each session holds |
//! | `POST` and `DELETE /v1/locks/{name}` | Acquire and release locks |
//! | `POST`, `GET` and `DELETE /v1/elections/{name}` | Campaign, get the leader and resign |
//! | `GET /v1/status`, `/healthz`, `/readyz`, `/metrics` | Status, health checks and metrics |
//! | `GET /v1/check` | Problems of the cluster, and each seat's link and lag |
//! | `GET /` | Web page |
//! | `GET /openapi.json` | OpenAPI description |
//!
//! The OpenAPI description has the parameters, responses and errors.

mod access;
mod body;
#[cfg(test)]
mod ended_writes;
mod headers;
mod limits;
mod middleware;
mod openapi;
mod problem;
#[cfg(test)]
mod round_trips;
mod routes;
mod texts;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::{HeaderName, StatusCode};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use paxoskv_core::Cluster;
use paxoskv_links::Secret;
use paxoskv_links::outstanding::Outstanding;
use serde::{Deserialize, Deserializer};
use tokio::time::Instant;

use access::Access;
use limits::permits::Permits;
use limits::quota::Quota;
use limits::upload::Uploads;
use middleware::Routes;
use problem::Problem;
pub(crate) use problem::is_closed;
use routes::metrics::Metrics;
use routes::page;
use routes::trouble::Trouble;
use texts::Texts;

/// The header in which a reconnecting watcher names the last event that it received.
const LAST_EVENT: HeaderName = HeaderName::from_static("last-event-id");

/// The default request timeout, and the maximum of a timeout or a wait.
const TIMEOUT: Duration = Duration::from_secs(10);
const LONGEST: Duration = Duration::from_secs(3600);

/// The limit on the total size of the values in a listing page, in bytes.
const MOST_BYTES: usize = 4 << 20;

/// State shared by all handlers.
type Served = Arc<Shared>;

struct Shared {
    cluster: Cluster,
    access: Access,
    texts: Texts,
    quota: Quota,
    permits: Permits,
    metrics: Metrics,
    uploads: Uploads,
}

/// All routes of the [module](self).
pub(crate) fn routes(
    cluster: Cluster,
    secret: Option<Secret>,
    max_value: usize,
    outstanding: Vec<Arc<Outstanding>>,
    budget: crate::limits::HttpBudget,
    tls: paxoskv_transport_ws::Tls,
) -> Router {
    let trouble = Trouble { cluster: cluster.clone(), tls };
    let (access, permits, metrics) =
        (Access(secret), Permits::new(budget), Metrics::new(outstanding, trouble));
    let quota = Quota::default();
    let uploads = Uploads::new(max_value, crate::limits::memory_limit());
    let served =
        Arc::new(Shared { cluster, access, texts: Texts::default(), quota, permits, metrics, uploads });
    let layer = |routes| from_fn_with_state((Arc::clone(&served), routes), middleware::serve);
    routes::api()
        .with_state(Arc::clone(&served))
        .route_layer(layer(Routes::Api))
        .merge(page::routes().layer(layer(Routes::Page)))
}

/// Builds an error response in the API's format.
pub(crate) fn problem(status: StatusCode, code: &'static str, why: String) -> Response {
    Problem::new(status, code, why).into_response()
}

/// The requested timeout, or the default.
fn within(timeout: Option<Timeout>) -> Duration {
    timeout.map_or(TIMEOUT, |Timeout(time)| time)
}

/// The time limit of a request that makes several calls.
#[derive(Clone, Copy)]
struct Deadline(Instant);

impl Deadline {
    fn after(timeout: Option<Timeout>) -> Self {
        Self(Instant::now() + within(timeout))
    }

    fn left(self) -> Duration {
        self.0.saturating_duration_since(Instant::now())
    }
}

/// A duration in a query string, such as `30s` or `2h`.
#[derive(Clone, Copy)]
struct Time(Duration);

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

/// The parameter `timeout`, which is at most `LONGEST`.
#[derive(Clone, Copy)]
struct Timeout(Duration);

impl<'de> Deserialize<'de> for Timeout {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Time::deserialize(deserializer)? {
            Time(time) if time <= LONGEST => Ok(Self(time)),
            _ => Err(serde::de::Error::custom("a timeout can be at most 1h")),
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
