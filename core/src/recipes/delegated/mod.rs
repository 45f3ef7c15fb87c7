//! Claims that a node acquires for a remote client, which then renews and releases them at any node.
//!
//! These are the rules of the HTTP API. The module is not a stable interface.
//!
//! A claim is a session and a latch. If the client [names](RequestName) its request, any node can derive that latch, so
//! acquiring and releasing take one round each. `unnamed` has what the other requests need.

mod eviction;
mod reuse;
mod unnamed;

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::OnceLock;
use std::task::Poll;
use std::time::Duration;

use futures::future::{Either, select, try_join};

use super::holding::Holding;
pub use super::loss_notice::LossNotice;
pub use super::taking::Otherwise;
use super::tenure::{Latch, Tenure};
use crate::api::call::{Call, Caller, Limit};
use crate::api::{Cluster, Session, recent_info};
use crate::rules::Rules;
pub use crate::types::RequestNumber;
use crate::types::{ELECTIONS, Effect, Error, LOCKS, Lease, SessionId, SessionInfo, Value};
pub use eviction::evict_session;
use reuse::Named;
use unnamed::Waiter;

/// How long a request runs before it watches for its withdrawal and its session's end. Those only cut a wait short: a
/// put whose lease has ended cannot win.
const UNWATCHED: Duration = Duration::from_millis(100);

/// What a client requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An exclusive lock.
    Lock,
    /// A lock in shared mode.
    SharedLock,
    /// A lock with a [limit](super::Lock::limit).
    CountingLock {
        /// The most holders at once.
        limit: u32,
    },
    /// The leadership of an election.
    Leadership,
}

/// The session through which a claim is held.
#[derive(Clone, Debug)]
pub enum Through {
    /// A new TTL session, which ends with the claim unless it has further claims then.
    New {
        /// The session's TTL.
        ttl: Duration,
        /// The session's label, which must state [`LossNotice::BySession`].
        label: Option<Value>,
    },
    /// The client's TTL session, which outlasts the claim.
    Given {
        /// The session.
        session: SessionId,
        /// The TTL that the client expects it to have.
        ttl: Option<Duration>,
        /// The name by which the client releases or withdraws the request.
        name: Option<RequestName>,
    },
    /// A new session that is tied to this node.
    Node,
}

/// Identifies a request among those of its session. A name is used once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestName {
    /// The request for which the session was [opened](open_for_claim). The session ends with it, like a new one.
    Own,
    /// A request in any other session.
    Number(RequestNumber),
}

impl RequestName {
    /// Checks that a session has such a name.
    ///
    /// # Errors
    /// [`Error::Unsupported`] if it was opened in another way.
    pub fn check(self, session: SessionId) -> Result<Self, Error> {
        self.latch(session).map(|_| self)
    }

    fn latch(self, session: SessionId) -> Result<Lease, Error> {
        let (latch, why) = match self {
            Self::Own => {
                (session.opener_latch(), "this session was not opened for a claim: give the request a number")
            }
            Self::Number(number) => (
                number.latch(session),
                "this session takes no numbered requests: open a new one, which is not for a claim",
            ),
        };
        latch.ok_or_else(|| Error::Unsupported { why: why.into() })
    }
}

/// The side that renews a given session while its request waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renewer {
    /// The node, while the session holds nothing. It cannot tell whether the client has frozen.
    Node,
    /// Only the client, so that its request expires if it freezes.
    Client,
}

/// A client's request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The kind of claim.
    pub kind: Kind,
    /// The name of the lock or election.
    pub name: String,
    /// The holder's description, or the leader's value.
    pub value: Value,
    /// The session.
    pub through: Through,
    /// What to do if the claim is held.
    pub otherwise: Otherwise,
    /// The side that renews the session during the wait.
    pub renewer: Renewer,
    /// The time until the claim must be granted.
    pub timeout: Duration,
}

/// The result of a [`Request`].
#[derive(Debug)]
pub enum Answer {
    /// The claim, to [`detach`](Holding::detach) when the client is notified. The client relies on it for a TTL from
    /// when it sent the request, or its latest successful renewal.
    Granted(Holding),
    /// Someone else still holds the claim.
    Taken,
    /// The given session has this TTL, and not the expected one.
    OtherTtl(Duration),
    /// The request's name holds another claim. The request has had no effect.
    NameInUse,
}

/// The result of a [`release`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Released {
    /// The request holds nothing, and cannot be granted any more.
    Done,
    /// The session has ended.
    NoSession,
    /// The request's name holds another claim. The release has had no effect.
    NameInUse,
}

impl From<Option<Holding>> for Answer {
    fn from(holding: Option<Holding>) -> Self {
        holding.map_or(Self::Taken, Self::Granted)
    }
}

impl Request {
    /// Acquires the claim. Dropping the future releases it, so a repeated request never adopts an earlier one's claim.
    ///
    /// The request counts as a renewal.
    ///
    /// # Errors
    /// [`Error::LeaseEnded`] if the session has ended, or a release or a thief has ended the request. After an error
    /// with an unknown [effect](Effect), the session may hold the claim.
    pub async fn acquire(self, cluster: &Cluster) -> Result<Answer, Error> {
        let (call, started) = (within(cluster, self.timeout), cluster.now());
        match self.through.clone() {
            Through::Node => Ok(self.take(&call, Tenure::default()).await?.into()),
            Through::New { ttl, label } => unnamed::in_new_session(self, &call, ttl, label).await,
            Through::Given { session, ttl: expected, name } => {
                let (latch, ttl) = match name {
                    Some(name) => {
                        let latch = name.latch(session)?;
                        let info = recent_info(&call, session).await?.ok_or(Error::LeaseEnded)?;
                        let named = Named { kind: self.kind, claim: &self.name, latch: &latch };
                        if named.is_in_use(&call).await? {
                            return Ok(Answer::NameInUse);
                        }
                        (Some(latch), info.ttl)
                    }
                    None => (None, unnamed::renew_first(&self, &call, session, expected).await?),
                };
                if expected.is_some_and(|expected| expected != ttl) {
                    return Ok(Answer::OtherTtl(ttl));
                }
                let latch = match latch {
                    Some(latch) => Latch::Derived(latch),
                    None => Latch::Announced(call.new_latch(None).await?),
                };
                let waiter =
                    Waiter { cluster, session, ttl, latch: latch.given(), renewer: self.renewer, started };
                let holding = self.take_within(&call, &waiter, latch).await?;
                waiter.answer(holding).await
            }
        }
    }

    /// Requests the claim in the client's session.
    async fn take_within(
        self,
        call: &Call,
        waiter: &Waiter<'_>,
        latch: Latch,
    ) -> Result<Option<Holding>, Error> {
        let given = Session::renewed_elsewhere(waiter.cluster, waiter.session, waiter.ttl);
        let mut tenure = Tenure::default();
        (tenure.within, tenure.latch) = (Some(given.view()), latch);
        let (scope, is_named) = (tenure.announced.clone(), !tenure.needs_intent());
        // A failed renewal drops the request, which ends its latch.
        let renewal = async {
            if is_named
                && Rules::of_thread().named_requests_renew()
                && call.just_renewed(waiter.session).is_none()
            {
                call.renew_for_requests(waiter.session)
                    .await
                    .map_err(|error| error.with_effect(Effect::Unknown))?;
            }
            Ok(())
        };
        let attend = pin!(async {
            let watch = pin!(watch_withdrawal(call, waiter.started, &scope));
            select(watch, pin!(waiter.keep_alive())).await.factor_first().0
        });
        match select(pin!(try_join(self.take(call, tenure), renewal)), attend).await {
            // The latch is about to end, so the client must not send the same request to another node.
            Either::Left((Err(Error::Overloaded { .. }), _)) if is_named => {
                Err(Error::timeout(Effect::Unknown))
            }
            Either::Left((taken, _)) => Ok(taken?.0),
            Either::Right((error, _)) => Err(error),
        }
    }

    async fn take(self, call: &Call, mut tenure: Tenure) -> Result<Option<Holding>, Error> {
        tenure.is_delegated = true;
        let Self { kind, name, value, otherwise, .. } = self;
        let taken = if kind == Kind::Leadership {
            let mut campaign = call.cluster.election(name).campaign(value).due(call.due);
            campaign.tenure = tenure;
            campaign.run(otherwise).await
        } else {
            let mut lock = call.cluster.lock(name).held_by(value).due(call.due);
            lock.tenure = tenure;
            let lock = match kind {
                Kind::SharedLock => lock.shared(),
                Kind::CountingLock { limit } => lock.limit(limit),
                Kind::Lock | Kind::Leadership => lock,
            };
            lock.run(otherwise).await
        };
        match taken {
            Err(Error::Timeout { effect: Effect::None, .. }) if otherwise == Otherwise::Wait => Ok(None),
            taken => taken,
        }
    }
}

/// Runs until the node stops. It is polled after its request, so `scope` needs no waker.
async fn watch_withdrawal(call: &Call, started: Duration, scope: &OnceLock<Session>) -> Error {
    if let Err(closed) = call.cluster.sleep_until(started.saturating_add(UNWATCHED)).await {
        return closed;
    }
    poll_fn(|_| scope.get().map_or(Poll::Pending, Poll::Ready)).await.view().watch_ends();
    pending().await
}

/// Opens a TTL session for one claim, which the client then requests as [`RequestName::Own`].
///
/// The label must state [`LossNotice::BySession`].
///
/// # Errors
/// The errors of [`Cluster::open_session`].
pub async fn open_for_claim(
    cluster: &Cluster,
    ttl: Duration,
    label: Value,
    timeout: Duration,
) -> Result<SessionId, Error> {
    Ok(Session::open_for_claim(&within(cluster, timeout), ttl, Some(label)).await?.detach())
}

/// Releases or withdraws a named request for the lock or leadership `claim`.
///
/// # Errors
/// [`Error::Unsupported`] if the session has no such names, or a timeout.
pub async fn release(
    cluster: &Cluster,
    kind: Kind,
    claim: &str,
    session: SessionId,
    name: RequestName,
    timeout: Duration,
) -> Result<Released, Error> {
    let (call, latch) = (within(cluster, timeout), name.latch(session)?);
    // The latch of a session that was never opened would stay on record.
    if recent_info(&call, session).await?.is_none() {
        return Ok(Released::NoSession);
    }
    let named = Named { kind, claim, latch: &latch };
    if named.would_release_another(&call).await? {
        return Ok(Released::NameInUse);
    }
    call.end(latch).await?;
    if name == RequestName::Own {
        call.close_after_opener(session);
    }
    Ok(Released::Done)
}

/// Like [`Cluster::session_info`], but a seat needs no round trip. The session may have ended.
///
/// # Errors
/// The errors of [`Cluster::session_info`].
pub async fn session_info(
    cluster: &Cluster,
    session: SessionId,
    timeout: Duration,
) -> Result<Option<SessionInfo>, Error> {
    recent_info(&within(cluster, timeout), session).await
}

/// Closes a client's TTL session. Returns `false` if there is none.
///
/// # Errors
/// The errors of [`Cluster::session_info`] and [`Cluster::end_session`], or a timeout.
pub async fn close_session(cluster: &Cluster, session: SessionId, timeout: Duration) -> Result<bool, Error> {
    let call = within(cluster, timeout);
    // Ending an ID that was never issued would store an end for it.
    if cluster.session_info(session).due(call.due).await?.is_none() {
        return Ok(false);
    }
    call.end(session.lease()).await.map(|()| true)
}

/// Describes the holders of a claim that one seat knows of, for the error of a request that has not got it. This takes
/// at most 200 ms.
pub async fn holders(cluster: &Cluster, kind: Kind, name: &str) -> Option<String> {
    let bucket = if kind == Kind::Leadership { ELECTIONS } else { LOCKS };
    super::rivals::describe(&within(cluster, Duration::from_millis(200)), bucket, name).await
}

fn within(cluster: &Cluster, timeout: Duration) -> Call {
    Caller { cluster: cluster.clone(), limit: Limit::Within(timeout) }.begin()
}
