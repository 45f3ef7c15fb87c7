//! Opening, renewing and closing sessions.
//!
//! The cluster holds them as TTL sessions, so any node serves any of them.

use std::time::Duration;

use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Json, Response};
use paxoskv_core::recipes::delegated::{
    RequestName, RequestNumber, close_session, evict_session, open_for_claim,
};
use paxoskv_core::{Error, SessionId, Value};
use serde::Deserialize;

use super::keep_alive::EVENTS;
use super::label::{Label, authorise};
use crate::http::access::{Need, Rights};
use crate::http::headers::accept;
use crate::http::problem::Problem;
use crate::http::{Deadline, Flag, LONGEST, Served, Time, Timeout, body};
use crate::json::ordered::object;
use crate::json::ordered::objects::millis;

/// The default TTL.
const USUAL: Duration = Duration::from_secs(10);

/// The least time for opening a session, and the shortest interval between comments.
const SHORTEST: Duration = Duration::from_secs(1);

/// A request with a shorter `wait` than this tries once and does not queue.
pub(super) const NO_WAIT: Duration = Duration::from_secs(1);

/// The parameters for opening a session, and for acquiring or releasing a lock or leadership. The OpenAPI
/// description has already refused those that a route does not take.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct HoldQuery {
    pub(super) ttl: Option<Time>,
    pub(super) wait: Option<Time>,
    session: Option<String>,
    /// Replaces the name `-` in the path.
    pub(super) name: Option<String>,
    /// A label for the holder, shown in listings.
    pub(super) by: Option<String>,
    /// Whether to take the lock in shared mode.
    pub(super) shared: Flag,
    /// The most holders of a counting lock.
    limit: Option<String>,
    /// Whether to end the holder's session instead of waiting.
    pub(super) steal: Flag,
    /// The fencing token of the acquisition to release.
    pub(super) token: Option<u64>,
    pub(super) timeout: Option<Timeout>,
    /// The name of a request within `session`: a number, or `own`.
    request: Option<String>,
    /// Whether the node renews `session` while the request waits.
    pub(super) renew: Option<Flag>,
    /// Whether the session to open is for one lock or leadership.
    claim: Flag,
    /// The interval at which a waiting claim sends comments.
    #[serde(skip)]
    pub(super) keep_alive: Option<Duration>,
}

impl HoldQuery {
    /// A claim that tries once cannot use `wait` as its time limit, so it takes `timeout`. For one that queues and
    /// prefers events, `timeout` limits the silence.
    pub(super) fn of_claim(request: &Request) -> Result<Self, Problem> {
        let mut query: Self = body::query(request.uri())?;
        let tries_once = query.wait.is_some_and(|Time(wait)| wait < NO_WAIT);
        let Some(Timeout(silence)) = query.timeout.take_if(|_| !tries_once) else { return Ok(query) };
        if accept::choose(request.headers(), &["application/json", EVENTS]) != Some(EVENTS) {
            let why =
                "timeout needs a wait below 1s, or Accept: text/event-stream: use wait to limit the time";
            return Err(Problem::invalid(why));
        }
        if silence < SHORTEST {
            return Err(Problem::invalid("the timeout of a request that waits must be at least 1s"));
        }
        Ok(Self { keep_alive: Some(silence), ..query })
    }

    pub(super) fn limit(&self) -> Result<Option<u32>, Problem> {
        let Some(text) = &self.limit else { return Ok(None) };
        let why = match text.parse() {
            Ok(0) | Err(_) => format!("limit must be a whole number from 1 to {}", u32::MAX),
            Ok(_) if self.shared.0 || self.steal.0 => {
                "limit cannot be combined with shared or steal".to_owned()
            }
            Ok(holders) => return Ok(Some(holders)),
        };
        Err(Problem::invalid(why))
    }

    pub(super) fn ttl(&self) -> Duration {
        self.ttl.map_or(USUAL, |Time(ttl)| ttl)
    }

    pub(super) fn session(&self) -> Result<Option<SessionId>, Problem> {
        Ok(self.session.as_deref().map(str::parse).transpose()?)
    }

    pub(super) fn request(&self, session: SessionId) -> Result<Option<RequestName>, Problem> {
        let name = match self.request.as_deref() {
            None => return Ok(None),
            Some("own") => RequestName::Own,
            Some(number) => {
                let number =
                    number.parse().map_err(|_| Problem::invalid("request must be a whole number, or own"))?;
                RequestName::Number(RequestNumber::new(number)?)
            }
        };
        let conflict = |error: Error| Problem::new(StatusCode::CONFLICT, error.code(), error.to_string());
        name.check(session).map(Some).map_err(conflict)
    }

    pub(super) fn is_renewed_by_client(&self) -> bool {
        self.renew == Some(Flag(false))
    }

    pub(super) fn is_named(&self) -> bool {
        self.request.is_some()
    }

    /// Whether it has a parameter that makes sense only with `session`.
    pub(super) fn needs_session(&self) -> bool {
        self.is_named() || self.is_renewed_by_client()
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TimeoutQuery {
    timeout: Option<Timeout>,
}

/// Opens a session that keys, locks and leaderships can be attached to.
pub(super) async fn open(
    State(served): State<Served>,
    rights: Rights,
    request: Request,
) -> Result<Response, Problem> {
    let query: HoldQuery = body::query(request.uri())?;
    rights.require(Need::Sessions)?;
    let _permit = served.permits.for_write()?;
    // `wait=0s` means "do not queue" on the other routes, and opening needs a round of consensus.
    let wait = query.wait.map(|Time(wait)| Timeout(wait.clamp(SHORTEST, LONGEST)));
    let (ttl, deadline) = (query.ttl(), Deadline::after(wait));
    served.quota.check(&served.cluster, deadline).await?;
    let label = Label::new("session", &rights);
    let session = match query.claim.0 {
        true => open_for_claim(&served.cluster, ttl, Value::new(&label)?, deadline.left()).await?,
        false => {
            served.cluster.open_session().timeout(deadline.left()).ttl(ttl).label(&label).await?.detach()
        }
    };
    served.quota.add(session);
    Ok((StatusCode::CREATED, described(session, ttl)).into_response())
}

/// Renews a session, and with it everything that it holds.
pub(super) async fn renew(
    State(served): State<Served>,
    rights: Rights,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    rights.require(Need::Sessions)?;
    let id = id.parse::<SessionId>()?;
    let deadline = Deadline::after(body::query::<TimeoutQuery>(request.uri())?.timeout);
    if !id.has_ttl() {
        return Err(without_ttl("only its own node can keep it alive: open one with POST /v1/sessions"));
    }
    let _permit = served.permits.for_holder()?;
    authorise(&served.cluster, id, &rights, deadline, gone).await?;
    match served.cluster.renew_session(id).timeout(deadline.left()).await {
        Err(Error::LeaseEnded) => Err(gone()),
        ttl => Ok(described(id, ttl?)),
    }
}

/// Closes a session, which releases everything that it holds.
pub(super) async fn close(
    State(served): State<Served>,
    rights: Rights,
    Path(id): Path<String>,
    request: Request,
) -> Result<StatusCode, Problem> {
    rights.require(Need::Sessions)?;
    let id = id.parse::<SessionId>()?;
    let deadline = Deadline::after(body::query::<TimeoutQuery>(request.uri())?.timeout);
    if !id.has_ttl() {
        return evict(&served, &rights, id, deadline).await;
    }
    let _permit = served.permits.for_holder()?;
    authorise(&served.cluster, id, &rights, deadline, gone).await?;
    if !close_session(&served.cluster, id, deadline.left()).await.map_err(Problem::of_change)? {
        return Err(gone());
    }
    served.quota.remove(id);
    Ok(StatusCode::NO_CONTENT)
}

/// Ends a session that is tied to a node. That node notifies the holder.
async fn evict(
    served: &Served,
    rights: &Rights,
    id: SessionId,
    deadline: Deadline,
) -> Result<StatusCode, Problem> {
    rights.require(Need::Evict)?;
    let _permit = served.permits.for_request()?;
    if !evict_session(&served.cluster, id, deadline.left()).await.map_err(Problem::of_change)? {
        return Err(without_ttl(
            "it holds nothing, so nothing was ended: if it is still open, close it in its own program, or stop that",
        ));
    }
    Ok(StatusCode::NO_CONTENT)
}

/// The answer for a session that is tied to a node, and that may well be alive.
pub(super) fn without_ttl(consequence: &str) -> Problem {
    Problem::absent(format!("this session has no TTL, and {consequence}"))
}

pub(super) fn gone() -> Problem {
    Problem::absent("no such session: it was closed, or not renewed in time")
}

fn described(id: SessionId, ttl: Duration) -> Response {
    Json(object!({ "session": id.to_string(), "ttl_ms": millis(ttl) })).into_response()
}
