//! Error responses in `application/problem+json` format (RFC 9457), with the same error codes as the libraries.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use paxoskv_core::codec::Escaped;
use paxoskv_core::{Cluster, Effect, Error};

use crate::json;
use crate::json::ordered::{Json, object};
use crate::pass::BadPass;

/// The `Retry-After` value, in seconds.
const TRY_AGAIN: HeaderValue = HeaderValue::from_static("1");

/// An error response.
#[derive(Clone, Debug)]
pub(super) struct Problem {
    status: StatusCode,
    code: &'static str,
    detail: String,
    /// The `WWW-Authenticate` value (RFC 6750, section 3).
    challenge: Option<&'static str>,
    /// Whether a write's result is lost, so that repeating it is pointless.
    is_forgotten: bool,
}

impl Problem {
    pub(super) fn new(status: StatusCode, code: &'static str, detail: impl Into<String>) -> Self {
        Self { status, code, detail: detail.into(), challenge: None, is_forgotten: false }
    }

    /// The request is malformed.
    pub(super) fn invalid(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "InvalidArgument", detail)
    }

    /// The pass does not permit the request.
    pub(super) fn forbidden(detail: impl Into<String>) -> Self {
        let challenge = Some(r#"Bearer realm="paxoskv", error="insufficient_scope""#);
        Self { challenge, ..Self::new(StatusCode::FORBIDDEN, "Refused", detail) }
    }

    /// The request has no pass.
    pub(super) fn no_pass() -> Self {
        let why = "this cluster has a secret, so requests need a pass (access token): create one with \
                   `paxoskv ticket --for 30d` and send it as `Authorization: Bearer …`";
        let challenge = Some(r#"Bearer realm="paxoskv""#);
        Self { challenge, ..Self::new(StatusCode::UNAUTHORIZED, "Refused", why) }
    }

    /// Converts the error of a write. If this node stopped or was refused meanwhile, other nodes may still have applied
    /// the write, so the status is 504 (outcome unknown). So it is if the entry ended during the write.
    pub(super) fn of_change(error: Error) -> Self {
        if error == Error::LeaseEnded {
            let why = "the entry was erased, expired or lost its session during the write, which may have taken \
                       effect before that: read the key before you repeat the write";
            return Self::new(StatusCode::GATEWAY_TIMEOUT, error.code(), why);
        }
        if error == Error::Forgotten {
            let why = "this repeat came after the retention time, so the write's result is no longer known; it may \
                       have won, but cannot take effect any more: read the key instead of repeating the write";
            return Self { is_forgotten: true, ..Self::new(StatusCode::GATEWAY_TIMEOUT, error.code(), why) };
        }
        let is_unsure = matches!(
            error,
            Error::Closed
                | Error::Storage { .. }
                | Error::Refused { .. }
                | Error::Removed { .. }
                | Error::Outdated { .. }
        );
        let problem = Self::from(error);
        if is_unsure { Self { status: StatusCode::GATEWAY_TIMEOUT, ..problem } } else { problem }
    }

    /// Converts the error of the check that precedes a put or a set.
    pub(super) fn of_leases(error: Error) -> Self {
        let why = "nothing was written, because the session has ended, the bound_to key is vacant or the deadline has passed: \
                   open a new session, put that key first, or allow more time";
        match error {
            Error::LeaseEnded => Self::new(StatusCode::CONFLICT, error.code(), why),
            error => error.into(),
        }
    }

    /// Converts the error of an erase or a set. The key is valid, so an invalid argument is a conflict with the entry:
    /// it is not erasable, or has other leases.
    pub(super) fn of_entry(error: Error) -> Self {
        match error {
            Error::InvalidArgument { why } => Self::new(StatusCode::CONFLICT, "InvalidArgument", why),
            error => Self::of_change(error),
        }
    }

    /// Converts the error of a swap. Without an ID, a repeated request cannot tell its own earlier win from a loss.
    pub(super) fn of_swap(error: Error) -> Self {
        let detail = match error {
            Error::LeaseEnded => {
                "the entry ended during the swap: the new value may have been visible briefly"
            }
            Error::Timeout { effect: Effect::Unknown, .. } => {
                "the result is not known: the swap may still take effect, and repeating it then returns 412 unless \
                 both requests have a Paxoskv-Swap-Id"
            }
            Error::NoQuorum { effect: Effect::Unknown, .. } => {
                "no quorum answered in time: the swap may still take effect, and repeating it then returns 412 \
                 unless both requests have a Paxoskv-Swap-Id"
            }
            error => return Self::of_change(error),
        };
        Self::new(StatusCode::GATEWAY_TIMEOUT, error.code(), detail)
    }

    /// The named resource does not exist.
    pub(super) fn absent(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, "Absent", detail)
    }

    /// The same problem, as the reason why a precondition has failed.
    pub(super) fn of_precondition(self) -> Self {
        Self { status: StatusCode::PRECONDITION_FAILED, ..self }
    }

    /// Names the key that the request is for. `typed` is the key as the client wrote it.
    pub(super) fn of_key(self, typed: &str) -> Self {
        match json::from_argument(typed) {
            Ok(key) if !self.detail.starts_with(&format!("{typed} has ")) => {
                self.naming(&format!("key {}", Escaped(&Json::from_cbor(&key).to_string())))
            }
            _ => self,
        }
    }

    /// Starts the detail with a subject such as `lock "printer"`, unless it has that, as a pass's refusal does.
    pub(super) fn naming(self, subject: &str) -> Self {
        match self.status == StatusCode::FORBIDDEN || self.detail.contains(subject) {
            true => self,
            false => Self { detail: format!("{subject:.200}: {}", self.detail), ..self },
        }
    }

    pub(super) fn code(&self) -> &'static str {
        self.code
    }

    pub(super) fn to_json(&self) -> Json {
        let title = self.status.canonical_reason().unwrap_or("Error");
        let mut problem = object!({
            "title": title, "status": self.status.as_u16(), "code": self.code, "detail": &self.detail,
        });
        if self.is_forgotten {
            problem["forgotten"] = Json::Bool(true);
        }
        problem
    }
}

impl From<BadPass> for Problem {
    fn from(why: BadPass) -> Self {
        let challenge = Some(r#"Bearer realm="paxoskv", error="invalid_token""#);
        Self { challenge, ..Self::new(StatusCode::UNAUTHORIZED, "Refused", why.to_string()) }
    }
}

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let status = match &error {
            Error::InvalidArgument { .. } | Error::Undecodable { .. } => StatusCode::BAD_REQUEST,
            Error::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Error::LeaseEnded | Error::WriteOnce => StatusCode::CONFLICT,
            Error::Overloaded { .. } => StatusCode::TOO_MANY_REQUESTS,
            Error::StoreFull { .. } => StatusCode::INSUFFICIENT_STORAGE,
            // 504 means that the outcome is unknown.
            Error::Timeout { effect: Effect::Unknown, .. }
            | Error::NoQuorum { effect: Effect::Unknown, .. } => StatusCode::GATEWAY_TIMEOUT,
            Error::Storage { .. } => StatusCode::INTERNAL_SERVER_ERROR,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        Self::new(status, error.code(), error.to_string())
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let headers =
            [(header::CONTENT_TYPE, "application/problem+json"), (header::CACHE_CONTROL, "no-store")];
        let challenge = self.challenge.map(|challenge| [(header::WWW_AUTHENTICATE, challenge)]);
        let mut response = (self.status, headers, challenge, self.to_json().to_string()).into_response();
        if matches!(self.status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE) {
            response.headers_mut().insert(header::RETRY_AFTER, TRY_AGAIN);
        }
        response.extensions_mut().insert(self);
        response
    }
}

/// Whether the response says that its node is leaving or has stopped.
pub(crate) fn is_closed(response: &Response) -> bool {
    response.extensions().get::<Problem>().is_some_and(|problem| problem.code == Error::Closed.code())
}

/// If the response is a problem, adds the seats whose disk or settings can cause it.
pub(super) async fn add_cause(cluster: &Cluster, mut response: Response) -> Response {
    let Some(mut problem) = response.extensions_mut().remove::<Problem>() else { return response };
    // Boxed, so that the future of every request does not grow.
    problem.detail = Box::pin(cluster.explain_code(problem.code, problem.detail)).await;
    response.headers_mut().remove(header::CONTENT_LENGTH);
    let body = problem.to_json().to_string();
    response.extensions_mut().insert(problem);
    response.map(|_| body.into())
}
