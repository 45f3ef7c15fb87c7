//! The request handlers, and the code that only they share.

mod check;
mod cut_off;
mod erase_prefix;
mod holders;
mod keep_alive;
mod kv;
mod label;
mod listing;
mod locks;
pub(super) mod metrics;
pub(super) mod page;
mod sessions;
mod status;
mod swap;
pub(super) mod trouble;
mod ttl;
mod watch;

use axum::Router;
use axum::routing::{get, post, put};

use super::{Served, openapi};

/// All routes but those of the [page].
pub(super) fn api() -> Router<Served> {
    Router::new()
        .route("/v1/kv/{*key}", get(kv::get).put(kv::put).delete(kv::delete))
        .route("/v1/keys", get(kv::keys).delete(erase_prefix::erase))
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
        .route("/v1/check", get(check::check))
        .route("/healthz", get(status::health))
        .route("/readyz", get(status::ready))
        .route("/metrics", get(metrics::show))
        .route("/openapi.json", get(openapi::show))
}
