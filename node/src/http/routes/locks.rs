//! Acquiring and releasing locks and leaderships. The rules are in [`delegated`], and this module translates them.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use paxoskv_core::codec::Quoted;
use paxoskv_core::recipes::Holding;
use paxoskv_core::recipes::delegated::{self, Answer, Otherwise, Released, Renewer, Through};
use paxoskv_core::{Error, Generation, SessionId, Value};
use paxoskv_transport_ws::Slot;
use tokio::time::{Instant, timeout};

use super::cut_off::until_cut_off;
use super::keep_alive;
use super::label::{Label, authorise};
use super::sessions::{HoldQuery, NO_WAIT, gone, without_ttl};
use crate::http::access::{Need, Rights};
use crate::http::headers::condition::needs_absence;
use crate::http::problem::Problem;
use crate::http::{Deadline, LONGEST, Served, Shared, TIMEOUT, Time, body, within};
use crate::json::ordered::objects::millis;
use crate::json::ordered::{Json, object};
use crate::pass::Action;

/// The longest wait of a request that is kept alive.
const LONGEST_KEPT_ALIVE: Duration = Duration::from_secs(30 * 24 * 3600);

/// How long a request waits before its connection is probed, which takes several system calls.
const UNPROBED: Duration = Duration::from_millis(500);

#[derive(Clone, Copy)]
enum Kind {
    Lock { limit: Option<u32> },
    Election,
}

impl Kind {
    fn exclusive(self) -> delegated::Kind {
        match self {
            Self::Lock { .. } => delegated::Kind::Lock,
            Self::Election => delegated::Kind::Leadership,
        }
    }

    fn noun(self) -> &'static str {
        match self {
            Self::Lock { .. } => "lock",
            Self::Election => "election",
        }
    }

    /// How errors refer to a lock or election.
    fn subject(self, name: &str) -> String {
        format!("{} {}", self.noun(), Quoted(name))
    }
}

/// The name of a lock or election. Clients and proxies remove `.` and `..` from paths, so it can be in the query.
pub(super) fn named(in_path: String, in_query: Option<&str>) -> Result<String, Problem> {
    match in_query {
        Some(name) if in_path == "-" => Ok(name.to_owned()),
        Some(_) => Err(Problem::invalid("the parameter name needs - as the name in the path")),
        None => Ok(in_path),
    }
}

/// Acquires a lock, queueing behind other waiters.
pub(super) async fn lock(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query = HoldQuery::of_claim(&request)?;
    let name = named(name, query.name.as_deref())?;
    rights.require(Need::Claim(Action::Write, &name))?;
    let if_free = needs_absence(request.headers())?;
    let value = Value::new(&query.by.as_deref().unwrap_or("an HTTP client"))?;
    let slot = request.extensions().get().cloned();
    let kind = Kind::Lock { limit: query.limit()? };
    Claim { served, kind, name, value, query, rights, slot, started: Instant::now() }
        .respond(if_free, ())
        .await
}

/// Campaigns with a value and waits until elected.
pub(super) async fn campaign(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, Problem> {
    let query = HoldQuery::of_claim(&request)?;
    let (head, body) = request.into_parts();
    let name = named(name, query.name.as_deref())?;
    rights.require(Need::Claim(Action::Write, &name))?;
    let (bytes, reserved) = served.permits.upload(served.uploads.receive(head.version, body)).await?;
    let value = body::value(&head.headers, bytes).await?;
    Claim {
        served: served.clone(),
        kind: Kind::Election,
        name,
        value,
        query,
        rights,
        slot: head.extensions.get().cloned(),
        started: Instant::now(),
    }
    .respond(needs_absence(&head.headers)?, reserved)
    .await
}

/// A request for a lock or leadership. If the client disconnects, dropping the request releases what it acquired.
struct Claim {
    served: Served,
    kind: Kind,
    name: String,
    /// The holder's description, or the leader's value.
    value: Value,
    query: HoldQuery,
    rights: Rights,
    /// The connection, unless the application serves these routes with a server of its own.
    slot: Option<Arc<Slot>>,
    started: Instant,
}

impl Claim {
    /// `reserved` accounts for the value's memory for as long as the request waits.
    async fn respond(self, only_if_free: bool, reserved: impl Send + 'static) -> Result<Response, Problem> {
        let (interval, expiry) = (self.query.keep_alive, self.rights.expiry());
        let cluster = self.served.cluster.clone();
        let slot = self.slot.clone();
        let subject = self.kind.subject(&self.name);
        let mut request = Box::pin(self.run_if(only_if_free));
        let answer = async move {
            let _reserved = reserved;
            let answer = match (timeout(UNPROBED, &mut request).await, slot) {
                (Ok(answer), _) => answer,
                // A waiter whose machine has died would otherwise get the lock, and hold it for a whole TTL.
                (Err(_), Some(slot)) => slot.probe_during(request).await,
                (Err(_), None) => request.await,
            };
            answer.map_err(|problem| problem.naming(&subject))
        };
        match interval {
            Some(interval) => keep_alive::respond(cluster, interval, expiry, answer).await,
            None => Ok(axum::Json(answer.await?).into_response()),
        }
    }

    /// With `If-None-Match: *`, the request neither waits nor steals, and fails with 412 if there is a holder.
    async fn run_if(mut self, only_if_free: bool) -> Result<Json, Problem> {
        if only_if_free {
            if self.query.shared.0 || self.query.steal.0 {
                return Err(Problem::invalid("If-None-Match: * cannot be combined with shared or steal"));
            }
            if self.is_counting() {
                return Err(Problem::invalid("If-None-Match: * cannot be combined with limit: use wait=0s"));
            }
            if self.query.wait.replace(Time(Duration::ZERO)).is_some_and(|wait| !wait.0.is_zero()) {
                return Err(Problem::invalid("If-None-Match: * does not wait: omit wait, or the header"));
            }
        }
        match self.run().await {
            Err(problem) if only_if_free && problem.code() == "Taken" => Err(problem.of_precondition()),
            result => result,
        }
    }

    async fn run(mut self) -> Result<Json, Problem> {
        let permits = &self.served.permits;
        if self.query.steal.0 {
            self.rights.require(Need::Steal)?;
            let _permit = permits.for_write()?;
            return self.request().await;
        }
        match self.queues().then(|| permits.for_waiter()) {
            Some(Ok(_permit)) => self.request().await,
            // A free lock is granted even if there is no capacity to wait for a held one.
            waiter => {
                let _permit = permits.for_write()?;
                self.query.wait = Some(Time(Duration::ZERO));
                match (self.request().await, waiter) {
                    (Err(problem), Some(Err(full))) if problem.code() == "Taken" => Err(full),
                    (result, _) => result,
                }
            }
        }
    }

    async fn request(&self) -> Result<Json, Problem> {
        match self.query.session()? {
            // This client can move to another node. Others may rely on a wait that outlasts an outage.
            Some(id) if self.query.is_renewed_by_client() && self.queues() => tokio::select! {
                granted = self.with_session(id) => granted,
                problem = until_cut_off(&self.served.cluster) => Err(problem),
            },
            Some(id) => self.with_session(id).await,
            None if self.query.needs_session() => {
                Err(unsupported("request and renew=false need a session: open one, and pass it as session"))
            }
            None => self.with_new_session().await,
        }
    }

    async fn with_new_session(&self) -> Result<Json, Problem> {
        let (Shared { cluster, quota, .. }, ttl) = (&*self.served, self.query.ttl());
        quota.check(cluster, self.deadline()).await?;
        let label = Some(Value::new(&Label::new(self.kind.noun(), &self.rights))?);
        match self.acquire(Through::New { ttl, label }).await {
            Err(Error::LeaseEnded) => Err(ended()),
            // A thief may have ended sessions.
            Err(error) if self.query.steal.0 => Err(Problem::of_change(error)),
            answer => {
                let holding = self.holding(answer?).await?;
                quota.add(holding.session().id());
                Ok(granted(holding.token(), holding.detach(), ttl))
            }
        }
    }

    async fn with_session(&self, id: SessionId) -> Result<Json, Problem> {
        if !id.has_ttl() {
            let why =
                "this session is tied to one node and cannot hold further locks: omit it, or open a new one";
            return Err(unsupported(why));
        }
        authorise(&self.served.cluster, id, &self.rights, self.deadline(), ended).await?;
        let through = Through::Given {
            session: id,
            ttl: self.query.ttl.map(|Time(ttl)| ttl),
            name: self.query.request(id)?,
        };
        let holding = match self.acquire(through).await {
            Err(Error::LeaseEnded) => return Err(ended()),
            answer => self.holding(answer.map_err(Problem::of_change)?).await?,
        };
        let ttl = holding.session().ttl().unwrap_or_default();
        Ok(granted(holding.token(), holding.detach(), ttl))
    }

    async fn acquire(&self, through: Through) -> Result<Answer, Error> {
        let kind = match self.kind {
            Kind::Lock { limit: Some(limit) } => delegated::Kind::CountingLock { limit },
            Kind::Lock { .. } if self.query.shared.0 => delegated::Kind::SharedLock,
            kind => kind.exclusive(),
        };
        let otherwise = match (self.query.steal.0, self.queues()) {
            (true, _) => Otherwise::Steal,
            (false, true) => Otherwise::Wait,
            (false, false) => Otherwise::GiveUp,
        };
        let (name, value, timeout) = (self.name.clone(), self.value.clone(), self.deadline().left());
        let renewer = if self.query.is_renewed_by_client() { Renewer::Client } else { Renewer::Node };
        delegated::Request { kind, name, value, through, otherwise, renewer, timeout }
            .acquire(&self.served.cluster)
            .await
    }

    async fn holding(&self, answer: Answer) -> Result<Holding, Problem> {
        match answer {
            Answer::Granted(holding) => Ok(holding),
            Answer::Taken => Err(self.taken().await),
            Answer::NameInUse => Err(name_in_use("give each request of a session a new number")),
            Answer::OtherTtl(ttl) => {
                let why = format!("this session has a TTL of {ttl:?}, which cannot change: omit ttl");
                Err(Problem::new(StatusCode::CONFLICT, "InvalidArgument", why))
            }
        }
    }

    fn wait(&self) -> Duration {
        let longest = if self.query.keep_alive.is_some() { LONGEST_KEPT_ALIVE } else { LONGEST };
        self.query.wait.map_or(TIMEOUT, |Time(wait)| wait.min(longest))
    }

    fn is_counting(&self) -> bool {
        matches!(self.kind, Kind::Lock { limit: Some(_) })
    }

    fn queues(&self) -> bool {
        self.wait() >= NO_WAIT
    }

    fn deadline(&self) -> Deadline {
        Deadline(self.started + if self.queues() { self.wait() } else { within(self.query.timeout) })
    }

    async fn taken(&self) -> Problem {
        let subject = self.kind.subject(&self.name);
        let holders = delegated::holders(&self.served.cluster, self.kind.exclusive(), &self.name);
        let why = match Box::pin(holders).await {
            Some(holders) => format!("the {subject} is held by {holders}"),
            None => format!("the {subject} is already held"),
        };
        Problem::new(StatusCode::CONFLICT, "Taken", why)
    }
}

fn granted(token: Generation, id: SessionId, ttl: Duration) -> Json {
    object!({ "token": token.0, "session": id.to_string(), "ttl_ms": millis(ttl) })
}

fn unsupported(why: impl Into<String>) -> Problem {
    Problem::new(StatusCode::CONFLICT, "Unsupported", why)
}

fn name_in_use(advice: &str) -> Problem {
    let why = format!("the session holds another lock or leadership with this value of request: {advice}");
    Problem::new(StatusCode::CONFLICT, "InvalidArgument", why)
}

fn ended() -> Problem {
    let why = "the session has ended, or a release or a steal withdrew this request: try again, with a new session \
               if renewing this one gives 404, and keep renewing one that holds anything while you wait";
    Problem::new(StatusCode::CONFLICT, "LeaseEnded", why)
}

/// Releases a lock.
pub(super) async fn unlock(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<StatusCode, Problem> {
    release(&served, &rights, Kind::Lock { limit: None }, name, request).await
}

/// Resigns a leadership.
pub(super) async fn resign(
    State(served): State<Served>,
    rights: Rights,
    Path(name): Path<String>,
    request: Request,
) -> Result<StatusCode, Problem> {
    release(&served, &rights, Kind::Election, name, request).await
}

async fn release(
    served: &Served,
    rights: &Rights,
    kind: Kind,
    name: String,
    request: Request,
) -> Result<StatusCode, Problem> {
    let query: HoldQuery = body::query(request.uri())?;
    let name = named(name, query.name.as_deref())?;
    let released = release_named(served, rights, kind, &name, &query).await;
    released.map_err(|problem| problem.naming(&kind.subject(&name)))
}

async fn release_named(
    served: &Served,
    rights: &Rights,
    kind: Kind,
    name: &str,
    query: &HoldQuery,
) -> Result<StatusCode, Problem> {
    rights.require(Need::Claim(Action::Write, name))?;
    let id = query.session()?.ok_or_else(|| Problem::invalid("missing parameter: ?session=…"))?;
    let (token, deadline) = (query.token.map(Generation), Deadline::after(query.timeout));
    if token.is_some() && query.is_named() {
        return Err(Problem::invalid("request already says what to release: omit token"));
    }
    if !id.has_ttl() {
        return Err(without_ttl(&format!(
            "only its own node can release what it holds: to evict the holder, use DELETE /v1/sessions/{id}"
        )));
    }
    let _permit = served.permits.for_holder()?;
    authorise(&served.cluster, id, rights, deadline, gone).await?;
    if let Some(request) = query.request(id)? {
        let released =
            delegated::release(&served.cluster, kind.exclusive(), name, id, request, deadline.left()).await;
        return match released.map_err(Problem::of_change)? {
            Released::Done => Ok(StatusCode::NO_CONTENT),
            Released::NoSession => Err(gone()),
            Released::NameInUse => {
                Err(name_in_use("nothing was released; name that one, or end the session"))
            }
        };
    }
    let released = match kind {
        Kind::Lock { .. } => served.cluster.lock(name).timeout(deadline.left()).release_for(id, token).await,
        Kind::Election => served.cluster.election(name).resign_for(id, token).timeout(deadline.left()).await,
    };
    if released.map_err(Problem::of_change)? {
        return Ok(StatusCode::NO_CONTENT);
    }
    let with = token.map(|token| format!(" with token {}", token.0)).unwrap_or_default();
    Err(Problem::absent(format!("this session does not hold the {}{with}", kind.subject(name))))
}
