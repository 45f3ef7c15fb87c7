//! CORS headers. The node's guard has already refused origins that are not allowed, so any origin is mirrored.

use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::{IntoResponse, Response};

const METHODS: &str = "GET,PUT,POST,DELETE";
const REQUEST_HEADERS: &str = "authorization,content-type,accept,if-match,if-none-match,paxoskv-swap-id,\
     last-event-id,paxoskv-cluster-id";
const RESPONSE_HEADERS: &str = "paxoskv-generation,paxoskv-won,etag,retry-after,www-authenticate,paxoskv-quorum,\
                                paxoskv-cluster-id,paxoskv-expires-at,paxoskv-ttl-ms";

/// The response to any `OPTIONS` request.
pub(in crate::http) fn preflight(origin: Option<HeaderValue>) -> Response {
    let allowed = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, METHODS),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, REQUEST_HEADERS),
    ];
    let mut response = allowed.into_response();
    allow(origin, response.headers_mut());
    response
}

/// Lets a page of `origin` read a response. Other responses need no `Vary`, because no cache may reuse them.
pub(in crate::http) fn allow(origin: Option<HeaderValue>, response: &mut HeaderMap) {
    let Some(origin) = origin else { return };
    response.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    response.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(RESPONSE_HEADERS));
    response.append(header::VARY, header::ORIGIN.into());
}
