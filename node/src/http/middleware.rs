//! The steps before and after every handler.
//!
//! They form one layer, because axum clones and boxes all inner layers at each layer of each request.

use std::pin::pin;
use std::time::Instant;

use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use tracing::{Instrument, debug, debug_span};

use super::problem::Problem;
use super::{Served, cluster_id, cors, metrics, openapi, problem, warning};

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
        Routes::Page => next.run(request).await,
        Routes::Api => {
            let handle = pin!(async {
                cluster_id::check(&served.cluster, request.headers())?;
                let Some(operation) = openapi::Operation::find(&method, route) else {
                    return Ok(StatusCode::METHOD_NOT_ALLOWED.into_response());
                };
                operation.enforce(&served.access, &mut request).await?;
                Ok::<_, Problem>(next.run(request).await)
            });
            let mut response = warning::collect(handle).instrument(span.clone()).await;
            cluster_id::add(&served.cluster, response.headers_mut());
            response
        }
    };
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
