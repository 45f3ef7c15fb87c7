//! The steps before and after every handler.
//!
//! They form one layer, because axum clones and boxes all inner layers at each layer of each request.

use std::pin::pin;
use std::time::Instant;

use axum::body::HttpBody;
use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use tracing::{Instrument, debug, debug_span};

use super::headers::{cluster_id, condition, cors};
use super::limits::pacer;
use super::problem::Problem;
use super::routes::metrics;
use super::{Served, openapi, problem};

/// The kind of routes that a layer wraps.
#[derive(Clone, Copy)]
pub(super) enum Routes {
    Api,
    /// The page's files and unknown paths, which need no pass.
    Page,
}

pub(super) async fn serve(
    State((served, routes)): State<(Served, Routes)>,
    mut request: Request,
    next: Next,
) -> Response {
    let origin = request.headers().get(header::ORIGIN).cloned();
    if request.method() == Method::OPTIONS {
        return cors::preflight(origin);
    }
    let (method, uri, began) = (request.method().clone(), request.uri().clone(), Instant::now());
    let route = request.extensions().get::<MatchedPath>().cloned();
    let (label, route) = (metrics::label(&method), route.as_ref().map_or("", MatchedPath::as_str));
    let span = debug_span!("http", method = label, route);
    let response = match routes {
        Routes::Page if route.is_empty() || !method.is_safe() => next.run(request).await,
        Routes::Page => handle(route, request, next).await.into_response(),
        Routes::Api => {
            let checked = pin!(async {
                cluster_id::check(&served.cluster, request.headers())?;
                let Some(operation) = openapi::Operation::find(&method, route) else {
                    return Ok(StatusCode::METHOD_NOT_ALLOWED.into_response());
                };
                operation.enforce(&served.access, &mut request).await?;
                handle(route, request, next).await
            });
            let response = checked.instrument(span.clone()).await.into_response();
            let mut response = problem::add_cause(&served.cluster, response).await;
            cluster_id::add(&served.cluster, response.headers_mut());
            response
        }
    };
    if let size @ pacer::WRITE.. = response.size_hint().lower() as usize {
        served.texts.pacer.admit(size).await;
    }
    let mut response = explain(&method, &uri, response);
    // A cache would otherwise be free to serve an outdated value, or an outdated 404.
    response
        .headers_mut()
        .entry(header::CACHE_CONTROL)
        .or_insert(const { HeaderValue::from_static("no-store") });
    cors::allow(origin, response.headers_mut());
    debug!(parent: &span, status = response.status().as_u16(), "answered");
    served.metrics.count(label, route, response.status(), began.elapsed());
    response
}

/// Runs the handler, and applies `If-None-Match` unless that does. Only keys have tags, so only `*` can match here.
async fn handle(route: &str, request: Request, next: Next) -> Result<Response, Problem> {
    let is_claim = request.method() == Method::POST && route != "/v1/sessions";
    if is_claim || route.starts_with("/v1/kv/") || !condition::needs_absence(request.headers())? {
        return Ok(next.run(request).await);
    }
    if !request.method().is_safe() {
        let why = "If-None-Match: * can never hold, because this request needs its target to exist: omit the header";
        return Err(Problem::new(StatusCode::PRECONDITION_FAILED, "InvalidArgument", why));
    }
    let response = next.run(request).await;
    Ok(if response.status().is_success() { StatusCode::NOT_MODIFIED.into_response() } else { response })
}

/// Adds a problem body to the router's own 404 and 405 responses, which have none.
fn explain(method: &Method, uri: &Uri, mut response: Response) -> Response {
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
